"""Nothing that the public log publishes unlocks more than the public may read."""

import json
import re
from dataclasses import replace
from datetime import timedelta
from itertools import count
from pathlib import Path

import pytest
from flask.testing import FlaskClient

import portal
from portal import db
from portal.audit import log, public_log
from portal.letters import service, supplements
from portal.letters.issuance.archive import archive_issue
from portal.letters.verification.service import check_upload
from portal.web.access import PUBLIC, get_endpoint_access
from tests.letters.authorities import FakeAuthorities
from tests.support.client import read_token
from tests.support.disclosure import Campaign
from tests.support.scenario import CONSENTS

NOTICE, REASON = "The harbour was misnamed.", "Talks have resumed."
UNKNOWN = "sha256:" + "0" * 64
_PARAMETER = re.compile(r"""request\.(?:args|form|values)(?:\.get(?:list)?\(|\[)"(\w+)\"""")


@pytest.fixture
def case(app):
    """Issue a letter with a notice, from which the recipient-only and the unnamed signatory withdraw."""
    case = Campaign(app)
    case.list_works(1, "Amber Afternoon")
    case.open("3")
    for member, (naming, listing) in enumerate(
        (("public", "withheld"), ("addressee", "addressee"), ("unnamed", "withheld"))
    ):
        case.scenario.sign(member, consents={**CONSENTS, "naming": naming, "listing": listing})
    case.issued = case.issue()
    for member in (1, 2):
        case.scenario.withdraw(member, at=case.staff.at + timedelta(minutes=1))
    db.run(
        supplements.add_notice, case.staff, issue_id=case.issued.id, kind="correction", text={"en": NOTICE}
    )
    return case


def get_names(case):
    """Return the English names of the public, the recipient-only and the unnamed signatory."""
    record = db.read(service.get_full_record, case.staff, case.issued.id)
    names = {entry["member"]: entry["names"]["en"] for entry in record["signatories"]["named"]}
    return [names[member_id] for member_id in case.scenario.member_ids]


def withdraw_letter(case):
    db.run(service.withdraw_issue, case.staff, issue_id=case.issued.id, reason=REASON)


def archive_letter(case):
    with FakeAuthorities() as authorities:
        settings = replace(case.installation.settings, tsa_urls=(authorities.url + "tsa",))
        archive_issue(
            case.staff,
            issue_id=case.issued.id,
            number=1,
            installation=replace(case.installation, settings=settings),
        )
    case.issued = db.read(service.get_issue, case.staff, case.issued.id)


def iter_strings(value):
    if isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from iter_strings(item)
    elif isinstance(value, str):
        yield value


def list_logged_values(case):
    """Return the values of every public entry, and one commitment to stand for the other entries."""
    entries = [json.loads(one.data) for one in db.read(public_log.list_public_entries, case.staff, limit=500)]
    values = {next(entry["content"] for entry in entries if "content" in entry)}
    for entry in entries:
        values.update(iter_strings([entry.get("subject"), entry.get("payload")]))
    values.add(next(entry["person"] for entry in entries if entry.get("person")))
    return sorted(values | {value.removeprefix("sha256:") for value in values})


def iter_public_routes(app):
    with app.app_context():
        rules = [rule for rule in app.url_map.iter_rules() if get_endpoint_access(rule.endpoint) == PUBLIC]
    # Signing out ends the session to which the CSRF token belongs.
    for rule in sorted(rules, key=lambda rule: rule.rule == "/sign-out"):
        for method in sorted(rule.methods - {"HEAD", "OPTIONS"}):
            yield rule, method


class Outsider:
    """Sends a value in a route's path, and in every query parameter and form field that the portal reads."""

    def __init__(self, app):
        self.client, self.numbers = FlaskClient(app, app.response_class), count(1)
        sources = (path.read_text(encoding="utf-8") for path in Path(portal.__file__).parent.rglob("*.py"))
        self.parameters = {"reference"}.union(*map(_PARAMETER.findall, sources))
        self.parameters -= {"page"}  # It would replace a download with a picture of the same file.
        self.csrf_token = read_token(self.client.get("/verify").text)

    def send(self, rule, method, value, *, reference=None):
        path = re.sub(r"<int:\w+>", "0", rule.rule).replace("<reference>", reference or value)
        fields = dict.fromkeys(self.parameters, value)
        body = (
            {"json": {"sha256": value}}
            if path.startswith("/api/v1/")
            else {"data": {**fields, "csrf_token": self.csrf_token}}
        )
        number = next(self.numbers)  # A rate limit would hide the answer, so each request has its own subnet.
        return self.client.open(
            re.sub("<[^>]+>", value, path),
            method=method,
            query_string=fields,
            environ_base={"REMOTE_ADDR": f"10.{number // 256}.{number % 256}.1"},
            buffered=True,
            **({} if method == "GET" else body),
        )


@pytest.mark.integration
@pytest.mark.parametrize("is_published", [False, True])
def test_logged_values_unlock_nothing_on_any_public_route(app, case, is_published):
    public_name, *secrets = *get_names(case), "Amber Afternoon"
    archive_letter(case)
    if is_published:
        db.run(service.publish_issue, case.staff, issue_id=case.issued.id, confirmed=True)
    else:
        withdraw_letter(case)
        secrets += [public_name, NOTICE, REASON, case.issued.editions[0].projection["subject"]["en"]]
    db.run(log.sign_checkpoint, case.staff, key=case.installation.log_key)
    reference, values, outsider = case.issued.reference, list_logged_values(case), Outsider(app)
    assert {case.issued.id, reference, *(one.copy.file_digest for one in case.issued.editions)} <= set(values)
    private_files = [
        case.installation.files.get(digest)
        for edition in case.issued.editions
        for digest in (edition.file_digest, edition.copy.file_digest)
        if edition.edition != "public" or not is_published
    ]
    answered = set()
    for rule, method in iter_public_routes(app):
        for known in (None, reference) if "reference" in rule.arguments else (None,):
            baseline = outsider.send(rule, method, UNKNOWN, reference=known)
            # An operation that needs an API token rejects the request before it reads any value.
            for value in [case.issued.id] if baseline.status_code == 401 else values:
                response, where = outsider.send(rule, method, value, reference=known), (method, rule, value)
                assert response.status_code != 429, where
                assert response.status_code < 500 or response.status_code == baseline.status_code, where
                assert response.data not in private_files, where
                assert [secret for secret in secrets if secret.encode() in response.data] == [], where
                if response.status_code < 400:
                    answered.add(rule.rule)
                    is_lookup = value == reference and "reference" in rule.arguments
                    assert is_lookup or response.status_code == baseline.status_code, where
    assert {"/api/v1/verify", "/verify/<reference>", "/log/proof/<int:position>"} <= answered
    assert ("/letters/<reference>/letter.public.pdf" in answered) == is_published


def test_digest_gives_public_details_and_upload_gives_the_rest(app, case):
    client, reference = app.test_client(), case.issued.reference

    def verify_digests():
        for edition in case.issued.editions:
            answer = client.post("/api/v1/verify", json={"sha256": edition.file_digest}).json
            assert (answer["registered"], answer["edition"]) == (True, edition.edition)
            yield answer

    for answer in verify_digests():
        assert answer["withdrawn_since"] == {"total": 1, "named": []}
        assert answer["since"] == {"members_now": 0, "supplement_to": None, "supplements": [], "entries": []}
    (addressee,) = (edition for edition in case.issued.editions if edition.edition == "addressee")
    report = check_upload(case.installation.files.get(addressee.file_digest), installation=case.installation)
    assert (report.withdrawn.total, report.withdrawn.named[0].names["en"]) == (2, get_names(case)[1])

    db.run(service.publish_issue, case.staff, issue_id=case.issued.id, confirmed=True)
    withdraw_letter(case)
    public = client.get(f"/api/v1/letters/{reference}").json
    assert (public["reason"], public["withdrawn_since"]["total"]) == (REASON, 2)
    for answer in verify_digests():
        for key in ("state", "reason", "withdrawn_since", "since"):
            assert answer[key] == public[key], key
