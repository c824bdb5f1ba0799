"""What each edition shows and, above all, what it hides."""

import csv
import io
import json
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.digest import canonical_json, digest_bytes, digest_of
from portal.letters.record.editions import project_record
from portal.letters.record.schedule import COLUMNS, ScheduleRow, read_schedule, write_schedule
from portal.letters.record.schema import (
    Consent,
    EditionKind,
    ScheduledWork,
    Signatory,
    build_full_record,
    build_schedule_csv,
    compute_commitment,
)
from tests.support.disclosure import list_disclosed
from tests.support.letters.record_examples import SALT, SIGNATORIES, WORKS, make_letter_content


def make_record(signatories=SIGNATORIES, works=WORKS, others=None, **changes):
    return build_full_record(
        make_letter_content(len(signatories), **changes), signatories, works, salt=SALT, others=others
    )


@pytest.mark.parametrize("edition", list(EditionKind))
def test_editions_omit_the_vote_summary(edition):
    """Answer times and the results of small categories are for the association only."""
    full = build_full_record(
        make_letter_content(len(SIGNATORIES)),
        SIGNATORIES,
        WORKS,
        salt=SALT,
        counted={"categories": [{"category": "secret"}]},
    )
    assert full["counted"]["categories"]
    projection, _ = project_record(full, edition, WORKS)
    assert "counted" not in projection
    assert "secret" not in json.dumps(projection)
    assert set(projection) == set(project_record(make_record(), edition, WORKS)[0])
    assert projection["commitment"] != compute_commitment(make_record())


def test_record_without_a_vote_summary_has_no_counted_key():
    assert "counted" not in make_record()


@pytest.mark.parametrize("edition", list(EditionKind))
def test_editions_mark_staff_recorded_approvals_without_the_channel(edition):
    """Only members named in the edition are marked."""
    by_phone = tuple(replace(member, recorded="telephone") for member in SIGNATORIES[:3])
    full = make_record((*by_phone, *SIGNATORIES[3:]))
    assert [member.get("recorded") for member in full["signatories"]["named"]] == [*["telephone"] * 3, None]
    projection, _ = project_record(full, edition, WORKS)
    marks = [member.get("recorded") for member in projection["signatories"]["named"]]
    assert marks == ([True, True, None] if edition is EditionKind.addressee else [True, None])
    assert "telephone" not in json.dumps(projection)


def titles(schedule):
    return [row.title for row in read_schedule(schedule, escaped=True)]


def test_addressee_edition_has_public_and_addressee_only_names_and_works():
    projection, schedule = project_record(make_record(), EditionKind.addressee, WORKS)
    named = projection["signatories"]["named"]
    assert [(member["position"], member["names"]["en"]) for member in named] == [
        (1, "Takahashi Eizo Inc."),
        (2, "Kissho Kobo"),
        (3, "Yoshida Publishing"),
    ]
    assert projection["signatories"]["total"] == 4
    assert titles(schedule) == ["青い彗星", '=LOVE, "the" film\nPart 2', "二人の庭", "限定本"]
    assert projection["schedule"] == {
        "digest": digest_bytes(schedule),
        "works": 4,
        "rows": 4,
        "by_kind": {"book": 1, "film": 1, "tv": 2},
    }


def test_public_edition_has_only_public_names_and_works():
    projection, schedule = project_record(make_record(), EditionKind.public, WORKS)
    assert [member["names"]["en"] for member in projection["signatories"]["named"]] == [
        "Takahashi Eizo Inc.",
        "Yoshida Publishing",
    ]
    assert [member["position"] for member in projection["signatories"]["named"]] == [1, 2]
    assert projection["signatories"]["total"] == 4
    assert titles(schedule) == ["青い彗星", '=LOVE, "the" film\nPart 2']
    assert (projection["kind"], projection["edition"]) == ("projection", "public")


def test_projection_has_exactly_the_expected_keys():
    full = make_record()
    for edition in EditionKind:
        projection, _ = project_record(full, edition, WORKS)
        assert set(projection) ^ ({"confidential"} if edition == "addressee" else set()) == {
            "format", "kind", "edition", "layout", "rehearsal", "reference", "date", "languages", "prevails", "association",
            "addressee", "delivery", "subject", "revision", "sections", "quorum", "order", "signatories", "schedule",
            "exhibits", "countersignatures", "mandate", "log", "seal", "verify_url", "commitment", "edition_salt",
            "utc_offsets",
        }  # fmt: skip
        assert set(projection["signatories"]["named"][0]) == {
            "position",
            "names",
            "language",
            "category",
            "consent",
            "signoff",
            "sort_keys",
        }
        assert json.loads(canonical_json(projection)) == projection


def test_both_editions_commit_to_the_full_record_and_neither_has_the_salt():
    full = make_record()
    commitments = set()
    for edition in EditionKind:
        projection, _ = project_record(full, edition, WORKS)
        commitments.add(projection["commitment"])
        assert SALT not in canonical_json(projection).decode()
    assert commitments == {
        digest_of({"salt": SALT, "record": {key: value for key, value in full.items() if key != "salt"}})
    }
    assert (
        compute_commitment(build_full_record(make_letter_content(4), SIGNATORIES, WORKS, salt="6b" * 32))
        not in commitments
    )
    assert compute_commitment(make_record(date="2026-11-22")) not in commitments


def test_full_record_has_all_signatories_and_works():
    full = make_record()
    assert [member["member"] for member in full["signatories"]["named"]] == ["m1", "m2", "m3", "m4"]
    assert full["schedule"]["works"] == 7
    assert full["schedule"]["digest"] == digest_bytes(build_schedule_csv(WORKS, SIGNATORIES, escaped=True))
    assert full["kind"] == "full"
    assert full["edition"] is None


def test_projecting_with_different_works_is_rejected():
    with pytest.raises(ValueError, match="not the works"):
        project_record(make_record(), EditionKind.public, WORKS[1:])


RULE = {"kind": "all", "of": [{"kind": "members", "members": ["m1", "m3", "m9"]}]}
SENTENCE = {
    "en": "Takahashi Eizo Inc., Étoile Musique and Nobody Films have approved.",
    "ja": "株式会社髙橋映像、Étoile Musique、無名映画が承認した。",
}


def test_quorum_rule_does_not_reveal_hidden_required_members():
    quorum = make_letter_content(4).quorum | {"rule": RULE, "sentence": SENTENCE}
    full = make_record(works=(), quorum=quorum, others={"m9": {"en": "Nobody Films", "ja": "無名映画"}})
    projection, _ = project_record(full | {"layout": 4}, EditionKind.addressee, ())
    data = canonical_json(projection).decode()
    for secret in ("Étoile", "Nobody", "無名", '"m1"', '"m3"', '"m9"'):
        assert secret not in data
    assert projection["quorum"]["rule"]["of"][0]["members"] == [
        "Takahashi Eizo Inc.",
        "a member not named here",
        "a member not named here",
    ]
    assert projection["quorum"]["sentence"] == {
        "en": "Takahashi Eizo Inc., a member not named here and a member not named here have approved.",
        "ja": "株式会社髙橋映像、ここに名を掲げない会員、ここに名を掲げない会員が承認した。",
    }


def test_hidden_name_inside_a_longer_visible_name_is_not_redacted():
    signatories = (
        replace(SIGNATORIES[0], names={"en": "Sun Film Works"}),
        replace(SIGNATORIES[2], names={"en": "Sun"}),
    )
    quorum = make_letter_content(2).quorum | {"sentence": {"en": "Sun Film Works and Sun.", "ja": "。"}}
    projection, _ = project_record(
        make_record(signatories, (), quorum=quorum) | {"layout": 4}, EditionKind.public, ()
    )
    assert projection["quorum"]["sentence"]["en"] == "Sun Film Works and a member not named here."


def test_a_hidden_member_is_found_by_its_legal_name():
    hidden = replace(SIGNATORIES[0], consent=Consent.unnamed, details={"legal_name": "주식회사 한빛"})
    full = make_record((hidden,), (), subject={"en": "On 주식회사 한빛", "ja": "件名"})
    assert list_disclosed(full, EditionKind.addressee) == (("subject", "주식회사 한빛"),)


def test_hidden_member_names_in_the_letter_text_are_detected():
    sections = {
        language: [
            {"id": "facts", "heading": "h", "blocks": [{"id": "p1", "kind": "paragraph", "text": text}]}
        ]
        for language, text in (("en", "As Étoile Musique and Takahashi Eizo Inc. saw"), ("ja", "吉祥工房"))
    }
    full = make_record(sections=sections)
    assert list_disclosed(full, EditionKind.public) == (
        ("sections", "Étoile Musique"),
        ("sections", "吉祥工房"),
    )
    assert list_disclosed(full, EditionKind.addressee) == (("sections", "Étoile Musique"),)
    assert list_disclosed(make_record(), EditionKind.public) == ()


@pytest.mark.parametrize(
    ("signatories", "works", "changes", "message"),
    [
        ((*SIGNATORIES, SIGNATORIES[0]), (), {}, "one voice"),
        (SIGNATORIES, (ScheduledWork(owners=("m9",), title="t", titles={}, kind="tv"),), {}, "no signatory"),
        (SIGNATORIES, (ScheduledWork(owners=(), title="t", titles={}, kind="tv"),), {}, "nobody"),
        (SIGNATORIES, (), {"subject": {"en": "x"}}, "missing in one"),
        (SIGNATORIES, (), {"prevails": "fr"}, "prevails"),
        (SIGNATORIES, (), {"quorum": make_letter_content(3).quorum}, "as many signatories"),
        ((replace(SIGNATORIES[0], names={}),), (), {}, "needs a name"),
    ],
)
@pytest.mark.asvs("2.2.3")
def test_inconsistent_record_input_is_rejected(signatories, works, changes, message):
    with pytest.raises(ValueError, match=message):
        make_record(signatories, works, **changes)


def test_invalid_record_salt_is_rejected():
    with pytest.raises(ValueError, match="salt"):
        build_full_record(make_letter_content(4), SIGNATORIES, WORKS, salt="x")


# --- hidden members leave no trace ----------------------------------------------------------------


@st.composite
def coalitions(draw):
    """Signatories and works whose names, titles and digests are all distinguishable in a byte search."""
    consents = draw(
        st.lists(
            st.sampled_from([Consent.public, Consent.addressee, Consent.unnamed]), min_size=1, max_size=8
        )
    )
    signatories = tuple(
        Signatory(
            member_id=f"id-{n}-",
            names={"ja": f"会社{n}号", "en": f"Company-{n}-Inc"},
            language="ja",
            category="tv",
            consent=consent,
            signoff=f"sha256:{n:064x}",
        )
        for n, consent in enumerate(consents)
    )
    listing = st.sampled_from([Consent.public, Consent.addressee, Consent.withheld])
    owners = st.lists(
        st.sampled_from(signatories), min_size=1, max_size=3, unique_by=lambda member: member.member_id
    )
    works = tuple(
        ScheduledWork(
            owners=tuple(member.member_id for member in draw(owners)),
            title=f"<題名{n}>",
            titles={"en": f"<Title {n}>"},
            kind="tv",
            year=2000 + n,
            identifiers=(f"<id {n}>",),
            consent=draw(listing),
        )
        for n in range(draw(st.integers(0, 10)))
    )
    required = draw(st.lists(st.sampled_from(signatories), unique_by=lambda member: member.member_id))
    return signatories, works, required


@pytest.mark.variation
@given(coalitions(), st.sampled_from(EditionKind))
def test_hidden_members_and_works_leave_no_trace_in_an_edition(coalition, edition):
    signatories, works, required = coalition
    quorum = make_letter_content(len(signatories)).quorum | {
        "rule": {"must": [member.member_id for member in required]},
        "sentence": {
            language: "、".join(member.names[language] for member in required) for language in ("en", "ja")
        },
    }
    projection, schedule = project_record(make_record(signatories, works, quorum=quorum), edition, works)
    data = (canonical_json(projection) + schedule).decode()
    allowed = {"addressee": {"public", "addressee"}, "public": {"public"}}[edition]
    for member in signatories:
        assert member.member_id not in data
        visible = member.consent in allowed
        for trace in (*member.names.values(), member.signoff):
            assert (trace in data) is visible
    visible_ids = {member.member_id for member in signatories if member.consent in allowed}
    for work in works:
        visible = work.consent in allowed and set(work.owners) <= visible_ids
        for trace in (work.title, work.titles["en"], *work.identifiers):
            assert (trace in data) is visible
    assert projection["signatories"]["total"] == len(signatories)
    named = projection["signatories"]["named"]
    assert [member["position"] for member in named] == list(range(1, len(named) + 1))
    order = [member.names["en"] for member in signatories if member.consent in allowed]
    assert [member["names"]["en"] for member in named] == order
    assert [row.number for row in read_schedule(schedule)] == list(
        range(1, projection["schedule"]["rows"] + 1)
    )


# --- the schedule ---------------------------------------------------------------------------------


def test_schedule_csv_has_the_expected_header_and_quoting():
    lines = build_schedule_csv(WORKS[:2], SIGNATORIES).decode().split("\r\n")
    assert lines == [
        "number,owners_en,owners_ja,title,title_ja,title_en,kind,year,identifiers",
        "1,Takahashi Eizo Inc.,株式会社髙橋映像,青い彗星,青い彗星,Blue Comet,tv,2019,EIDR:10.5240/XXXX",
        '2,Takahashi Eizo Inc. | Yoshida Publishing,株式会社髙橋映像 | 𠮷田出版,"=LOVE, ""the"" film\nPart 2",,=LOVE,film,,',
        "",
    ]


def test_a_company_with_one_name_has_it_in_both_columns():
    (row,) = read_schedule(build_schedule_csv(WORKS[3:4], SIGNATORIES))
    assert row.owners_en == row.owners_ja == ("Étoile Musique",)


plain = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="|\x00"), min_size=1, max_size=12)


@pytest.mark.variation
@given(
    st.lists(
        st.builds(
            ScheduleRow,
            number=st.integers(1, 10**6),
            owners_en=st.lists(plain, min_size=1, max_size=3).map(tuple),
            owners_ja=st.lists(plain, min_size=1, max_size=3).map(tuple),
            title=plain | st.just("=1+1") | st.just("\r"),
            title_ja=plain,
            title_en=plain,
            kind=plain,
            year=st.none() | st.integers(1800, 2100),
            identifiers=st.lists(plain, max_size=3).map(tuple),
            creators=st.lists(plain, max_size=3).map(tuple),
            in_published_list=st.booleans(),
        ),
        max_size=6,
    )
)
def test_schedule_csv_round_trips(rows):
    data = write_schedule(rows)
    assert read_schedule(data) == tuple(rows)
    assert write_schedule(read_schedule(data)) == data
    extra = ["creators"] if any(row.creators for row in rows) else []
    extra = ["creators", "in_published_list"] if any(row.in_published_list for row in rows) else extra
    assert next(csv.reader(io.StringIO(data.decode(), newline=""))) == [*COLUMNS, *extra]


@pytest.mark.parametrize(
    "data", [b"", b"a,b\r\n", b"\xff", write_schedule(()) + b"1,2\r\n", write_schedule(()) + b'"']
)
def test_malformed_schedule_csv_is_rejected(data):
    with pytest.raises(ValueError):
        read_schedule(data)


COALITION = {
    "categories": True,
    "flagships": [
        {"member": "m3", "works": [{"title": "Chanson secrète", "titles": {}}]},
        {
            "member": "m4",
            "works": [{"title": "限定本", "titles": {"ja": "限定本"}}, {"title": "非公表の本", "titles": {}}],
        },
        {"member": "m2", "works": [{"title": "二人の庭", "titles": {"ja": "二人の庭"}}]},
        {"member": "m9", "works": []},
    ],
}


@pytest.mark.parametrize(("layout", "wording"), [(5, 2), (12, 2), (13, 3)])
def test_coalition_wording_follows_the_layout(layout, wording):
    full = make_record(coalition=COALITION, others={"m9": {"en": "Silent Pictures"}}) | {"layout": layout}
    assert project_record(full, EditionKind.public, WORKS)[0]["coalition"]["wording"] == wording


def test_edition_labels_no_category_that_only_a_hidden_member_has():
    full = make_record(order=make_record()["order"] | {"rule": "category"})
    projection, _ = project_record(full, EditionKind.public, WORKS)
    assert ["music" in record["categories"] for record in (full, projection)] == [True, False]


def test_coalition_summary_has_only_what_the_edition_may_show():
    """m3 is unnamed and m9 did not approve; m2 and one book of m4 are for the addressee alone."""
    full = make_record(coalition=COALITION, others={"m9": {"en": "Silent Pictures"}})
    coalitions_by_edition = {
        edition: project_record(full, edition, WORKS)[0]["coalition"] for edition in EditionKind
    }
    assert {
        edition: (coalition["total"], coalition["named"])
        for edition, coalition in coalitions_by_edition.items()
    } == {
        EditionKind.addressee: (4, 3),
        EditionKind.public: (4, 2),
    }
    flagships = {
        edition: [
            (flagship["names"]["en"], [work["title"] for work in flagship["works"]])
            for flagship in coalition["flagships"]
        ]
        for edition, coalition in coalitions_by_edition.items()
    }
    assert flagships == {
        EditionKind.addressee: [("Kissho Kobo", ["二人の庭"]), ("Yoshida Publishing", ["限定本"])],
        EditionKind.public: [("Yoshida Publishing", [])],
    }
    for coalition in coalitions_by_edition.values():
        text = json.dumps(coalition, ensure_ascii=False)
        assert "music" not in text  # only the unnamed member is in this category
        assert "Étoile" not in text
        assert "m3" not in text
        assert [labels["ja"] for labels in coalition["categories"]] == ["アニメーション", "出版"]


def test_record_without_a_coalition_has_no_coalition_key():
    assert "coalition" not in make_record()


@pytest.mark.parametrize(
    "typed", ["Étoile *Musique* agrees.", "We agree.^[So does Étoile Musique.]", "Éto^[1]ile Musique agrees."]
)
def test_hidden_name_is_detected_despite_emphasis_or_footnote_markup(typed):
    parts = [{"id": "a", "heading": "A", "blocks": [{"id": "p1", "kind": "paragraph", "text": typed}]}]
    full = make_record(sections={"en": parts, "ja": parts})
    assert ("sections", "Étoile Musique") in list_disclosed(full, EditionKind.addressee)
