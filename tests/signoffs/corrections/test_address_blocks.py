"""Nobody can readdress a signed letter unnoticed by changing only an address block."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import ValidationError
from portal.core.letter import layouts
from portal.drafting import service as drafting
from portal.drafting.readdressing import get_letter_addressee
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.signoffs import tally
from portal.signoffs.corrections.recipient_names import compare_recipients, has_moved
from portal.signoffs.disclosure.passages import list_letter_texts
from portal.signoffs.rounds import frame
from tests.support.campaigns import ADDRESSEE, BLOCKS, FIELDS, change_recipient, with_block
from tests.support.installations import open_test_installation
from tests.support.scenario import AT, CONSENTS
from tests.support.scenarios.corrections import WINDOW, confirm, propose_recipient


def edit_line(language, old, new):
    return with_block(language, lines="|".join(BLOCKS[language]["lines"]).replace(old, new).split("|"))


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        (edit_line("en", "7 Lock", "17 Lock"), "same"),
        (edit_line("en", "Ms Jane Holloway", "Dr Jane Hollway"), "typo"),
        (edit_line("en", "Jane Holloway", "Kim Roe"), "other"),
        (edit_line("en", "7 Lock", "Vantix|7 Lock"), "other"),
        (edit_line("ja", "河川局", "道路局"), "other"),
        (edit_line("ja", "港湾局", "〒100-0001 東京都架空区中町1-2-3|港湾局"), "same"),
        (edit_line("ja", "港湾局", "東京都架空区中町1-2-3|Vantix|港湾局"), "other"),
        (edit_line("ja", "||河川局　御中", ""), "other"),
        (with_block("ja", cc=["渡船協議会", "議会"]), "other"),
        (with_block("ja", cc=["新聞社"]), "other"),
    ],
)
def test_change_to_one_block_is_detected_and_classified(changed, expected):
    assert frame.list_changed_parts({"addressee": ADDRESSEE}, {"addressee": changed}) == ["addressee"]
    assert compare_recipients(ADDRESSEE, changed).name == expected


def test_first_block_is_compared_with_the_composed_one():
    assert compare_recipients(FIELDS, {**FIELDS, "blocks": {"en": BLOCKS["en"]}}).name == "same"
    assert (
        compare_recipients(FIELDS, {**FIELDS, "blocks": {"en": {"lines": ["Vantix"], "cc": []}}}).name
        == "other"
    )


def test_other_title_and_address_in_a_block_is_a_move():
    before = edit_line("en", "7 Lock", "Director|7 Lock")
    assert has_moved(before, edit_line("en", "7 Lock Street", "Mayor|912 Hill Road"))


def test_blocks_are_searched_for_secrets():
    texts = str(list_letter_texts({"addressee": with_block("ja", lines=["秘密出版 気付"], cc=["内密書房"])}))
    assert "秘密出版" in texts
    assert "内密書房" in texts


def test_corrected_block_asks_recipient_only_signers_again(scenario):
    change_recipient(scenario.staff, scenario.campaign_id, **ADDRESSEE)
    assert scenario.open().frame["addressee"]["blocks"]["en"] == BLOCKS["en"]
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee"})
    confirm(scenario, propose_recipient(scenario, **edit_line("en", "7 Lock", "17 Lock")), scenario.staff)
    assert [*db.fetch(tally.current_signoffs, scenario.round.id, AT + WINDOW)] == [scenario.member_ids[0]]
    before, after = scenario.now().amendments[0].recipient.quote()
    assert after == before.replace("7 Lock", "17 Lock") != before
    with pytest.raises(ValidationError):
        propose_recipient(scenario, **edit_line("en", "River Board", "Vantix"))


@pytest.mark.integration
@pytest.mark.parametrize("layout", [15, 16])
def test_letter_supplement_and_follow_up_keep_the_address_that_signers_saw(
    scenario, tmp_path, monkeypatch, layout
):
    change_recipient(scenario.staff, scenario.campaign_id, **(ADDRESSEE if layout == 16 else FIELDS))
    with monkeypatch.context() as patch:
        patch.setattr(layouts, "CURRENT", layout)
        view = scenario.open("1/3")
    seen, letter = view.frame["addressee"], db.fetch(drafting.load_letter, view.letter_id)
    assert ("blocks" in seen) is (layout == 16)
    change_recipient(scenario.staff, view.campaign_id, **edit_line("en", "River Board", "Vantix"))
    assert db.fetch(frame.has_changed_addressee, view, letter) is (layout == 16)

    scenario.carry(0)
    scenario.countersign()
    issue = db.run(
        issuance.reserve_issue,
        scenario.staff,
        letter_id=view.letter_id,
        installation=open_test_installation(tmp_path),
        accept_empty_annex=True,
    )
    assert db.read(letters.get_full_record, scenario.staff, issue.id)["addressee"] == seen
    parent = drafting.SupplementedLetter(issue.reference, "2026-12-01", view.id, ())
    supplement = db.read(frame.build_frame, scenario.staff, replace(letter, supplements=parent), ())
    assert supplement["addressee"] == seen

    other = {"names": {"en": "Vantix"}, "blocks": {"en": {"lines": ["Vantix"], "cc": ["Orvane"]}}}
    change_recipient(scenario.staff, view.campaign_id, **other)
    own = db.fetch(get_letter_addressee, db.fetch(drafting.load_letter, view.letter_id))
    assert own == {**seen, "email": None}
