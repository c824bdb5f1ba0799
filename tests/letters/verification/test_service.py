"""Query and time budgets for verifying a file."""

import pytest
import sqlalchemy as sa

from portal.letters.verification import service as verification
from portal.letters.verification.verdict import Verdict, VerificationStatus
from tests.support.installations import open_test_installation
from tests.support.issuing import issued


@pytest.mark.integration
def test_verification_uses_at_most_seven_queries_and_less_time_for_unknown_files(
    database, scenario, tmp_path, monkeypatch
):
    installation, statements, time_limits = open_test_installation(tmp_path / "installation"), [], []
    data = installation.files.get(issued(scenario, installation, 1).editions[0].file_digest)
    sa.event.listen(database.read, "before_cursor_execute", lambda *call: statements.append(call[2]))
    assert verification.check_upload(data, installation=installation).genuine
    assert 0 < sum(statement.startswith("SELECT") for statement in statements) <= 7

    monkeypatch.setattr(
        verification,
        "verify_in_subprocess",
        lambda _path, **options: (
            time_limits.append(options["seconds"]) or Verdict(VerificationStatus.unknown, ())
        ),
    )
    (tmp_path / "letter").write_bytes(data)
    verification.check_file(tmp_path / "letter", installation=installation)
    verification.check_upload(data + b" ", installation=installation)
    assert time_limits == [20, 8]
