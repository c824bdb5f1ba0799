"""A round that an earlier release opened is salted when it is numbered, and keeps its layout."""

import json

import pytest

from portal.core.digest import digest_of
from tests.upgrade.steps import approve, issue_round, run_command


@pytest.mark.parametrize(
    ("baseline", "name", "layout"),
    [
        ("b9495e4d", "open_exhibits", 13),
        pytest.param("eaa2cad4", "open_round", 7, marks=pytest.mark.variation),
        pytest.param("31af2408", "open_round", 8, marks=pytest.mark.variation),
        pytest.param("89b999c1", "open_round", 9, marks=pytest.mark.variation),
        pytest.param("6f0a8feb", "open_round", 10, marks=pytest.mark.variation),
        pytest.param("71ec6a8c", "open_round", 11, marks=pytest.mark.variation),
        pytest.param("581f2aac", "open_round", 12, marks=pytest.mark.variation),
    ],
    indirect=["baseline"],
)
def test_open_round_is_salted_and_verifies(upgraded_app, baseline, api, read_email, tmp_path, name, layout):
    letter = baseline.manifest[name]
    approve(upgraded_app, letter["unused_link"], baseline.manifest["signers"]["dune"], read_email)
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    *_earlier, issue = api.read_resource(f"/campaigns/{letter['campaign']}/issues")
    salts = set()
    for edition in ("addressee", "public"):
        record = json.loads(download(f"{edition}/record.json"))
        assert record["layout"] == layout
        salts.add(record["edition_salt"])
        if record["schedule"]:
            assert f"salt_{record['edition_salt']}" in download(f"{edition}/schedule.csv").decode()
        file = tmp_path / f"{edition}.pdf"
        file.write_bytes(api.send_request("GET", f"/issues/{issue['id']}/editions/{edition}").data)
        assert run_command(upgraded_app, "verify", file).startswith("This file is genuine")
    assert len(salts) == 2
    revision = digest_of({"revision": record["revision"]["digest"], "salt": record["edition_salt"]})
    assert revision in json.dumps(api.read_resource("/log/entries"))
