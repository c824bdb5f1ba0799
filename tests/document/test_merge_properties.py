"""An automatic merge writes no sentence, and loses or doubles no edit.

The expected sentences come from the generated edits, not from the merge's own splitting or alignment.
"""

import re
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.document.edits import (
    ChangeKind,
    TextChange,
    apply_changes,
    get_passage_source,
    make_insertion,
    make_rewording,
    rebase_change,
)
from portal.document.merge import merge_texts
from portal.document.plain_text import parse_source, remove_ids, text_to_source
from portal.document.word_merge import merge_words

SENTENCES = {
    "en": [
        "Training on our films is lawful for two weeks.",
        "Aoba Inc. Japan says that it is lawful to wait two weeks.",
        "**Nobody** knows what is lawful.^[See the survey. It took two weeks.]",
        "Why claim “Scraping is lawful. Wait two weeks.” in public?",
        "After two weeks, [our report](https://a.example/r.html) shows which use is lawful.",
    ],
    "ja": [
        "映画の学習は二週間に限り適法です。",
        "青葉社（以下「甲」という。）は二週間待てば適法です。",
        "**誰にとっても**引用は適法です。^[調査を参照。二週間を要しました。]",
        "なぜ「収集は適法です。二週間お待ちを。」と公言するのですか？",
        "二週間後の[報告書](https://a.example/r.html)に載る利用なら適法です。",
    ],
}
REWORDINGS = {
    "en": [("is lawful", "is not lawful"), ("lawful", "unlawful"), ("two", "three"), ("weeks", "months")],
    "ja": [("適法です", "適法ではありません"), ("適法", "違法"), ("二", "三"), ("週間", "か月")],
}
ADDITIONS = {
    "en": ["Please reply.", "We reserve all rights."],
    "ja": ["ご回答ください。", "権利を留保します。"],
}
POSITIONS = st.integers(0, 4)
EDITS = st.fixed_dictionaries(
    {
        "reworded": st.dictionaries(POSITIONS, st.sampled_from([0, 1, 2, 3, None]), max_size=2),
        "added": st.dictionaries(st.integers(0, 1), POSITIONS, max_size=1),
        "moved": st.just({}) | st.dictionaries(POSITIONS, POSITIONS, max_size=1),
    }
)
"""Each maps a sentence to its rewording (None deletes it), or to the position that it is put after."""


def write(language, reworded=None, added=None, moved=None):
    """Return the sentences at each position."""
    positions = [[] for _ in SENTENCES[language]]
    for n, sentence in enumerate(SENTENCES[language]):
        if (choice := (reworded or {}).get(n, "keep")) is not None:
            text = sentence if choice == "keep" else sentence.replace(*REWORDINGS[language][choice])
            positions[(moved or {}).get(n, n)].append(text)
    for n, position in (added or {}).items():
        positions[position].append(ADDITIONS[language][n])
    return positions


def join(language, positions):
    return (" " if language == "en" else "").join(sentence for group in positions for sentence in group)


def iter_merges(language, theirs, yours, split):
    """Yield the results of Accept with changes, Accept proposal and Save. A conflict gives None."""
    versions = [write(language, **edits) for edits in ({}, theirs, yours)]
    base, current, wanted = (join(language, version) for version in versions)
    merged, fits = merge_words(base, current, wanted)
    assert set(read(language, merged)) <= set(read(language, current + wanted))
    yield merged if fits else None
    published, working = (parse_source(f"# Fees\n\n{text}") for text in (base, current))
    place = (published.sections[0].id, "p1")
    change = rebase_change(make_rewording(place, base, wanted), published, working)
    yield change and get_passage_source(apply_changes(working, [change]), place)
    sources = (f"{join(language, v[:split])}\n\n{join(language, v[split:])}" for v in versions)
    result = merge_texts(*sources, by_word=True)
    assert set(read(language, result.text)) >= set(read(language, current + wanted)) - set(
        SENTENCES[language]
    )
    yield None if result.touching else result.text


def read(language, text):
    """Return the sentences of *text*, and fail on any that no author can have written."""
    known = [s.replace(*pair) for s in SENTENCES[language] for pair in [("", ""), *REWORDINGS[language]]]
    pattern = "|".join(map(re.escape, known + ADDITIONS[language]))
    assert not re.sub(pattern, "", text).strip()
    return re.findall(pattern, text)


@pytest.mark.parametrize("language", SENTENCES)
@given(theirs=EDITS, yours=EDITS, split=POSITIONS)
def test_automatic_merge_has_each_edit_once_and_nothing_else(language, theirs, yours, split):
    both = {kind: theirs[kind] | yours[kind] for kind in theirs}
    expected = read(language, join(language, write(language, **both)))
    for merged in filter(None, iter_merges(language, theirs, yours, split)):
        assert both["reworded"] == yours["reworded"] | theirs["reworded"]
        assert sorted(read(language, merged)) == sorted(expected)


@pytest.mark.variation
@pytest.mark.parametrize("language", SENTENCES)
@given(order=st.permutations(range(5)), choices=st.permutations([0, 1, 2, 3, None]), split=POSITIONS)
def test_edits_to_different_sentences_merge_unasked(language, order, choices, split):
    theirs, yours = ({order[n]: choices[n]} for n in (0, 1))
    expected = read(language, join(language, write(language, theirs | yours)))
    for merged in iter_merges(language, {"reworded": theirs}, {"reworded": yours}, split):
        assert read(language, merged) == expected


LISTS = {
    "en": "Fees have risen. We ask you to:\n\n- publish the harbour data;\n- close the quay to:\n"
    "    - all heavy lorries;\n    - visiting yachts.\n\nWe thank you for your time.\n\n- Survey of members",
    "ja": "料金が上がりました。以下の対応を求めます。\n\n- 港湾データを公開すること\n- 岸壁を次の者に開放すること。\n"
    "    - 大型の貨物自動車\n    - 寄港するヨット\n\nご検討に感謝いたします。\n\n- 会員調査の結果",
}
LIST_REWORDINGS = {
    "en": [
        "you to/you not to",
        "publish/hide",
        "close/open",
        "heavy/light",
        "visiting/local",
        "time/care",
        "Survey/Poll",
    ],
    "ja": [
        "対応を/対応の中止を",
        "公開/秘匿",
        "開放/閉鎖",
        "大型/小型",
        "寄港/停泊",
        "検討/配慮",
        "調査/投票",
    ],
}
OTHER_SENTENCE = {"en": "risen/fallen", "ja": "上がり/下がり"}
LEADS_INTO = {0: {1, 2, 3, 4}, 2: {3, 4}}
LIST_EDITS = [
    *(("reword", n) for n in range(7)),
    *((kind, n) for kind in ("insert", "remove") for n in (1, 3, 4)),
    ("other sentence", 0),
]
"""Each is a kind of edit and the index of its block. An insertion adds a sibling after that block."""


def make_list_change(language, text, kind, index):
    (section,) = text.sections
    block = section.blocks[index]
    place = (section.id, block.id)
    if kind == "insert":
        return make_insertion(
            place, [replace(block, text={"en": "reply", "ja": "回答"}[language] + str(index))]
        )
    if kind == "remove":
        return TextChange(ChangeKind.remove, place)
    rewording = LIST_REWORDINGS[language][index] if kind == "reword" else OTHER_SENTENCE[language]
    return make_rewording(place, block.text, block.text.replace(*rewording.split("/")))


def write_source(text, language):
    return remove_ids(text_to_source(text, language))


@pytest.mark.parametrize("language", LISTS)
@given(edits=st.lists(st.sampled_from(LIST_EDITS), min_size=2, max_size=2, unique_by=lambda edit: edit[1]))
def test_edits_conflict_between_a_list_and_its_lead_in(language, edits):
    base = parse_source(f"# Fees\n\n{LISTS[language]}")
    first, second = (make_list_change(language, base, *edit) for edit in edits)
    theirs, yours, both = (apply_changes(base, changes) for changes in ([first], [second], [first, second]))
    saved = merge_texts(*(write_source(text, language) for text in (base, theirs, yours)), by_word=True)
    rebased = rebase_change(second, base, theirs)
    (kind, upper), (_, lower) = sorted(edits, key=lambda edit: edit[1])
    if kind == "reword" and lower in LEADS_INTO.get(upper, ()):
        assert rebased is None
        assert saved.touching
        for text in (theirs, yours):  # Each author's list is there, whole and under their own lead-in.
            whole = "".join(write_source(text, language).split("\n\n")[1:3])
            assert whole.replace("\n", "") in saved.text.replace("\n", "")
        assert rebase_change(second, base, theirs, accepted=[first]), "one author's changes belong together"
    else:
        assert write_source(apply_changes(theirs, [rebased]), language) == write_source(both, language)
        if "insert" not in dict(edits) or lower - upper > 1:  # Otherwise, the position may be ambiguous.
            assert (saved.text.split(), saved.touching) == (write_source(both, language).split(), ())


@pytest.mark.variation
@pytest.mark.parametrize(
    ("lead_in", "item"),
    [
        ("We ask you to {}", "- stop"),
        ("**We ask you to {}:**^[See above.]", "1. stop"),
        ("We ask you to {} do the following. It is urgent.", "(a) stop"),
        ("## We ask you to {}:", "- stop"),
        ("{}を求めます：", "・stop"),
        ("下記のとおり{}を求めます。\n\n敬具 {{.closing}}\n\n記", "1. stop"),
    ],
)
def test_forms_of_lead_in(lead_in, item):
    def write_list(word, text):
        return f"# Fees\n\n{lead_in.format(word)}\n\n{item} {text}\n"

    base, theirs, yours = write_list("now", "it"), write_list("never", "it"), write_list("now", "all")
    assert merge_texts(base, theirs, yours, by_word=True).touching
    assert merge_texts(base, f"# Fees\n\n{item} it\n", yours, by_word=True).touching, "deleted lead-in"


@pytest.mark.variation
def test_conflict_in_one_list_leaves_another_merged():
    base = "# Fees\n\nWe ask you to:\n\n- publish it.\n\nWe will:\n\n- wait a week;\n- write again.\n"
    theirs = base.replace("you to", "you not to").replace("week", "month")
    yours = base.replace("publish it", "publish none").replace("again", "soon")
    merged = merge_texts(base, theirs, yours, by_word=True)
    assert len(merged.touching) == 1
    assert merged.text.endswith("publish none.\n\nWe will:\n\n- wait a month;\n\n- write soon.\n")
