"""Nothing that outsiders or competitors get depends on a secret, except through a salt that they lack."""

import json
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from portal.core.digest import canonical_json, digest_bytes, digest_of
from portal.letters.dto import EditionView, IssueView
from portal.letters.issuance.service import _build_log_payload
from portal.letters.record.editions import editions_differ, project_record
from portal.letters.record.schedule import build_schedule_workbook, read_schedule
from portal.letters.record.schema import EditionKind, ExhibitRecord, build_full_record
from portal.signoffs.rounds.frame import redact_frame
from tests.support.letters.record_examples import SIGNATORIES, WORKS, make_letter_content
from tests.support.letters.seal_examples import AT

OPAQUE = re.compile(r"[0-9a-f]{32,}")
READERS = ("addressee", "public", "receipt", "log")
SECRETS = {
    "unnamed signer": READERS,
    "withheld title": READERS,
    "withheld evidence": READERS,
    "recipient-only signer": ("public", "receipt", "log"),
    "recipient-only title": ("public", "receipt", "log"),
    "recipient-only exhibit": ("public", "receipt", "log"),
    "unpublished text": ("log",),
}
"""Each secret, and the readers who may not learn it."""
EDITION_DIGESTS = {
    # Of what the edition itself shows.
    "record.revision.digest",
    "record.mandate.digest",
    "record.seal.fingerprint",
    "record.schedule.digest",
    "record.exhibits.sha256",
    # Of evidence that has a salt of its own.
    "record.signatories.named.signoff",
    "record.countersignatures.digest",
    "record.commitment",
    # The edition's salt.
    "record.edition_salt",
    "schedule",
}
ALLOWED_DIGESTS = {
    "addressee": EDITION_DIGESTS,
    "public": EDITION_DIGESTS,
    "receipt": {"exhibits.digest"},
    "log": {"revision", "commitment"}
    | {
        f"editions.{edition}.{part}" for edition in EditionKind for part in ("file", "projection", "schedule")
    },
}


def build_record(changed="", salt="5a"):
    """Return a full record and its works. *changed* names the one secret that differs."""

    def vary(secret, text):
        return f"{text} II" if secret == changed else text

    def make_exhibit(secret, **details):
        title = vary(secret, "Clip")
        captured_at = f"2026-10-01T03:04:{len(title):02}Z"
        return ExhibitRecord(
            title={"en": title}, captured_at=captured_at, sha256=digest_of([secret, title]), **details
        )

    first, discreet, unnamed, last = SIGNATORIES
    discreet = replace(discreet, names={"en": vary("recipient-only signer", "Kissho Kobo")})
    unnamed = replace(unnamed, names={"en": vary("unnamed signer", "Étoile Musique")})
    works = [
        WORKS[0],
        replace(WORKS[4], title=vary("recipient-only title", "限定本")),
        replace(WORKS[6], title=vary("withheld title", "非公表の本")),
    ]
    subject = {"en": vary("unpublished text", "Your model"), "ja": "貴社のモデル"}
    exhibits = (
        make_exhibit("nothing"),
        make_exhibit("withheld evidence", work="Chanson secrète"),
        make_exhibit("recipient-only exhibit", addressee_only=True),
    )
    revision = {"number": 1, "digest": digest_of(subject)}
    letter = make_letter_content(4, exhibits=exhibits, subject=subject, revision=revision)
    full = build_full_record(letter, (first, discreet, unnamed, last), works, salt=salt * 32)
    offer = {"number": 2, "member": unnamed.member_id, "work": "Chanson secrète", "from_list": True}
    return {**full, "redacted": {"offers": [offer]}}, works


def build_outputs(full, works):
    """Return what each reader gets. A file stands in for the PDF that embeds a record and its schedule."""
    outputs, views = {}, []
    for edition in EditionKind:
        projection, schedule = project_record(full, edition, works)
        outputs[edition.value] = {"record": projection, "schedule": schedule.decode()}
        file = digest_bytes(canonical_json(projection) + schedule)
        views.append(
            EditionView(
                edition=edition.value,
                file_digest=file,
                size=0,
                projection_digest=digest_of(projection),
                schedule_digest=digest_bytes(schedule),
                projection={},
            )
        )
    frame = {"layout": full["layout"], "exhibits": full["exhibits"], "exhibit_salt": full["salt"]}
    issue = SimpleNamespace(reference=full["reference"], record=full)
    return {**outputs, "receipt": redact_frame(frame), "log": _build_log_payload(issue, views)}


def iter_digests(value, path=()):
    """Yield the path and text of each value that holds a digest or a salt."""
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from iter_digests(inner, (*path, key))
    elif isinstance(value, str) and OPAQUE.search(value):
        yield path, value


@pytest.mark.parametrize("secret", SECRETS)
def test_secret_changes_only_salted_digests(secret):
    first, changed, resalted = (
        build_outputs(*build_record(**options)) for options in ({}, {"changed": secret}, {"salt": "c3"})
    )
    assert first["log"] != changed["log"]
    for reader in SECRETS[secret]:
        assert len({OPAQUE.sub("", json.dumps(outputs[reader])) for outputs in (first, changed)}) == 1, reader
        digests = set(iter_digests(first[reader]))
        unsalted = digests & set(iter_digests(resalted[reader]))
        assert unsalted <= set(iter_digests(changed[reader])), reader


@pytest.mark.parametrize("reader", READERS)
def test_reader_gets_only_the_listed_digests(reader):
    output = build_outputs(*build_record())[reader]
    paths = {".".join(key for key in path if isinstance(key, str)) for path, _text in iter_digests(output)}
    assert paths == ALLOWED_DIGESTS[reader]


def test_recipient_edition_has_a_salt_that_no_other_reader_gets():
    outputs = build_outputs(*build_record())
    recipient = outputs.pop("addressee")
    salt = recipient["record"]["edition_salt"]
    assert salt in recipient["schedule"]
    assert salt not in json.dumps(outputs)


@pytest.mark.parametrize("works", [WORKS[:1], ()])
def test_log_does_not_show_that_the_editions_are_alike(works):
    full = build_full_record(make_letter_content(1), SIGNATORIES[:1], works, salt="5a" * 32)
    outputs = build_outputs(full, works)
    assert "confidential" not in outputs["addressee"]["record"]
    digests = [text for _path, text in iter_digests(outputs["log"]["editions"])]
    assert len(set(digests)) == len(digests)


def test_salt_is_in_neither_the_rows_nor_the_workbook():
    full, works = build_record()
    salted, plain = (
        project_record({**full, "layout": layout}, EditionKind.addressee, works)[1] for layout in (14, 13)
    )
    assert salted != plain
    assert read_schedule(salted) == read_schedule(plain)
    assert build_schedule_workbook(salted, AT) == build_schedule_workbook(plain, AT)


@pytest.mark.parametrize("layout", [3, 8, 13])
@pytest.mark.parametrize("differ", [True, False])
def test_salts_do_not_make_the_editions_of_an_earlier_layout_differ(layout, differ):
    signatories = SIGNATORIES[: 2 if differ else 1]
    full = build_full_record(make_letter_content(len(signatories)), signatories, WORKS[:1], salt="5a" * 32)
    full |= {"layout": layout, "redacted": {"salted": True}}
    projections = [project_record(full, edition, WORKS[:1])[0] for edition in EditionKind]
    assert len({projection["edition_salt"] for projection in projections}) == 2
    assert editions_differ(full, WORKS[:1]) is differ
    issue = SimpleNamespace(editions=[SimpleNamespace(projection=one) for one in projections])
    assert IssueView.editions_differ.fget(issue) is differ


def test_record_that_was_numbered_without_a_salt_is_logged_as_before():
    full, works = build_record()
    outputs = build_outputs({**full, "layout": 13}, works)
    assert outputs["log"]["revision"] == full["revision"]["digest"]
    assert "edition_salt" not in outputs["public"]["record"]
