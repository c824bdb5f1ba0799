"""Those the letter speaks for: found by any of their names, said as each consent allows, in both languages."""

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
from tests.signoffs.stage import CONSENTS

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
WORDS = get_industry_labels(("アニメ", "games", "other"), ("en", "ja"))


def bound(*flagships):
    listed = {"m1": [COMET, TRAIN], "m2": [GAME]}
    given = [{"member": member, "works": list(works)} for member, *works in flagships]
    return resolve_coalition(
        {"categories": True, "flagships": given}, NAMES, lambda member: listed.get(member, ())
    )


def test_a_member_is_found_by_any_name_and_a_work_by_any_title():
    found = bound(
        ("石狩ゲームス株式会社", "七つの灯籠"), ("AOBA  animation co., ltd.", "blue comet", "青い彗星")
    )
    assert found.unknown == ()
    assert [(one["member"], [work["title"] for work in one["works"]]) for one in found.wanted["flagships"]] == [
        ("m2", ["Seven Lanterns"]), ("m1", ["青い彗星"]),
    ]  # fmt: skip


def test_what_nobody_has_is_told_and_left_out():
    found = bound(("Nobody Films", "X"), ("Étoile Musique", "Chanson"), ("Ishikari Games",))
    assert found.unknown == ("Nobody Films", "Chanson")
    assert found.wanted["flagships"] == [{"member": "m3", "works": []}, {"member": "m2", "works": []}]


def said(total, named, flagships, works=(COMET, TRAIN, GAME)):
    value = compute_coalition(bound(*flagships).wanted, total, BACKERS[:named], works, WORDS)
    return render_coalition_paragraph(value, "en"), render_coalition_paragraph(value, "ja")


AOBA, GAMES, ETOILE = (
    ("Aoba Animation Co., Ltd.", "Blue Comet", "夜の列車"),
    ("Ishikari Games", "Seven Lanterns"),
    ("Étoile Musique",),
)


@pytest.mark.parametrize(
    ("given", "english", "japanese"),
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
def test_the_paragraph(given, english, japanese):
    assert said(*given) == (english, japanese)


def test_a_work_that_may_not_be_listed_is_not_named():
    assert "Comet" not in said(1, 1, [AOBA], works=(TRAIN,))[0]


# --- a round ----------------------------------------------------------------------------------------


@pytest.fixture
def voting(lite, monkeypatch):
    """Members 0 and 1 are the brief's examples, each with a work; a name in the brief is nobody's."""
    from types import SimpleNamespace

    from portal.drafting import service as drafting
    from portal.works import service as works

    rows = {
        lite.submissions[member].id: [SimpleNamespace(title=f"Work {n}", title_ja=f"作品{n}", title_en="")]
        for n, member in enumerate(lite.member_ids[:2])
    }
    monkeypatch.setattr(works, "load_submission_rows", lambda _session, submission: rows.get(submission, ()))
    names = [line.names["en"] for line in db.read(lambda session, act: lines(session, lite), lite.staff)]
    wanted = [{"member": names[n], "works": [f"作品{n}"]} for n in (0, 1)] + [
        {"member": "Nobody Films", "works": []}
    ]
    real = drafting._to_letter_view

    def with_coalition(session, row):
        from dataclasses import replace

        view = real(session, row)
        return replace(view, brief={**view.brief, "coalition": {"categories": True, "flagships": wanted}})

    monkeypatch.setattr(drafting, "_to_letter_view", with_coalition)
    lite.names = names
    return lite


def lines(session, stage):
    from portal.members import service as members

    return members.roll_members(session, stage.member_ids)


def paragraph(stage, act, language="en"):
    return db.read(preview_coalition_paragraph, act, view=stage.now(), languages=("en", "ja"))[language]


def test_what_is_signed_has_the_examples_and_what_nobody_has_is_said_before(voting):
    from portal.signoffs import service as signoffs
    from tests.signoffs.stage import DEADLINE

    terms = signoffs.RoundTerms(DEADLINE)
    ahead = db.read(signoffs.preview_round, voting.staff, letter_id=voting.letter_id, rule="2/3", terms=terms)
    item = next(one for one in ahead.items if one.code == "examples")
    assert "gives “Nobody Films” as an example" in item.sentence.render("en")
    voting.open()
    frozen = voting.round.frame["coalition"]
    assert [one["member"] for one in frozen["flagships"]] == voting.member_ids[:2]
    assert frozen["flagships"][1]["works"] == [{"title": "Work 1", "titles": {"ja": "作品1"}}]


@pytest.mark.parametrize("visibility", ["nothing", "counts", "names"])
def test_a_member_reads_of_the_others_only_what_the_vote_shows(voting, visibility):
    from portal.signoffs.models import Visibility

    voting.open(visibility=Visibility(visibility))
    voting.sign(1)
    read = paragraph(voting, voting.signatories[voting.member_ids[0]])
    assert f"{voting.names[0]} (which holds the rights in “Work 0”)" in read
    assert "Work 1" not in read
    assert (voting.names[1] in read) == (visibility == "names")
    assert ("two Members" in read) == (visibility != "nothing")
    assert ("in animation" in read) == (visibility == "names")


@pytest.mark.parametrize("naming", ["addressee", "unnamed"])
def test_a_member_never_reads_there_who_may_not_be_named_publicly(voting, naming):
    voting.open(visibility="names")
    voting.sign(1, consents=CONSENTS | {"naming": naming})
    read = paragraph(voting, voting.signatories[voting.member_ids[0]])
    assert "two Members" in read
    assert voting.names[1] not in read


def test_the_receipt_that_a_member_keeps_tells_nothing_of_the_others_works(voting):
    voting.open()
    signed = voting.sign(0)
    assert voting.member_ids[1] not in str(signed.document)
    assert "Work 1" not in str(signed.document)
    assert verify_receipt(signed.document)


@pytest.mark.parametrize(
    ("total", "named", "english", "japanese"),
    [
        (1, 1, "is one Member: A, Inc. It is active in broadcasting.",
         "甲社の1者です。その事業分野は、放送です。"),
        (36, 30, "are 36 Members, including A, Inc. The Members named below are active in broadcasting.",
         "甲社を含む36者です。末尾に名称を掲げる賛同会員の事業分野は、放送です。"),
    ],
)  # fmt: skip
def test_the_current_wording_uses_the_defined_terms(total, named, english, japanese):
    value = {
        "wording": 2, "total": total, "named": named, "categories": [{"en": "broadcast", "ja": "放送"}],
        "flagships": [{"names": {"en": "A, Inc.", "ja": "甲社"}, "works": []}],
    }  # fmt: skip
    assert render_coalition_paragraph(value, "en") == f"There {english}"
    assert render_coalition_paragraph(value, "ja") == f"賛同会員は、{japanese}"


def test_staff_reads_what_the_addressee_would(voting):
    voting.open()
    voting.sign(0, consents=CONSENTS | {"naming": "unnamed"})
    voting.sign(1, consents=CONSENTS | {"naming": "addressee", "listing": "withheld"})
    read = paragraph(voting, voting.staff)
    assert read.startswith(f"There are two Members, including {voting.names[1]} ")
    assert voting.names[0] not in read


def test_whose_reservation_holds_its_approval_back_is_not_behind_the_letter(voting):
    voting.open({"condition": {"kind": "share", "at_least": "2/3"}, "reservations": "hold"})
    voting.sign(0)
    voting.sign(1, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    read = paragraph(voting, voting.staff)
    assert "one Member:" in read
    assert voting.names[1] not in read
