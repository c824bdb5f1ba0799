"""A new letter states an order of signatories only if the names can be put in it."""

import pytest

from portal.letters.issuance.snapshot import _describe_order
from portal.letters.pdf.letter import render_letter_pdf
from portal.members.names import OrderRule
from portal.signoffs.dto import RollLine
from portal.signoffs.rounds.frame import describe_signatory_order
from tests.support.pdf.examples import make_projection, make_schedule_csv
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace


def describe(rule, name, reading="", layout=7, english=""):
    roll = [
        RollLine(
            member_id="id",
            kind="company",
            names=names,
            language="ja",
            reading=kana,
            category="",
            country="JP",
            weight=1,
            submission_id=None,
            submission_digest=None,
            works=0,
        )
        for names, kana in (({"en": "Éditions 21"}, ""), ({"ja": name, "en": english}, reading))
    ]
    return _describe_order({"order": rule, "layout": layout}, roll, ("en", "ja"))


@pytest.mark.parametrize("rule", list(OrderRule))
def test_order_is_stated_only_if_the_rule_can_place_every_name(rule):
    assert "no particular order" in describe(rule, "朝凪書房")["sentence"]["en"]
    assert "unsorted" not in describe(rule, "Asanagi")
    assert ("unsorted" in describe(rule, "朝凪書房", "アサナギ")) is (rule == "alphabetical")
    assert "unsorted" not in describe(rule, "朝凪書房", layout=6)


@pytest.mark.integration
def test_pdf_claims_no_order_for_unsorted_names():
    record = make_projection(exhibits=0) | {"order": describe("alphabetical", "朝凪書房")}
    text = strip_whitespace(extract_pdf_text(render_letter_pdf(record, make_schedule_csv([]))))
    assert "順不同" in text
    assert "アルファベット順" not in text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("rule", "layout", "is_per_language"),
    [("gojuon", 15, True), ("gojuon", 14, False), ("alphabetical", 15, False)],
)
def test_signers_are_told_that_only_japanese_is_in_kana_order(rule, layout, is_per_language):
    sentence = describe_signatory_order({"order": rule, "layout": layout}).render("en")
    assert sentence.startswith("Members are listed")
    assert ("Outside Japanese text" in sentence) is is_per_language


@pytest.mark.variation
@pytest.mark.parametrize("rule", list(OrderRule))
def test_english_name_does_not_establish_kana_order(rule):
    assert ("unsorted" in describe(rule, "月光文庫", english="Gekko")) is (rule != "alphabetical")
    assert "unsorted" not in describe(rule, "えんぴつ出版", english="Enpitsu")
    assert "unsorted" not in describe(rule, "株式会社GEKKO", english="Gekko")
