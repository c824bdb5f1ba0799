"""Which paragraphs of a template letter the press statement and the regulator's letter quote."""

import re
from dataclasses import replace
from datetime import date

import pytest

from portal.correspondence.escalation.complaint import quote_complaint
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.composer import compose_draft
from portal.drafting.imports.reader import import_text
from portal.rehearsal.example_letters import load_example_brief


def compose(**changes):
    brief = replace(load_example_brief("jp"), **changes)
    return compose_draft(brief, {"en": "Guild", "ja": "協会"}, on=date(2026, 11, 20)).document.as_json()


def quote(letter, language="en", **options):
    return "".join(text.render(language) for text in quote_complaint(letter, **options))


@pytest.mark.parametrize("tone", list(Tone))
@pytest.mark.parametrize(
    ("language", "quoted", "omitted"),
    [
        (
            "en",
            "witch.*information available.*infringe.*opt-out",
            "We write|trade association|[Pp]lease|Annex",
        ),
        ("ja", "魔女.*把握している情報.*侵害.*オプトアウト", "お送りします|事業者団体|ください|別紙"),
    ],
)
def test_facts_law_and_rebuttal_are_quoted_without_preamble_or_asides(tone, language, quoted, omitted):
    text = quote(compose(tone=tone), language)
    assert re.search(quoted, text)
    assert not re.search(omitted, text)


def test_complaint_omits_further_jurisdictions():
    letter = compose(jurisdictions=("jp", "uk"))
    assert "1988" not in quote(letter)


def test_shorter_translation_neither_cuts_nor_borrows_from_the_other_language():
    letter = compose()
    english = quote(letter)
    del next(section for section in letter["sections"]["ja"] if section["id"] == "facts")["blocks"][0]
    assert quote(letter) == english
    assert "opt-out" not in quote(letter, "ja")


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("Fees rose.|Please reply by February 5, 2027.", "“Fees rose.”"),
        ("Fees rose. Please respond in writing by 5 May.", "“Fees rose.”"),
        ("You did not reply by 5 May.", "“You did not reply by 5 May.”"),
        ("料金が倍になりました。2月5日までにご回答ください。", "“料金が倍になりました。”"),
    ],
)
def test_request_for_a_reply_is_not_quoted(source, expected):
    letter = import_text(source.replace("|", "\n\n"), markdown=True).to_document("Fees")
    assert quote(letter.as_json()) == expected


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (
            "料金が倍になりました。つきましては、次のとおり求めます。|1. 撤回すること",
            "“料金が倍になりました。”",
        ),
        (
            "料金が倍になりました。|下記の措置（撤回を含む。）を求めます。|記|1. 撤回すること",
            "“料金が倍になりました。”",
        ),
        ("次の世代が困ります。|1. 撤回すること", "“次の世代が困ります。”"),
        ("Fees doubled. We ask Oat Inc. Europe to:|1. Cut them.", "“Fees doubled.”"),
        ("We object.|Fees rose.|Our reasons are as follows.|We pay.", "“We object.”“Fees rose.”"),
        ("Our view is this:|Fees are below cost.", "“Our view is this:”“Fees are below cost.”"),
    ],
)
def test_quotation_does_not_announce_text_that_is_left_out(source, expected):
    letter = import_text(source.replace("|", "\n\n"), markdown=True).to_document("Fees")
    assert quote(letter.as_json()) == expected


@pytest.mark.variation
@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("Fees rose.|We ask that you:|1. Cut them.\n2. Repay us.|We reserve all rights.", "“Fees rose.”"),
        ("Fees rose.|## Requests|1. Cut them.|## Next|We would welcome an early reply.", "“Fees rose.”"),
        (
            "料金が倍になりました。|記|1. 撤回すること|早期のご回答をお待ちしております。",
            "“料金が倍になりました。”",
        ),
    ],
)
def test_paragraphs_after_the_demands_are_not_quoted(source, expected):
    letter = import_text(source.replace("|", "\n\n"), markdown=True).to_document("Fees")
    assert quote(letter.as_json()) == expected


@pytest.mark.parametrize(
    "head",
    [
        "By email: legal@lumen.example|Dear Ms Whitlock|**Use of our books**",
        "Dear Ms Whitlock|Re: Use of our books",
        "Without prejudice|Your ref: 12/345|Dear Ms Whitlock,",
    ],
)
def test_head_that_stays_in_the_text_is_not_quoted(head):
    source = f"Ms Dana Whitlock|Lumen AI, Inc.|{head}|Fees rose.|Sales fell.|We object.|That is all."
    letter = import_text(source.replace("|", "\n\n"), markdown=True).to_document("Fees")
    assert quote(letter.as_json()) == "“Fees rose.”“Sales fell.”“We object.”"
