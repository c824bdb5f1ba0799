"""Findings over a full record, and what an edition leaves out of its exhibits."""

import json
from dataclasses import replace

import pytest

from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind, ExhibitRecord, ScheduledWork, build_full_record
from tests.support.letters.record_examples import SALT, SIGNATORIES, WORKS, make_letter_content

EXHIBIT = ExhibitRecord(
    title={"en": "A clip"},
    captured_at="2026-10-01T20:04:05Z",
    sha256="sha256:" + "ab" * 32,
    picture={"width": 1},
)


def build(text="Nothing.", works=WORKS, **changes):
    sections = [{"id": "facts", "heading": "", "blocks": [{"id": "p1", "kind": "paragraph", "text": text}]}]
    letter = make_letter_content(4, sections={"en": sections, "ja": []}, **changes)
    return build_full_record(letter, SIGNATORIES, works, salt=SALT)


def list_effects(full, works=WORKS, **options):
    return [(finding.edition, finding.effect) for finding in find_disclosures(full, works, **options)]


def test_disclosure_finding_reports_its_location_and_member():
    (finding,) = find_disclosures(build("KISSHO KOBO agrees."), WORKS)
    assert (finding.edition, finding.effect, finding.member_ids) == ("public", Effect.blocks, ("m2",))
    assert (finding.part, finding.section_id, finding.language) == ("sections", "facts", "en")
    assert "KISSHO KOBO agrees." in finding.message.render("en")


def test_withheld_title_blocks_the_editions_that_do_not_list_it():
    assert list_effects(build("『限定本』")) == [("public", Effect.blocks)]
    assert list_effects(build("『非公表の本』")) == [("addressee", Effect.blocks), ("public", Effect.blocks)]
    assert list_effects(build("“Blue Comet”")) == []
    assert list_effects(build("“Blue Comet”"), hide_all=True)[0] == ("addressee", Effect.blocks)


def test_title_only_warns_if_a_co_owner_did_not_sign():
    works = [ScheduledWork(owners=("m1",), title="Blue Comet", titles={}, kind="tv", has_absent_owner=True)]
    assert {effect for _, effect in list_effects(build("“Blue Comet”", works), works)} == {Effect.warns}


def test_addressee_and_contact_are_searched_for_hidden_names():
    full = build(options={"contact": {"name": "Ren Aoki, Kissho Kobo"}})
    full["addressee"] |= {"address": {"en": ["1 Aoba Street"]}}
    full["others"] = {"m8": {"en": "Aoba Inc."}, "m9": full["addressee"]["names"]}
    full["subject"] = {"en": full["addressee"]["names"]["en"]}
    findings = {(findings.part, findings.effect) for findings in find_disclosures(full, WORKS)}
    assert findings == {("contact", Effect.blocks), ("addressee", Effect.warns)}


@pytest.mark.parametrize("field", ["title", "note", "url", "prompt", "product_version", "work"])
def test_public_edition_omits_an_exhibit_field_and_image_that_name_a_hidden_member(field):
    text = "https://example.org/kissho-kobo"
    full = build(
        works=(),
        exhibits=(replace(EXHIBIT, **{field: {"en": text} if field in {"title", "note"} else text}),),
    )
    (finding,) = find_disclosures(full, ())
    assert (finding.effect, finding.exhibit, finding.field) == (Effect.omitted, 1, field)
    assert project_record(full, EditionKind.public, ())[0]["exhibits"] == [{"number": 1}]
    (public,) = project_record(full | {"layout": 13}, EditionKind.public, ())[0]["exhibits"]
    assert "kissho" not in json.dumps(public)
    assert "picture" not in public
    assert public["title"]["en"]
    assert project_record(full, EditionKind.addressee, ())[0]["exhibits"] == full["exhibits"]
    assert project_record(full | {"layout": 4}, EditionKind.public, ())[0]["exhibits"] == full["exhibits"]
