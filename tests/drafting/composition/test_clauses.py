"""Built-in clauses: each file is complete and states its legal source and who checked it."""

import dataclasses
import re
from datetime import date, timedelta

import pytest

from portal.document.markup import check_marks
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import (
    JURISDICTIONS,
    SLOT,
    Clause,
    ClausePurpose,
    check_clause_usable,
    load_builtin_clauses,
    parse_clause,
    select_clauses,
)

DAY = date(2026, 12, 18)
FRAMES = {
    "jp": ["opt-out"],
    "eu": ["opt-out"],
    "uk": ["opt-out", "research-exception"],
    "us": ["opt-out", "fair-use"],
}
VALID_SOURCE = 'id = "x"\npurpose = "talks"\n[text]\nen = "We may talk."\nja = "協議いたします。"\n'


@pytest.mark.parametrize("clause", load_builtin_clauses(), ids=lambda clause: clause.id)
def test_builtin_clause_has_both_languages_and_legal_source(clause: Clause):
    assert clause.jurisdiction in JURISDICTIONS
    assert set(clause.text) == {"en", "ja"}
    assert set(SLOT.findall(clause.text["en"])) == set(SLOT.findall(clause.text["ja"]))
    assert not [text for text in clause.text.values() if check_marks(text)]
    assert clause.released_on is None
    if clause.jurisdiction != "any":
        assert clause.citation
        assert clause.source
        assert clause.source_url.startswith("https://")
        assert clause.contested_by
    for name in ("verified_by", "contested_by"):
        assert not getattr(clause, name) or re.search(r"[ぁ-ん]", clause.note(name, "ja")), name


def test_only_unverified_builtin_clause_is_unusable():
    assert [clause.id for clause in load_builtin_clauses() if check_clause_usable(clause, DAY)] == [
        "jp-article-47-5"
    ]


@pytest.mark.parametrize("jurisdiction", list(FRAMES))
@pytest.mark.parametrize("tone", list(Tone))
def test_every_jurisdiction_has_law_clauses_and_rebuttals(jurisdiction, tone):
    law = select_clauses(load_builtin_clauses(), ClausePurpose.law, jurisdiction, tone)
    assert len(law) >= (1 if tone is Tone.request else 3)
    assert all(check_clause_usable(clause, DAY) is None for clause in law)
    rebuttals = {
        clause.id
        for clause in select_clauses(load_builtin_clauses(), ClausePurpose.frame, jurisdiction, tone)
    }
    assert rebuttals >= {f"{jurisdiction}-frame-{frame}" for frame in FRAMES[jurisdiction]}
    assert "any-frame-publicly-available" in rebuttals


def test_optional_clause_is_selected_only_when_named():
    def law(*named):
        return {
            clause.id
            for clause in select_clauses(load_builtin_clauses(), ClausePurpose.law, "uk", Tone.notice, named)
        }

    assert law("uk-trained-there") - law() == {"uk-trained-there"}


def test_clause_is_usable_only_within_validity_period():
    clause = dataclasses.replace(
        parse_clause(VALID_SOURCE, "any"), verified_on=DAY, valid_from=DAY, valid_until=DAY
    )
    assert check_clause_usable(clause, DAY) is None
    assert "18 Dec 2026" in str(check_clause_usable(clause, DAY - timedelta(1)))
    assert "18 Dec 2026" in str(check_clause_usable(clause, DAY + timedelta(1)))


def test_unverified_clause_is_unusable_until_counsel_releases_it():
    clause = parse_clause(VALID_SOURCE, "any")
    assert "Counsel must review" in str(check_clause_usable(clause, DAY))
    assert (
        check_clause_usable(dataclasses.replace(clause, released_on=DAY, released_by="Somebody"), DAY) is None
    )


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("We may", "{members} may", "members"),
        ("We may", "{We may", "places: {"),
        ("[text]", 'contested = "x"\n[text]', "contested"),
        ("[text]", 'keep = { en = ["generally"] }\n[text]', "generally"),
        ("[text]", '[ja]\ncited = "x"\n[text]', "cited"),
    ],
)
def test_invalid_clause_file_error_names_the_problem(old, new, message):
    with pytest.raises(ValueError, match=message):
        parse_clause(VALID_SOURCE.replace(old, new, 1), "any")


def test_japanese_lines_join_without_a_space_and_latin_words_keep_theirs():
    clause = parse_clause(
        'id = "x"\npurpose = "talks"\n[text]\nja = """会員は、\nFable Video 2 の\nA\nB\n"""\n', "any"
    )
    assert clause.text["ja"] == "会員は、Fable Video 2のA B"


def test_clause_digest_covers_text_citation_and_validity_only():
    clause = parse_clause(VALID_SOURCE, "any")
    same = dataclasses.replace(clause, order=1, contested_by="Somebody.", released_on=DAY)
    assert same.digest == clause.digest
    assert dataclasses.replace(clause, citation="Article 1").digest != clause.digest
    assert dataclasses.replace(clause, valid_until=DAY).digest != clause.digest
    assert parse_clause(VALID_SOURCE.replace("may", "must"), "any").digest != clause.digest
