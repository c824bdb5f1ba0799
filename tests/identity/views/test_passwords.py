"""Passwords on the pages and over the years: masked, pasted, taken as they are, never to be changed for nothing."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.config import ROOT
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.identity import service as identity
from portal.identity.people import passwords

NOW = datetime(2026, 11, 20, 9, tzinfo=UTC)
PASSWORD = " Four Ginkgo leaves on my desk, and a fifth one under the lamp by the window "
EMAIL = "aya@mizuki.example"


@pytest.fixture
def person(database):
    return db.run(
        identity.create_person, system_actor(NOW - timedelta(days=3_650)), email=EMAIL, name="水城 彩", language="ja",
        password=PASSWORD,
    )  # fmt: skip


def sign_in(password, at=NOW):
    act = replace(system_actor(at), roles=frozenset(), address="192.0.2.7")
    return identity.sign_in(act, email=EMAIL, password=password)


@pytest.mark.asvs("6.2.10")
def test_a_password_of_ten_years_ago_is_as_good_as_new(person):
    assert sign_in(PASSWORD).person_id == person.id


@pytest.mark.asvs("6.2.8")
@pytest.mark.parametrize(
    "other",
    [
        PASSWORD.strip(),
        PASSWORD.lower(),
        PASSWORD.upper(),
        PASSWORD[:72],
        PASSWORD + "x",
        PASSWORD[:-2] + "W ",
    ],
)
def test_nothing_of_a_password_is_cut_or_changed(person, other):
    with pytest.raises(Forbidden):
        sign_in(other)


@pytest.mark.asvs("6.2.11")
@pytest.mark.parametrize(
    "made_of_them",
    [
        "rensho portal 2026",
        "association member company",
        "secretariatlegalletter",
        "Manager signature Tokyo",
        "aya mizuki mizuki aya",
    ],
)
def test_words_of_this_place_and_person_make_no_password(made_of_them):
    assert passwords.get_password_error(made_of_them, (EMAIL, "Aya Mizuki")) is not None


def documented_words() -> set[str]:
    text = (ROOT / "docs" / "security.md").read_text("utf-8")
    return set(re.findall(r"[a-z]+", text.split("### Password rules")[1].split("###")[0].lower()))


@pytest.mark.asvs("6.1.2")
def test_the_list_of_words_is_documented():
    places = {
        "association",
        "secretariat",
        "member",
        "company",
        "legal",
        "letter",
        "signature",
        "contract",
        "copyright",
        "campaign",
    }
    assert places <= passwords.COMMON
    assert places <= documented_words()


@pytest.mark.asvs("6.2.6", "6.2.7")
def test_fields_are_masked_known_to_managers_and_take_what_is_pasted():
    """Every field of ours that takes a password is a `PasswordField` with its autocomplete; no script touches it."""
    fields = 0
    for path in (ROOT / "portal").rglob("*.py"):
        text = path.read_text("utf-8")
        for match in re.finditer(r"PasswordField\((?:[^()]|\([^()]*\))*\)", text):
            if "import" not in text[text.rfind("\n", 0, match.start()) : match.start()]:
                fields += 1
                assert re.search(r'"autocomplete": "(current|new)-password"', match.group()), (
                    path,
                    match.group(),
                )
    assert fields >= 4
    for path in (ROOT / "static" / "js").glob("*.js"):
        assert not re.search(r"paste|type\s*=\s*[\"']text", path.read_text("utf-8")), path


@pytest.mark.asvs("6.3.2")
def test_a_new_installation_has_nobody_in_it(tmp_path):
    database = db.Database(f"sqlite:///{tmp_path / 'new.db'}")
    db.run_migrations(database)
    with database.read.connect() as connection:
        for table in ("person", "seat", "session", "api_token"):
            assert connection.scalar(sa.text(f"SELECT count(*) FROM {table}")) == 0
    database.dispose()


@pytest.mark.asvs("6.4.2")
def test_nothing_is_known_of_a_person_that_would_be_a_hint():
    columns = {column.name for column in db.Base.metadata.tables["person"].columns}
    assert [name for name in columns if re.search(r"hint|question|mother|maiden|birth", name)] == []
