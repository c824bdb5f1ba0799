"""The members import takes the same choices, and gives the same report, as the preview page."""

import base64

DIFFERENCE = "/api/v1/registry/difference"
TABLE = "Roster,,\nName,Country,Notes\nWren Books,Albion,Kestrel Films\n"
FILE = {"name": "roster.csv", "content": base64.b64encode(TABLE.encode()).decode()}


def test_member_import_api_reports_warnings_and_applies_options(api):
    report = api.post(DIFFERENCE, json={"file": FILE}).json["report"]
    assert (report["total"], report["imported"], len(report["skipped"])) == (3, 1, 2)
    assert [(warning["line"], warning["column"]) for warning in report["warnings"]] == [(3, "Country")]
    (question,) = report["questions"]
    assert question["options"]["GB"] == "GB United Kingdom"

    options = {"columns": [None, "country", "name_en"], "answers": {question["key"]: "GB"}}
    body = {"file": FILE, "options": options}
    digest = api.post(DIFFERENCE, json=body).json["digest"]
    imported = api.post("/api/v1/registry/import", json=body | {"digest": digest}).json
    assert [(member["names"], member["country"]) for member in imported["members"]] == [
        ({"en": "Kestrel Films"}, "GB")
    ]
    assert imported["report"]["warnings"] == []

    for invalid in (
        {"columns": ["name_en", "name_en"]},
        {"columns": ["name_en", "colour"]},
        {"encoding": "rot13"},
    ):
        assert api.post(DIFFERENCE, json={"file": FILE, "options": invalid}).status_code == 422
