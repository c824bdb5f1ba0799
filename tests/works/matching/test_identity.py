"""The rule for when two rows are the same work, and its use in claims, duplicates and updates."""

from dataclasses import replace

import pytest

from portal.works.claim_rules import ClaimAnswer, ClaimRuling, ClaimState, resolve_claim
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.matching.diff import match_imported_works
from portal.works.matching.fuzzy import score_similarity
from portal.works.matching.identity import Evidence, get_evidence, judge_identity
from portal.works.matching.keys import ListedWork, find_repeated_rows, find_shared_works
from portal.works.published_lists.matching import ListRow, compare

UPC = parse_identifier("gtin", "099999000016")
ISBN = parse_identifier("isbn", "9784088725093")


def track(title, number=None):
    own = [parse_identifier("isrc", f"GBXXX24{number:05}")] if number else []
    return WorkRow(title, identifiers=(*own, UPC))


def find_shared(*lists):
    return find_shared_works(
        ListedWork(str(member), number, row)
        for member, rows in enumerate(lists)
        for number, row in enumerate(rows, 1)
    )


@pytest.mark.parametrize(
    ("one", "other", "verdict"),
    [
        (track("Low Tide", 1), track("The Low Tide (Remastered)"), "same"),
        (track("Low Tide"), track("引き潮"), "same"),
        (track("Déjà Vu"), track("Deja Vu"), "same"),
        (track("Kite (Live)"), track("Kite (Karaoke)"), "question"),
        (track("Low Tide"), track(""), "same"),
        (track("Tide"), track("Tide: A History"), "same"),
        (track("Tide: Dawn"), track("Tide: Dusk"), "question"),
        (track("Tide"), track("Tide and Chaos"), "question"),
        (track("Tide"), track("The Science of Tide"), "question"),
        (track("It"), track("Italian Cooking"), "question"),
        (track("潮の町の物語"), track("続潮の町の物語"), "question"),
        (track("Tide, Vol. 2"), track("Tide II"), "same"),
        (track("潮（二）"), track("潮 第2巻"), "same"),
        (track("Low Tide"), track("High Tide"), "question"),
        (track("Low Tide 1"), track("Low Tide 12"), "question"),
        (track("潮の町の物語（一）"), track("潮の町の物語（二）"), "question"),
        (track("潮の町の物語 上巻"), track("潮の町の物語 下巻"), "question"),
        (track("Low Tide", 1), track("Low Tide (Karaoke)", 2), "question"),
        (track("Low Tide", 1), track("Paper Kite", 2), "different"),
    ],
)
def test_shared_number_is_judged_by_titles_and_more_specific_identifiers(one, other, verdict):
    first, second = get_evidence(one), get_evidence(other)
    assert judge_identity(first, second, UPC.key) == judge_identity(second, first, UPC.key) == verdict


@pytest.mark.parametrize(
    ("title", "verdict"), [("Kite (Penny Classics)", "same"), ("Kite (Saga, #2)", "question")]
)
def test_book_series_is_ignored_unless_its_volume_differs(title, verdict):
    one, other = Evidence(["Kite (Saga, #1)"], ()), Evidence([title], ())
    assert judge_identity(one, other, "isbn:9784088725093") == verdict


def test_filler_neither_joins_nor_separates_works():
    salt = WorkRow("Salt", identifiers=(parse_identifier("isbn", "0000000000"),))
    assert not find_shared([salt], [replace(salt, title="Copper")])
    assert find_shared([salt], [WorkRow("Salt", identifiers=(parse_identifier("isbn", "9784088725093"),))])


def test_two_uploads_of_a_video_do_not_separate_works():
    uploads = [parse_identifier("youtube", text) for text in ("aB-cdefghiA", "zY-cdefghiA")]
    assert find_shared(*([WorkRow("Salt", identifiers=(upload,))] for upload in uploads))


def test_tracks_of_a_compilation_are_not_claimed_or_duplicates():
    titles = ("Low Tide", "Paper Kite", "Red Dust", "Slow Train")
    for tracks in ([track(title, n) for n, title in enumerate(titles, 1)], list(map(track, titles))):
        assert not find_shared(tracks[:2], tracks[2:])
        assert not find_repeated_rows(tracks)
        assert len({work.key for row in tracks for work in find_shared(tracks, [row])}) == 4


@pytest.mark.parametrize("titles", [("Tide 1", "Tide 2"), ("Tide", "Tide")])
def test_series_is_a_question_and_never_joins_its_volumes(titles):
    isbns = tuple(parse_identifier("isbn", text) for text in ("9784088725093", "9784101092058"))
    volumes = [WorkRow(title, identifiers=(isbn,)) for title, isbn in zip(titles, isbns, strict=True)]
    shared = find_shared([WorkRow("Tide", identifiers=isbns)], volumes, volumes)
    assert [(len(work.rows), work.is_doubtful) for work in shared] == [(3, True), (2, False)]


def test_duplicate_row_stays_in_its_claim():
    (work,) = find_shared([track("Tide"), WorkRow("tide")], [track("Tide")])
    assert (len(work.rows), work.is_doubtful) == (3, False)


def test_doubtful_match_never_joins_two_works_of_one_member():
    takes = [track("Low Tide", 1), track("Low Tide", 2)]
    assert [(len(work.rows), work.is_doubtful) for work in find_shared(takes, takes)] == [(2, False)] * 2
    assert [work.is_doubtful for work in find_shared(takes[:1], takes[1:])] == [True]
    assert find_repeated_rows(takes) == ((0, 1),)


@pytest.mark.parametrize(
    ("old", "new", "targets"),
    [
        ([track("Low Tide", 1)], [track("Paper Kite", 2)], (None,)),
        ([track("Low Tide")], [track("Paper Kite")], (None,)),
        ([track("Low Tdie")], [track("Low Tide")], (1,)),
        ([track("Kite"), track("Tide")], [track("Kite"), track("Tide (Live)")], (1, None)),
    ],
)
def test_update_overwrites_only_the_same_work(old, new, targets):
    assert (
        match_imported_works(WorkColumns.from_rows(old), (1, 2), WorkColumns.from_rows(new)).targets
        == targets
    )


def test_separating_one_claimant_leaves_the_others_to_answer():
    ruling = ClaimRuling(frozenset(), among=frozenset("abc"), separate=frozenset("c"))
    assert resolve_claim(dict.fromkeys("abc"), ruling).state is ClaimState.waits
    result = resolve_claim(dict.fromkeys("abc", ClaimAnswer(ours=True)), ruling)
    assert (result.owners, result.separate) == ({"a", "b"}, {"c"})
    assert not resolve_claim(dict.fromkeys("abcd"), ruling).separate


@pytest.mark.parametrize(
    ("title", "creator", "kinds"),
    [
        *(
            ("Tide", name, ["identifier"])
            for name in (
                "Marsh, A.",
                "Marsh",
                "Various",
                "Ann Marsh, Bo O'Reed",
                "沼田杏",
                "Bo Reed; Ann Marsh",
            )
        ),
        *(("Tide", name, ["possible"]) for name in ("Bo Reed", "Ann Moor", "Bo Marsh")),
        ("Tide and Chaos", "Bo Reed", ["possible"]),
    ],
)
def test_different_creator_casts_doubt_on_a_number(title, creator, kinds):
    work = WorkRow(title, creators=(creator,), identifiers=(ISBN,))
    matches = compare([work], [ListRow(2, ["Tide"], ["Ann Marsh"], [ISBN])])
    assert [match.kind for match in matches.values()] == kinds


@pytest.mark.parametrize("other", ["The Tide (Cedar edition)", "Copper"])
def test_other_title_under_an_isbn_leaves_the_exact_match(other):
    works = [WorkRow(title, identifiers=(ISBN,)) for title in ("The Tide", other)]
    matches = compare(works, [ListRow(2, ["The Tide (Saga, #1)"], [], [ISBN])])
    assert [index for index, match in matches.items() if match.kind == "identifier"] == [0]


def test_one_title_by_different_creators_is_no_claim_or_duplicate():
    poems = [WorkRow("Poems", creators=(name,)) for name in ("Ann Marsh", "Bo Reed")]
    assert not find_shared(poems[:1], poems[1:])
    assert not score_similarity(*poems)
    assert len({work.key for work in find_shared(poems, poems)}) == 2
    assert [(len(work.rows), work.is_doubtful) for work in find_shared(poems, [WorkRow("Poems")])] == [
        (2, True)
    ]
    assert find_shared(*([replace(row, kind=WorkKind.film)] for row in poems))


def test_two_tracks_with_one_barcode_are_not_duplicates():
    assert not score_similarity(track("Song A"), track("Song B"))


@pytest.mark.parametrize(
    "rows",
    [
        [track(title) for title in ("Tide", "Tide (1)", "Tide (2)")],
        [WorkRow("Poems", creators=names) for names in ((), ("Ann Marsh",), ("Bo Reed",))],
    ],
)
def test_claim_that_links_different_rows_through_a_third_is_doubtful(rows):
    assert [work.is_doubtful for work in find_shared(*([row] for row in rows))] == [True]


FILM = WorkRow("Low Tide", kind=WorkKind.film, published="2013", creators=("Ida Voss",))


@pytest.mark.parametrize(
    ("changes", "is_claimed"),
    [
        ({"kind": WorkKind.other}, True),
        ({"kind": WorkKind.other, "creators": ()}, True),
        ({"published": "2014-01-09", "creators": ("Bo Bell", "VOSS, Ida")}, True),
        ({"kind": WorkKind.other, "published": ""}, True),
        ({"published": "1976"}, False),
        ({"kind": WorkKind.tv}, False),
        ({"kind": WorkKind.other, "creators": ("Bo Bell",)}, False),
        ({"published": "2014", "creators": ()}, False),
    ],
)
def test_missing_type_or_nearby_year_raises_a_question(changes, is_claimed):
    lists = [FILM], [replace(FILM, **changes)]
    for order in (lists, lists[::-1]):
        assert [work.is_doubtful for work in find_shared(*order)] == [True] * is_claimed


def test_works_of_consecutive_years_keep_their_exact_matches():
    films = [FILM, replace(FILM, published="2014")]
    assert [(work.key, len(work.rows), work.is_doubtful) for work in find_shared(films, films)] == [
        ("title:film:2013:lowtide", 2, False),
        ("title:film:2014:lowtide", 2, False),
    ]
