"""The coalition paragraph: resolving example members and works, and naming them as their consents allow."""

import pytest

from portal import db
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.coalition import (
    Backer,
    CoalitionWork,
    compute_coalition,
    get_industry_labels,
    render_coalition_paragraph,
    resolve_coalition,
)
from portal.works.fields.work import WorkRow
from portal.works.submissions.service import load_submission_rows
from tests.support.scenario import CONSENTS
from tests.support.scenarios.voting_site import check_before_sending
from tests.support.stubs import replace_function

NAMES = {
    "m1": {"ja": "株式会社あおば動画", "en": "Aoba Animation Co., Ltd."},
    "m2": {"ja": "石狩ゲームス株式会社", "en": "Ishikari Games"},
    "m3": {"en": "Étoile Musique"},
}
COMET = CoalitionWork(("m1",), "青い彗星", {"ja": "青い彗星", "en": "Blue Comet"})
TRAIN = CoalitionWork(("m1",), "夜の列車", {"ja": "夜の列車"})
GAME = CoalitionWork(("m2", "m3"), "Seven Lanterns", {"en": "Seven Lanterns", "ja": "七つの灯籠"})
BACKERS = [
    Backer("m1", NAMES["m1"], "アニメ"),
    Backer("m2", NAMES["m2"], "games"),
    Backer("m3", NAMES["m3"], "other"),
]
INDUSTRY_LABELS = get_industry_labels(("アニメ", "games", "other"), ("en", "ja"))


def resolve(*flagships):
    listed = {"m1": [COMET, TRAIN], "m2": [GAME]}
    entries = [{"member": member, "works": list(works)} for member, *works in flagships]
    return resolve_coalition(
        {"categories": True, "flagships": entries}, NAMES, lambda member: listed.get(member, ())
    )


def test_coalition_members_and_works_resolve_by_any_name_or_title():
    resolved = resolve(
        ("石狩ゲームス株式会社", "七つの灯籠"), ("AOBA  animation co., ltd.", "blue comet", "青い彗星")
    )
    assert resolved.unknown == ()
    assert [
        (flagship["member"], [work["title"] for work in flagship["works"]])
        for flagship in resolved.specification["flagships"]
    ] == [
        ("m2", ["Seven Lanterns"]),
        ("m1", ["青い彗星"]),
    ]


def test_unknown_coalition_members_and_works_are_reported_and_omitted():
    resolved = resolve(("Nobody Films", "X"), ("Étoile Musique", "Chanson"), ("Ishikari Games",))
    assert resolved.unknown == ("Nobody Films", "Chanson")
    assert resolved.specification["flagships"] == [
        {"member": "m3", "works": []},
        {"member": "m2", "works": []},
    ]


def render_paragraphs(total, named, flagships, works=(COMET, TRAIN, GAME)):
    value = compute_coalition(
        resolve(*flagships).specification, total, BACKERS[:named], works, INDUSTRY_LABELS
    )
    return render_coalition_paragraph(value, "en"), render_coalition_paragraph(value, "ja")


AOBA, GAMES, ETOILE = (
    ("Aoba Animation Co., Ltd.", "Blue Comet", "夜の列車"),
    ("Ishikari Games", "Seven Lanterns"),
    ("Étoile Musique",),
)


@pytest.mark.parametrize(
    ("arguments", "english", "japanese"),
    [
        (
            (12, 0, [AOBA]),
            "This letter has been approved by 12 members of the association.",
            "本書は、12会員が承認しました。",
        ),
        (
            (1, 1, [AOBA]),
            ("This letter has been approved by one member of the association, Aoba Animation Co., Ltd. (“Blue Comet”, “夜の列車”)."
            " It works in animation."),
            "本書を承認した会員は、株式会社あおば動画（『青い彗星』『夜の列車』）です。会員の事業分野は、アニメーションです。",
        ),
        (
            (2, 2, [GAMES, AOBA]),
            ("This letter has been approved by 2 members of the association, Aoba Animation Co., Ltd. (“Blue Comet”, “夜の列車”) and"
            " Ishikari Games (“Seven Lanterns”). They work in animation and games."),
            ("本書を承認した会員は、株式会社あおば動画（『青い彗星』『夜の列車』）および石狩ゲームス株式会社（『七つの灯籠』）です。"
            "会員の事業分野は、アニメーションおよびゲームです。"),
        ),
        (
            (5, 3, [GAMES, ETOILE, AOBA]),
            ("This letter has been approved by 5 members of the association, among them Aoba Animation Co., Ltd. (“Blue Comet”, “夜の列車”);"
            " Ishikari Games (“Seven Lanterns”); and Étoile Musique. The members named in this letter work in animation and games."),
            ("本書は、株式会社あおば動画（『青い彗星』『夜の列車』）、石狩ゲームス株式会社（『七つの灯籠』）およびÉtoile Musiqueを含む"
            "5会員が承認しました。本書に名称を掲げる会員の事業分野は、アニメーションおよびゲームです。"),
        ),
        (
            (5, 1, []),
            "This letter has been approved by 5 members of the association. The member named in this letter works in animation.",
            "本書は、5会員が承認しました。本書に名称を掲げる会員の事業分野は、アニメーションです。",
        ),
        (
            (None, 1, [AOBA]),
            ("This letter has been approved by members of the association, among them Aoba Animation Co., Ltd."
            " (“Blue Comet”, “夜の列車”). The member named in this letter works in animation."),
            ("本書は、株式会社あおば動画（『青い彗星』『夜の列車』）を含む会員の承認を得たものです。"
            "本書に名称を掲げる会員の事業分野は、アニメーションです。"),
        ),
    ],
)  # fmt: skip
def test_coalition_paragraph_renders_in_english_and_japanese(arguments, english, japanese):
    assert render_paragraphs(*arguments) == (english, japanese)


def test_coalition_paragraph_omits_unlistable_work():
    assert "Comet" not in render_paragraphs(1, 1, [AOBA], works=(TRAIN,))[0]


# --- A round ---


@pytest.fixture
def voting(scenario, monkeypatch):
    """Make members 0 and 1 the brief's examples, each with one work, and add an unknown name."""
    from portal.drafting import service as drafting

    rows = {
        scenario.submissions[member].id: [WorkRow(title=f"Work {n}", title_ja=f"作品{n}")]
        for n, member in enumerate(scenario.member_ids[:2])
    }
    replace_function(monkeypatch, load_submission_rows, lambda _session, submission: rows.get(submission, ()))
    names = [
        line.names["en"]
        for line in db.read(lambda session, actor: list_roll_members(session, scenario), scenario.staff)
    ]
    flagships = [{"member": names[n], "works": [f"作品{n}"]} for n in (0, 1)] + [
        {"member": "Nobody Films", "works": []}
    ]
    real = drafting._to_letter_view

    def with_coalition(session, row):
        from dataclasses import replace

        view = real(session, row)
        return replace(view, brief={**view.brief, "coalition": {"categories": True, "flagships": flagships}})

    monkeypatch.setattr(drafting, "_to_letter_view", with_coalition)
    scenario.names = names
    return scenario


def list_roll_members(session, scenario):
    from portal.members.registry.service import roll_members

    return roll_members(session, scenario.member_ids)


def preview_paragraph(scenario, actor, language="en"):
    return db.read(preview_coalition_paragraph, actor, view=scenario.now(), languages=("en", "ja"))[language]


@pytest.mark.variation
def test_round_freezes_coalition_examples_and_review_warns_of_unknown_ones(voting):
    item = next(entry for entry in check_before_sending(voting) if entry.code == "examples")
    assert "gives “Nobody Films” as an example" in item.message.render("en")
    voting.open()
    frozen = voting.round.frame["coalition"]
    assert [entry["member"] for entry in frozen["flagships"]] == voting.member_ids[:2]
    assert frozen["flagships"][1]["works"] == [{"title": "作品1", "titles": {}}]


@pytest.mark.parametrize(
    "visibility",
    [
        "nothing",
        pytest.param("counts", marks=pytest.mark.variation),
        pytest.param("names", marks=pytest.mark.variation),
    ],
)
def test_coalition_preview_for_member_respects_vote_visibility(voting, visibility):
    from portal.signoffs.models import Visibility

    voting.open(visibility=Visibility(visibility))
    voting.sign(1)
    text = preview_paragraph(voting, voting.signatories[voting.member_ids[0]])
    assert f"{voting.names[0]} (which holds the rights in “Work 0”)" in text
    assert "Work 1" not in text
    assert (voting.names[1] in text) == (visibility == "names")
    assert ("in animation" in text) == (visibility == "names")


@pytest.mark.parametrize("naming", ["addressee", pytest.param("unnamed", marks=pytest.mark.variation)])
def test_coalition_preview_for_member_omits_members_not_named_publicly(voting, naming):
    voting.open(visibility="names")
    voting.sign(1, consents=CONSENTS | {"naming": naming})
    text = preview_paragraph(voting, voting.signatories[voting.member_ids[0]])
    assert text.startswith(f"The Members include {voting.names[0]} ")
    assert voting.names[1] not in text


@pytest.mark.variation
def test_receipt_omits_other_members_coalition_examples(voting):
    voting.open()
    receipt = voting.sign(0)
    assert voting.member_ids[1] not in str(receipt.document)
    assert "作品1" not in str(receipt.document)
    assert verify_receipt(receipt.document)


@pytest.mark.parametrize(
    ("total", "named", "english", "japanese"),
    [
        (1, 1, "is one Member: A, Inc. It is active in broadcasting.",
         "甲社の1者です。その事業分野は、放送です。"),
        (36, 30, "are 36 Members, including A, Inc. The Members named below are active in broadcasting.",
         "甲社を含む36者です。末尾に名称を掲げる賛同会員の事業分野は、放送です。"),
    ],
)  # fmt: skip
def test_second_coalition_wording_uses_defined_terms(total, named, english, japanese):
    value = {
        "wording": 2,
        "total": total,
        "named": named,
        "categories": [{"en": "broadcast", "ja": "放送"}],
        "flagships": [{"names": {"en": "A, Inc.", "ja": "甲社"}, "works": []}],
    }
    assert render_coalition_paragraph(value, "en") == f"There {english}"
    assert render_coalition_paragraph(value, "ja") == f"賛同会員は、{japanese}"


@pytest.mark.parametrize(
    ("total", "named", "featured", "has_industry", "english", "japanese"),
    [
        (1, 1, 0, False, "", ""),
        (8, 0, 0, False, "", ""),
        (1, 1, 0, True, "The Member is active in music.", "賛同会員の事業分野は、音楽です。"),
        (8, 7, 0, True, "The Members named below are active in music.",
         "末尾に名称を掲げる賛同会員の事業分野は、音楽です。"),
        (1, 1, 1, True, "This letter has been approved by A, Inc. It is active in music.",
         "賛同会員は、甲社です。その事業分野は、音楽です。"),
        (2, 2, 2, True, "This letter has been approved by A, Inc. and B. They are active in music.",
         "賛同会員は、甲社及び乙社です。その事業分野は、音楽です。"),
        (2, 1, 1, False, "The Members include A, Inc.", "賛同会員には、甲社が含まれます。"),
        (2, 1, 1, True, "The Members include A, Inc. It is active in music.",
         "賛同会員には、甲社が含まれます。末尾に名称を掲げる賛同会員の事業分野は、音楽です。"),
        (8, 8, 1, True, "The Members are active in music, and include A, Inc.",
         "賛同会員は、音楽の分野で事業を行っており、その中には甲社が含まれます。"),
        (8, 7, 2, True, "The Members include A, Inc. and B. Those named below are active in music.",
         "賛同会員には、甲社及び乙社が含まれます。末尾に名称を掲げる賛同会員の事業分野は、音楽です。"),
    ],
)  # fmt: skip
def test_third_coalition_wording_gives_no_count(total, named, featured, has_industry, english, japanese):
    names = [{"en": "A, Inc.", "ja": "甲社"}, {"en": "B", "ja": "乙社"}]
    value = {
        "wording": 3,
        "total": total,
        "named": named,
        "categories": [{"en": "music", "ja": "音楽"}] if has_industry else [],
        "flagships": [{"names": name, "works": []} for name in names[:featured]],
    }
    assert render_coalition_paragraph(value, "en") == english
    assert render_coalition_paragraph(value, "ja") == japanese


def test_older_round_keeps_its_count_but_shows_it_only_to_staff(voting, monkeypatch):
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", 12)
    voting.open(visibility="counts")
    voting.sign(0)
    assert preview_paragraph(voting, voting.staff).startswith("There is one Member: ")
    assert preview_paragraph(voting, voting.signatories[voting.member_ids[0]]).startswith(
        "The Members include"
    )


def test_coalition_preview_for_staff_matches_addressee_edition(voting):
    voting.open()
    voting.sign(0, consents=CONSENTS | {"naming": "unnamed"})
    voting.sign(1, consents=CONSENTS | {"naming": "addressee", "listing": "withheld"})
    text = preview_paragraph(voting, voting.staff)
    assert text.startswith(f"The Members include {voting.names[1]} ")
    assert voting.names[0] not in text


@pytest.mark.variation
def test_coalition_preview_excludes_approval_held_by_reservation(voting):
    voting.open({"condition": {"kind": "share", "at_least": "2/3"}, "reservations": "hold"})
    voting.sign(0)
    voting.sign(1, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    text = preview_paragraph(voting, voting.staff)
    assert text.startswith(f"This letter has been approved by {voting.names[0]} ")
    assert voting.names[1] not in text


def test_coalition_preview_does_not_name_a_reader_that_declined(voting):
    voting.open(visibility="counts")
    voting.sign(1)
    voting.sign(0, "decline", reason="Too strong.")
    assert preview_paragraph(voting, voting.signatories[voting.member_ids[0]]) == ""


def test_work_featured_under_two_titles_appears_once():
    titles = [{"title": title} for title in COMET.titles.values()]
    wanted = {"categories": False, "flagships": [{"member": "m1", "works": titles}]}
    (flagship,) = compute_coalition(wanted, 1, BACKERS[:1], [COMET], {}, distinct=True)["flagships"]
    assert [work["title"] for work in flagship["works"]] == [COMET.title]
