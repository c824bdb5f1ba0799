"""The ``oidc`` commands manage identity providers on both databases and reject invalid input."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Factor, FactorKind
from portal.core.ids import new_id
from portal.identity.people.service import create_person
from portal.identity.sessions import load_session, open_session
from portal.identity.sso import discovery
from portal.identity.sso.presets import PRESETS
from portal.members.registry.service import create_member
from portal.members.registry.validation import member_row
from tests.support.actors import system_now
from tests.support.app import create_test_app
from tests.support.rows import insert
from tests.support.sso.mock_provider import ProviderFaults

pytestmark = pytest.mark.app(base_url="http://localhost:8000")

UNKNOWN_ID = "0" * 32


@pytest.fixture
def run_oidc(app, monkeypatch):
    """Return a function that runs ``portal oidc …`` and returns its exit status and output."""
    monkeypatch.setattr(
        db, "is_schema_behind", lambda _database: False
    )  # The schema was created from the models.
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    runner = app.test_cli_runner()
    row = member_row({"name_en": "Mizuki Music Inc.", "slug": "mizuki", "category": "music", "country": "JP"})
    db.run(create_member, system_now(), row=row)

    def run(*arguments: str, **options: str) -> tuple[int, str]:
        result = runner.invoke(args=["portal", "oidc", *arguments], **options)
        assert result.exception is None or isinstance(result.exception, SystemExit), result.exception
        return result.exit_code, result.output

    return run


def build_options(**changes: str | None) -> list[str]:
    """Return the options of ``add``. A value of None omits the option."""
    options = {
        "member": "mizuki",
        "name": "Mizuki accounts",
        "issuer": "https://login.mizuki.example",
        "client-id": "portal",
        "domain": "mizuki.example",
        "secret": "the secret of the client",
        **changes,
    }
    return [word for name, value in options.items() if value is not None for word in (f"--{name}", value)]


def add_provider(run_oidc, **changes: str) -> str:
    status, output = run_oidc("add", *build_options(**changes))
    assert status == 0, output
    return output.split()[0]


def list_providers() -> list[dict]:
    with db.get_database().readers() as session:
        rows = session.execute(sa.text("SELECT * FROM oidc_provider ORDER BY id"))
        return [dict(row) for row in rows.mappings()]


def test_oidc_provider_is_added_listed_and_disabled(run_oidc) -> None:
    status, output = run_oidc("add", *build_options(), "--domain", "Music.Mizuki.example", "--hours", "8")
    assert status == 0
    id_ = output.split()[0]
    assert f"http://localhost:8000/oidc/{id_}/callback" in output
    (row,) = list_providers()
    assert (row["max_age"], row["created_by"]) == (8 * 3600, None)
    assert b"the secret" not in bytes(row["secret"])
    line = f"{id_}  enabled  mizuki  https://login.mizuki.example  mizuki.example music.mizuki.example\n"
    assert run_oidc("list") == (0, line)
    assert run_oidc("disable", id_)[0] == 0
    assert run_oidc("list") == (0, line.replace("enabled", "disabled"))
    status, output = run_oidc("disable", id_)
    assert (status, "has been disabled" in output) == (1, True)


def test_oidc_provider_can_be_added_without_a_member_or_without_auth_time(run_oidc) -> None:
    id_ = add_provider(run_oidc, member=None)
    status, output = run_oidc("add", *build_options(**{"client-id": "second"}), "--no-auth-time")
    assert status == 0, output
    assert [(row["member_id"] is None, row["max_age"]) for row in list_providers()] == [
        (True, 12 * 3600),
        (False, None),
    ]
    assert f"{id_}  enabled  -  " in run_oidc("list")[1]


@pytest.mark.variation
def test_oidc_add_prompts_for_the_client_secret_without_echoing(run_oidc) -> None:
    status, output = run_oidc("add", *build_options(secret=None), input="typed at the prompt\n")
    assert (status, "typed at the prompt" in output) == (0, False)
    assert len(list_providers()) == 1


@pytest.mark.integration
@pytest.mark.parametrize(
    ("changes", "status", "expected"),
    [
        ({"member": "nobody"}, 1, "nobody"),
        ({"issuer": "http://login.mizuki.example"}, 1, "issuer"),
        ({"issuer": "https://login.mizuki.example/?a=b"}, 1, "issuer"),
        ({"domain": "mizuki"}, 1, "mizuki"),
        ({"domain": "a@mizuki.example"}, 1, "a@mizuki.example"),
        ({"name": " "}, 1, "name"),
        ({"client-id": " "}, 1, "client_id"),
        ({"secret": ""}, 1, "secret"),
        ({"hours": "0"}, 2, "--hours"),
        ({"hours": "721"}, 2, "--hours"),
        ({"hours": "x"}, 2, "--hours"),
        ({"issuer": None}, 2, "--issuer"),
        ({"domain": None}, 2, "--domain"),
        ({"name": None}, 2, "--name"),
    ],
)
def test_oidc_add_reports_an_invalid_option_and_stores_nothing(run_oidc, changes, status, expected) -> None:
    code, output = run_oidc("add", *build_options(**changes))
    assert (code, expected in output) == (status, True), output
    assert list_providers() == []


@pytest.mark.variation
def test_duplicate_oidc_provider_is_rejected(run_oidc) -> None:
    add_provider(run_oidc)
    status, output = run_oidc("add", *build_options())
    assert (status, "already" in output) == (1, True)
    assert len(list_providers()) == 1


@pytest.mark.integration
@pytest.mark.parametrize("command", ["test", "disable"])
@pytest.mark.parametrize("id_", [UNKNOWN_ID, "x", "x" * 300, "水"])
def test_oidc_commands_fail_for_an_unknown_provider(run_oidc, command, id_) -> None:
    assert run_oidc(command, id_)[0] == 1


def test_oidc_test_command_passes_a_valid_provider_and_reports_faulty_ones(run_oidc, mock_provider) -> None:
    discovery._cache.clear()
    mock_provider.faults = ProviderFaults()
    id_ = add_provider(run_oidc, issuer=mock_provider.issuer)
    status, output = run_oidc("test", id_)
    assert (status, "found no problems" in output, "Only a real sign-in" in output) == (0, True, True)
    mock_provider.faults = ProviderFaults(
        metadata=lambda metadata: {
            **metadata,
            "issuer": "https://evil.example",
            "response_types_supported": [],
        }
    )
    status, output = run_oidc("test", id_)
    assert (status, len(output.splitlines())) == (1, 2)
    assert "https://evil.example" in output
    discovery._cache.clear()  # In real use, each command is a new process with an empty cache.
    mock_provider.faults = ProviderFaults(jwks=lambda _keys: {"keys": []})
    assert run_oidc("test", id_)[0] == 1
    unreachable = add_provider(run_oidc, issuer="https://127.0.0.1:1/nobody")
    status, output = run_oidc("test", unreachable)
    assert (status, "could not be reached, or its URL is not allowed" in output) == (1, True)


def test_disabling_an_oidc_provider_signs_out_and_emails_its_users(run_oidc) -> None:
    id_ = add_provider(run_oidc)

    def sign_in_with_provider(session, actor) -> tuple[str, str]:
        person = create_person(session, actor, email="mina@mizuki.example", name="M", language="en")
        insert(
            session,
            "oidc_identity",
            id=new_id(),
            provider_id=id_,
            issuer="https://login.mizuki.example",
            subject="mina",
            person_id=person.id,
        )
        factor = Factor(FactorKind.oidc, actor.at, {"provider": id_})
        return open_session(session, actor, person_id=person.id, factors=[factor]).token, person.id

    token, _person = db.run(sign_in_with_provider, system_now())
    assert db.read(lambda session, actor: load_session(session, token, actor.at), system_now()) is not None
    assert run_oidc("disable", id_)[0] == 0
    assert db.read(lambda session, actor: load_session(session, token, actor.at), system_now()) is None
    with db.get_database().readers() as session:
        mails = session.execute(
            sa.text("SELECT recipient FROM message WHERE template = 'identity/company_disabled'")
        ).all()
    assert [tuple(mail) for mail in mails] == [("mina@mizuki.example",)]


@pytest.mark.variation
def test_oidc_command_without_a_database_tells_the_operator_to_run_init(database, tmp_path) -> None:
    result = create_test_app(tmp_path).test_cli_runner().invoke(args=["portal", "oidc", "list"])
    assert (result.exit_code, "rensho init" in result.output) == (2, True)


def test_oidc_presets_are_listed_and_applied(run_oidc) -> None:
    status, output = run_oidc("presets")
    assert (status, all(preset.name in output for preset in PRESETS)) == (0, True)
    status, output = run_oidc("add", *build_options(issuer="https://accounts.google.com"))
    assert (status, "Google Workspace" in output, "/callback" in output) == (0, True, True)
    assert list_providers()[0]["max_age"] is None
