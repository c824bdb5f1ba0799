"""What an operator does with people's accounts."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from tests.cli.runner import run_command
from tests.cli.test_cli import in_use, nothing_stays_in_use
from tests.support.sessions import start_test_session

__all__ = ["nothing_stays_in_use"]

EMAIL = "aya@alliance.example"


def now():
    return system_actor(datetime.now(UTC))


@pytest.mark.asvs("7.4.2", "7.4.5")
def test_accounts_are_disabled_enabled_and_signed_out(tmp_path):
    data = tmp_path / "data"
    assert run_command(data, "init").returncode == 0
    in_use(data)
    people = {}
    for email in (EMAIL, "boss@alliance.example"):
        people[email] = db.run(
            identity.create_person,
            now(),
            email=email,
            name=email,
            language="en",
            password="four ginkgo leaves on my desk",
        )
        db.run(
            members.add_seat, now(), person_id=people[email].id, member_id=None, roles=[Role.administrator]
        )

    def is_live(token):
        return db.read(lambda s, a: identity.load_session(s, token, a.at), now()) is not None

    def says(*arguments):
        answer = run_command(data, *arguments)
        in_use(data)
        return answer.returncode, answer.stdout + answer.stderr

    tokens = [start_test_session(people[EMAIL].id).token for _ in range(2)]
    assert all(map(is_live, tokens))
    assert says("sessions", "end", EMAIL.upper()) == (0, "Ended 2 sessions.\n")
    assert not any(map(is_live, tokens))
    token = start_test_session(people[EMAIL].id).token
    assert says("person", "disable", EMAIL)[0] == 0
    assert not is_live(token)
    code, told = says("person", "disable", "boss@alliance.example")  # the last administrator
    assert (code, "At least one administrator is required" in told) == (1, True)
    assert says("person", "enable", EMAIL)[0] == 0
    assert is_live(start_test_session(people[EMAIL].id).token)
    code, told = says("sessions", "end", "nobody@alliance.example")
    assert (code, "nobody@alliance.example" in told) == (1, True)
