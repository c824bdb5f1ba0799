"""Content Security Policy reports are counted and logged, without anything that the browser quoted."""

import json
import logging
from datetime import UTC, datetime, timedelta

import pytest
from prometheus_client.parser import text_string_to_metric_families

from portal import db
from portal.ops.monitoring import csp_reports
from portal.ops.monitoring.csp_reports import MAX_REPORT_BYTES, CspLogThrottle, CspViolation
from portal.web.responses import CONTENT_SECURITY_POLICY, CSP_REPORT_PATH, SECURITY_HEADERS
from tests.support.app import create_test_app

SECRET = "pQ7-token_that_lets_somebody_in_0123456789abcdef"
METRICS_TOKEN = "a-token-for-prometheus-" + "7" * 20
REPORT_URI_BODY = {
    "csp-report": {
        "document-uri": f"http://localhost/reset/{SECRET}?mail=aya@mizuki.example",
        "referrer": "http://localhost/",
        "violated-directive": "script-src-elem 'self'",
        "effective-directive": "script-src-elem",
        "original-policy": "…",
        "blocked-uri": f"https://tracker.example/collect?id={SECRET}",
        "line-number": 3,
        "source-file": f"http://localhost/static/js/rensho.js?v={SECRET}",
        "script-sample": f"alert('{SECRET}')",
    }
}
REPORTING_API_BODY = [
    {
        "type": "csp-violation",
        "age": 5,
        "url": f"http://localhost/reset/{SECRET}",
        "user_agent": "Netscape-of-hers",
        "body": {
            "documentURL": f"http://localhost/reset/{SECRET}",
            "effectiveDirective": "style-src-attr",
            "blockedURL": "inline",
            "sample": SECRET,
            "disposition": "enforce",
            "statusCode": 200,
        },
    },
    {"type": "deprecation", "body": {"id": "something else"}},
]


@pytest.fixture
def metrics_app(database, tmp_path, monkeypatch):
    monkeypatch.setattr("portal.config.settings.SHARED_MEMORY_DIR", tmp_path)
    yield create_test_app(tmp_path / "data", metrics_token=METRICS_TOKEN)
    db.set_use_case_observer(None)


def post_report(app, body, kind="application/csp-report", **options):
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return app.test_client().post(CSP_REPORT_PATH, data=data, content_type=kind, **options)


def count_violations(app) -> dict[str, float]:
    response = app.test_client().get("/metrics", headers={"Authorization": f"Bearer {METRICS_TOKEN}"})
    return {
        sample.labels["rule"]: sample.value
        for family in text_string_to_metric_families(response.text)
        for sample in family.samples
        if sample.name == "rensho_policy_violations_total"
    }


def test_csp_report_with_a_lone_surrogate_in_its_url_is_accepted(metrics_app):
    report = {
        "csp-report": {"document-uri": "http://localhost/campaigns//\ud800", "effective-directive": "img-src"}
    }
    assert post_report(metrics_app, report).status_code == 204


def test_content_security_policy_names_the_report_uri():
    assert CONTENT_SECURITY_POLICY.endswith(f"; report-uri {CSP_REPORT_PATH}")
    assert "report-to" not in str(SECURITY_HEADERS)


def test_csp_reports_are_counted_and_logged_without_private_data(metrics_app, caplog):
    with caplog.at_level(logging.INFO, "portal"):
        for _ in range(3):
            assert post_report(metrics_app, REPORT_URI_BODY).status_code == 204
        assert post_report(metrics_app, REPORTING_API_BODY, "application/reports+json").status_code == 204
    assert count_violations(metrics_app) == {"script-src-elem": 3, "style-src-attr": 1}
    lines = [
        record.facts for record in caplog.records if getattr(record, "facts", {}).get("event") == "kept out"
    ]
    assert lines == [
        {
            "event": "kept out",
            "rule": "script-src-elem",
            "what": "tracker.example",
            "route": "/reset/<token>",
            "script": "/static/js/rensho.js",
        },
        {
            "event": "kept out",
            "rule": "style-src-attr",
            "what": "inline",
            "route": "/reset/<token>",
            "script": None,
        },
    ]
    for private in (SECRET, "mizuki", "Netscape", "alert"):
        assert private not in caplog.text + str(lines)


MALFORMED_REPORTS = (
    b"",
    b"\xff\x00",
    b"[" * 9000,
    b"null",
    b"[3]",
    b'{"csp-report": 3}',
    b'[{"type": "csp-violation", "body": []}]',
    b'{"csp-report": {"document-uri": "http://[", "blocked-uri": "http://[::", "source-file": ["x"]}}',
    b'{"csp-report": {"effective-directive": "a\\nb", "blocked-uri": "https://\\u6c34.example\\n"}}',
)


@pytest.mark.hostile("reports of the security policy")
def test_malformed_csp_reports_are_accepted_and_cannot_inject_log_lines(metrics_app, caplog):
    for body in MALFORMED_REPORTS:
        assert post_report(metrics_app, body).status_code == 204
    assert count_violations(metrics_app) == {"other": 2}
    assert "\n" not in "".join(record.getMessage() for record in caplog.records)


@pytest.mark.hostile("reports of the security policy")
def test_csp_reports_are_limited_in_size_and_number(metrics_app):
    assert post_report(metrics_app, b" " * (MAX_REPORT_BYTES + 1)).status_code == 413
    assert (
        len(
            list(
                csp_reports.parse_csp_reports(
                    json.dumps(REPORTING_API_BODY[:1] * 500).encode(), "localhost", str
                )
            )
        )
        == 20
    )


def test_csp_violation_by_a_browser_extension_is_labelled_as_extension():
    body = {
        "effective-directive": "script-src",
        "blocked-uri": "inline",
        "source-file": "moz-extension://0d/a.js",
    }
    (violation,) = csp_reports.parse_csp_reports(json.dumps({"csp-report": body}).encode(), "localhost", str)
    assert violation.kept_out == "extension"


def test_each_kind_of_csp_violation_is_logged_once_an_hour_up_to_a_limit():
    throttle, at = CspLogThrottle(), datetime(2026, 12, 1, tzinfo=UTC)
    kinds = [
        CspViolation("script-src", f"{number}.example", "/", None)
        for number in range(CspLogThrottle.MOST + 9)
    ]
    assert sum(throttle.is_new(violation, at) for violation in kinds * 2) == CspLogThrottle.MOST
    assert not throttle.is_new(kinds[0], at + timedelta(minutes=59))
    assert throttle.is_new(kinds[0], at + timedelta(hours=1))
