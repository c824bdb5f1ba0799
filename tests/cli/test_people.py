"""The commands that disable and enable accounts and end sessions."""

import pytest

from portal import db
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.identity.sessions import load_session
from portal.members.seats.service import add_seat
from tests.support.actors import system_now
from tests.support.cli import run_command, use_installation
from tests.support.sessions import start_test_session

pytestmark = [pytest.mark.variation, pytest.mark.usefixtures("close_database")]


EMAIL = "aya@alliance.example"


@pytest.mark.asvs("7.4.2", "7.4.5")
def test_commands_disable_enable_and_sign_out_accounts(tmp_path):
    data = tmp_path / "data"
    assert run_command(data, "init").returncode == 0
    use_installation(data)
    people = {}
    for email in (EMAIL, "boss@alliance.example"):
        people[email] = db.run(
            create_person,
            system_now(),
            email=email,
            name=email,
            language="en",
            password="four ginkgo leaves on my desk",
        )
        db.run(
            add_seat,
            system_now(),
            person_id=people[email].id,
            member_id=None,
            roles=[Role.administrator],
        )

    def is_live(token):
        return db.read(lambda s, a: load_session(s, token, a.at), system_now()) is not None

    def run(*arguments):
        result = run_command(data, *arguments)
        use_installation(data)
        return result.returncode, result.stdout + result.stderr

    tokens = [start_test_session(people[EMAIL].id).token for _ in range(2)]
    assert all(map(is_live, tokens))
    assert run("sessions", "end", EMAIL.upper()) == (0, "Ended 2 sessions.\n")
    assert not any(map(is_live, tokens))
    token = start_test_session(people[EMAIL].id).token
    assert run("person", "disable", EMAIL)[0] == 0
    assert not is_live(token)
    code, output = run("person", "disable", "boss@alliance.example")  # the last administrator
    assert (code, "At least one administrator is required" in output) == (1, True)
    assert run("person", "enable", EMAIL)[0] == 0
    assert is_live(start_test_session(people[EMAIL].id).token)
    code, output = run("sessions", "end", "nobody@alliance.example")
    assert (code, "nobody@alliance.example" in output) == (1, True)
