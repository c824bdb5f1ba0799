"""The exhibits and the schedule of works in layout 5."""

from dataclasses import replace

import pytest

from portal.core.letter.annexes import assign_annex_letters
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.assembly import layout_letter
from portal.letters.pdf.parts.exhibits import layout_exhibits
from portal.letters.pdf.parts.schedule import layout_schedule
from portal.letters.record import editions, schema
from portal.letters.record.schedule import read_schedule
from portal.lib.pdf.pagination import TextBlock
from portal.lib.pdf.tables import GroupHeading
from tests.support.disclosure import list_disclosed
from tests.support.letters.record_examples import DIGEST, SALT, SIGNATORIES, make_letter_content

FIRST, SECOND = (replace(member, consent=schema.Consent.public) for member in SIGNATORIES[:2])
WORKS = (
    schema.ScheduledWork(
        owners=(FIRST.member_id,), title="雲の物語", titles={"en": "Cloud Story"}, kind="tv"
    ),
    schema.ScheduledWork(owners=(FIRST.member_id, SECOND.member_id), title="Joint", titles={}, kind="film"),
    schema.ScheduledWork(owners=(FIRST.member_id,), title="Rain", titles={}, kind="tv"),
    schema.ScheduledWork(
        owners=(FIRST.member_id,),
        title="Secret Garden",
        titles={},
        kind="tv",
        consent=schema.Consent.addressee,
    ),
)


def build_record(members=(FIRST, SECOND), **details):
    exhibit = schema.ExhibitRecord(
        title={"en": "A clip"}, captured_at="2026-10-01T20:04:05Z", sha256=DIGEST, **details
    )
    letter = replace(make_letter_content(2), exhibits=(exhibit,))
    return schema.build_full_record(letter, members, WORKS, salt=SALT)


def build_sections(text):
    return {"en": [{"id": "s1", "heading": "", "blocks": [{"id": "p1", "kind": "paragraph", "text": text}]}]}


def lay_out(part, full, **changes):
    projection, schedule = editions.project_record(full, schema.EditionKind.public, WORKS)
    letter = LayoutContext({**projection, "languages": ["en"], "prevails": "en", **changes})
    return list(part(letter, read_schedule(schedule)))


def test_annex_lettering_skips_annexes_that_are_not_attached():
    assert assign_annex_letters(True, True).cite("exhibits", "ja") == "別紙B（証拠一覧）"
    assert assign_annex_letters(True, True, exhibits_first=True).cite("schedule", "ja") == "別紙B（作品目録）"
    assert assign_annex_letters(False, True).cite("schedule", "en") == "Annex A (Schedule of Works)"
    assert assign_annex_letters(False, False).translations == "A"
    with pytest.raises(ValueError, match="no annex"):
        assign_annex_letters(False, True).cite("exhibits", "en")


@pytest.mark.parametrize(
    ("layout", "works_first", "expected"),
    [
        (15, True, ["Annex A: Schedule of Works", "Annex B: Exhibits"]),
        (15, False, ["Annex A: Exhibits", "Annex B: Schedule of Works"]),
        (14, True, ["Annex A: Exhibits", "Annex B: Schedule of Works"]),
    ],
)
def test_record_decides_the_order_of_annexes_from_layout_15(layout, works_first, expected):
    blocks = lay_out(layout_letter, build_record(), layout=layout, presentation={"works_first": works_first})
    texts = [block.text for block in blocks if isinstance(block, TextBlock)]
    assert [text for text in texts if text.startswith("Annex ")] == expected
    assert any("is a separate file" in text for text in texts) is (layout >= 15)


@pytest.mark.parametrize(
    ("layout", "captured_at", "expected"),
    [(15, None, False), (15, "2026-10-01T20:04:05Z", True), (14, None, True)],
)
def test_annex_says_captured_only_if_an_exhibit_has_a_capture_time(layout, captured_at, expected):
    exhibits = [{"number": 1, "title": {"en": "Survey"}, "sha256": DIGEST, "captured_at": captured_at}]
    blocks = lay_out(
        layout_exhibits, build_record(), layout=layout, exhibits=exhibits, languages=["en", "ja"]
    )
    text = " ".join(block.text for block in blocks if isinstance(block, TextBlock))
    assert ("captured" in text, "取得" in text) == (expected, expected)
    assert DIGEST.removeprefix("sha256:") in text


def test_exhibit_shows_how_it_was_obtained():
    record = build_record(prompt="a cloud", product_version="Reel 2", work="Cloud Story")
    blocks = [
        block
        for block in lay_out(layout_exhibits, record, utc_offsets={"2026-10-01T20:04:05Z": 9 * 3600})
        if isinstance(block, TextBlock)
    ]
    assert blocks[0].text == "Annex A: Exhibits"
    assert {block.label: block.text for block in blocks if block.label} == {
        "Work concerned": "雲の物語 / Cloud Story (Annex B, No. 1)",
        "Product version": "Reel 2",
        "Prompt": "a cloud",
        "Captured": "2 October 2026, 05:04 (UTC+09:00)",
        "SHA-256 hash value": "ab" * 32,
    }
    assert all(block.keep for block in blocks[:-1])


@pytest.mark.parametrize(("layout", "expected"), [(8, "Rain"), (9, "Rain (Annex B, Nos. 1, 2)")])
def test_exhibit_cites_every_row_of_its_work(layout, expected):
    works = [
        schema.ScheduledWork(owners=(one.member_id,), title="Rain", titles={}, kind="tv")
        for one in (FIRST, SECOND)
    ]
    rows = read_schedule(schema.build_schedule_csv(works, (FIRST, SECOND)))
    blocks = lay_out(
        lambda letter, _: layout_exhibits(letter, rows), build_record(work="Rain"), layout=layout
    )
    assert expected in [block.text for block in blocks if isinstance(block, TextBlock)]


def test_public_edition_has_only_the_number_of_an_addressee_only_exhibit():
    hidden = replace(SECOND, consent=schema.Consent.addressee)
    record = build_record((FIRST, hidden), addressee_only=True, number=2, prompt=f"by {hidden.names['en']}")
    public, _ = editions.project_record(record, schema.EditionKind.public, WORKS)
    addressee, _ = editions.project_record(record, schema.EditionKind.addressee, WORKS)
    assert public["exhibits"] == [{"number": 2}]
    assert addressee["exhibits"] == record["exhibits"]
    assert not list_disclosed(record, schema.EditionKind.public)
    assert not lay_out(layout_exhibits, record)
    cited = lay_out(layout_exhibits, record, sections=build_sections("See Exhibit 2."))
    assert cited[-1].text == "Exhibit 2 is not reproduced."
    assert "addressee_only" not in build_record()["exhibits"][0]


@pytest.mark.parametrize(
    ("layout", "omitted", "text", "is_attached"),
    [
        (8, ["title", "prompt"], "We object to the exhibition.", False),
        (8, ["title", "prompt"], "See Exhibit 1.", True),
        (8, ["title", "prompt"], "証拠１のとおりです。", True),
        (8, ["title", "prompt"], "Annex B lists our works.", True),
        (8, ["title"], "We object.", True),
        (8, ["prompt"], "We object.", True),
        (7, ["title", "prompt"], "We object.", True),
    ],
)
def test_annex_of_withheld_exhibits_is_omitted_unless_cited(layout, omitted, text, is_attached):
    record = build_record(prompt="a cloud") | {"redacted": {"public": [[1, field] for field in omitted]}}
    record["layout"], changes = layout, {"sections": build_sections(text)}
    assert bool(lay_out(layout_exhibits, record, **changes)) is is_attached
    heading = lay_out(layout_schedule, record, **changes)[1]
    assert heading.text.startswith("Annex B" if is_attached else "Annex A")


def test_record_omits_details_that_an_exhibit_lacks():
    assert not {"prompt", "product_version", "work"} & build_record()["exhibits"][0].keys()


@pytest.mark.parametrize("field", ["prompt", "product_version", "work"])
def test_hidden_member_name_is_detected_in_an_exhibit(field):
    name = SECOND.names["en"]
    record = build_record((FIRST, replace(SECOND, consent=schema.Consent.unnamed)), **{field: f"by {name}"})
    assert ("exhibits", name) in list_disclosed(record, schema.EditionKind.public)


@pytest.mark.parametrize("work", ["Secret Garden", "secret garden, episode 3"])
def test_withheld_title_is_left_out_of_the_exhibit(work):
    record = build_record(work=work)
    public, _ = editions.project_record(record, schema.EditionKind.public, WORKS)
    addressee, _ = editions.project_record(record, schema.EditionKind.addressee, WORKS)
    assert "work" not in public["exhibits"][0]
    assert addressee["exhibits"][0]["work"] == work


def test_joint_work_does_not_split_its_owners_heading():
    _break, heading, *_, table = lay_out(layout_schedule, build_record())
    assert heading.text == "Annex B: Schedule of Works"
    assert [row.note for row in table.rows if isinstance(row, GroupHeading)] == ["2 works", "1 work"]
