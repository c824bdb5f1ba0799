"""The form of a composed letter: salutation, summary, annex references, spelling and closing."""

import re
from dataclasses import replace
from datetime import date

import pytest

from portal.core.letter.annexes import assign_annex_letters
from portal.document.blocks import build_sections, list_entries
from portal.document.document import BlockKind
from portal.drafting.composition.brief import Demand, PaperSize, Tone
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.drafting.composition.composer import compose_draft
from portal.drafting.composition.formulas import convert_to_us_english, summarize_demands
from portal.drafting.wizard.steps import DEFAULT_DEMANDS
from portal.rehearsal.example_letters import load_example_brief

DAY = date(2026, 11, 20)
NAMES = {"en": "Fictional Content Association", "ja": "架空コンテンツ協会"}
BRIEF = load_example_brief("jp")


def compose(annexes=None, clauses=None, **changes):
    return compose_draft(replace(BRIEF, **changes), NAMES, clauses, on=DAY, annexes=annexes)


def address_to(person):
    return {"addressee": replace(BRIEF.addressee, person={"en": person, "ja": person})}


def get_text(composition, language="en"):
    return "\n".join(block.text for block in composition.document.iter_blocks(language))


@pytest.mark.parametrize(
    ("language", "claim"),
    [
        ("en", r"Some of the Service’s outputs|outputs indicate|as here|because the outputs|in its output|you chose"),
        ("en", r"The Service uses|Service’s outputs reproduce|Service delivers its|: you deliver|because they were"),
        ("ja", r"生成物には|本サービスの生成物は|本件のように|(再現|生成|提供)して(います|おり|いると|いるコ)|ものであるため"),
    ],
)  # fmt: skip
def test_default_clauses_assert_no_fact_that_the_questionnaire_lacks(language, claim):
    defaults = [clause for clause in load_builtin_clauses() if not clause.optional]
    assert [clause.id for clause in defaults if re.search(claim, clause.text[language])] == []


@pytest.mark.parametrize(
    ("changes", "language", "salutation", "closing"),
    [
        ({}, "en", "Dear Sir or Madam,", "Yours faithfully,"),
        ({"about": None}, "en", "Dear Sir or Madam,", "Yours faithfully,"),
        ({"jurisdictions": ("us",)}, "en", "Dear Sir or Madam:", "Sincerely,"),
        ({"paper": PaperSize.letter}, "en", "Dear Sir or Madam:", "Sincerely,"),
        (address_to("Dana Reyes, Chief Executive"), "en", "Dear Dana Reyes,", "Yours sincerely,"),
        (address_to("Dr Ode-Li (CEO)") | {"paper": PaperSize.letter}, "en", "Dear Dr Ode-Li:", "Sincerely,"),
        (address_to("森 葵"), "en", "Dear Sir or Madam,", "Yours faithfully,"),
        ({}, "ja", "拝啓", "敬具"),
        ({"tone": Tone.warning}, "ja", "前略", "草々"),
    ],
)
def test_salutation_and_closing_match(changes, language, salutation, closing):
    document = compose(**changes).document
    first, *_, last = document.iter_blocks(language)
    assert first.kind is BlockKind.salutation
    assert first.text.startswith(salutation)
    assert (last.kind, last.text) == (BlockKind.closing, closing)
    assert build_sections(list_entries(document.sections[language])) == document.sections[language]


@pytest.mark.parametrize(
    ("clause_ids", "english", "japanese"),
    [
        ([None], "take the steps set out below", "所要の措置"),
        (["delete-copies"], "delete your copies", "複製物の削除"),
        (["delete-copies", "preserve-evidence"], "delete your copies and preserve the evidence", "複製物の削除及び証拠の保全"),
        ([None, "delete-copies"], "delete your copies and take the other steps set out below", "複製物の削除その他の措置"),
    ],
)  # fmt: skip
def test_the_summary_names_only_demands_that_are_made(clause_ids, english, japanese):
    brief = replace(BRIEF, demands=tuple(Demand(clause_id, None, None) for clause_id in clause_ids))
    assert summarize_demands(brief, "en") == f"We ask you to {english}."
    assert summarize_demands(brief, "ja") == f"つきましては、下記のとおり、{japanese}を要望いたします。"


@pytest.mark.parametrize(
    ("has_exhibits", "has_schedule", "cited"),
    [
        (True, True, {"Annex A (Schedule of Works)", "Annex B (Exhibits)"}),
        (True, False, {"Annex A (Exhibits)"}),
        (False, True, {"Annex A (Schedule of Works)"}),
        (False, False, set()),
    ],
)
def test_only_attached_annexes_are_cited(has_exhibits, has_schedule, cited):
    changes = {} if has_exhibits else {"exhibits": (), "facts": BRIEF.facts[-1:]}
    composition = compose(assign_annex_letters(has_exhibits, has_schedule), **changes)
    assert set(re.findall(r"Annex \w \([^)]+\)", get_text(composition))) == cited
    assert get_text(composition, "ja").count("別紙") == len(cited)
    assert ("exhibit" in get_text(composition).lower()) == has_exhibits


@pytest.mark.parametrize("tone", list(Tone))
def test_culture_clause_is_in_every_tone_and_remedies_only_in_warning(tone):
    clause_ids = set(compose(tone=tone).origins.values())
    assert "any-finding-culture" in clause_ids
    assert ("jp-remedies" in clause_ids) == (tone is Tone.warning)


@pytest.mark.parametrize("tone", list(Tone))
@pytest.mark.parametrize(
    ("language", "narrow", "above", "phrases"),
    [
        ("en", "Work", "above", ("whether or not it has been identified", "good faith", "in this letter", "all works", "output that is derived")),
        ("ja", "本件作品", "上記", ("特定されているか否かを問わず", "誠実", "本書で求める", "全ての作品", "生成し、送信")),
    ],
)  # fmt: skip
def test_default_demands_protect_works_that_are_not_identified(tone, language, narrow, above, phrases):
    demands = tuple(Demand(id_, None, None) for id_ in (*DEFAULT_DEMANDS, "disclose-sources"))
    letter = compose(assign_annex_letters(False, False), tone=tone, demands=demands, exhibits=(), facts=())
    stop, answer, filtering, confirm, disclose = (block.text for block in letter.document.demands(language))
    assert [narrow in demand for demand in (stop, answer, filtering, disclose)] == [False, False, True, True]
    text = get_text(letter, language)
    for phrase, passage in zip(phrases, (stop, answer, confirm, text, text), strict=True):
        assert phrase in passage
    assert above not in text


def test_custom_version_of_a_clause_replaces_the_milder_default_in_a_request():
    library = [
        replace(clause, tones=frozenset(Tone), model_drafted=False, released_on=DAY)
        if clause.id == "any-summary"
        else clause
        for clause in load_builtin_clauses()
    ]
    assert [id_ for id_ in compose(clauses=library).origins.values() if "summary" in id_] == ["any-summary"]


def test_the_opt_out_notice_is_cited_only_if_the_brief_dates_it():
    assert "Your notice of 2 October 2026" in get_text(compose())
    undated = get_text(compose(opt_out_notice=None))
    assert "our notice" not in undated
    assert "opt-out scheme" in undated


def test_us_letter_paper_selects_us_spelling_for_built_in_wording_only():
    us_text = get_text(compose(paper=PaperSize.letter))
    assert "On September 30, 2026, you" in us_text
    assert "no license and" in us_text
    assert "colours" in us_text  # Text that the user entered in the brief is not respelled.
    custom_clauses = [
        replace(clause, text={"en": "No licence.", "ja": "許諾しません。"})
        if clause.id == "any-rights-request"
        else clause
        for clause in load_builtin_clauses()
    ]
    assert "No licence." in get_text(compose(clauses=custom_clauses, paper=PaperSize.letter))


def test_us_english_conversion_reformats_dates_and_skips_quotations():
    british = "On 1 May 2026 the “Licence defence” was a defence, as on 2 May 2026, and 3 May 2026."
    american = "On May 1, 2026, the “Licence defence” was a defense, as on May 2, 2026, and May 3, 2026."
    assert convert_to_us_english(british) == american


def test_common_clauses_convert_fully_to_us_english_and_use_curly_quotes():
    british = re.compile(r"\w+(?:[^mcrw]is(?:e|ed|ing|ation|able)|[^yhf ]our)\b|licence|defence|['\"]")
    texts = [clause.text["en"] for clause in load_builtin_clauses() if clause.jurisdiction in {"any", "jp"}]
    assert british.findall(convert_to_us_english(" ".join(texts))) == []
