"""Pin the frozen wording that the baselines' documents do not happen to print.

The expected values were computed when each layout was frozen. Do not update them: a failure means that
documents already issued would no longer verify. Add a layout instead.
"""

from itertools import product

import pytest

from portal.core.digest import digest_of
from portal.core.i18n.salutations import build_addressee_block
from portal.letters.pdf import labels
from portal.signoffs.receipts.layouts import v5_labels as layout_v5_labels
from portal.signoffs.receipts.layouts.v1_labels import Wording
from portal.signoffs.rounds import coalition

LANGUAGES = ("en", "ja")


def collect_letter_wording():
    """Return layout 3's wording tables and its computed phrases, from every module that supplies some."""
    tags = ("en", "ja", "zh", "ko", "fr", "de", "es", "it", "pt", "nl", "ar")
    honorifics = ("", "様", "さま", "さん", "殿", "先生", "閣下", "御中", "各位", "宛")
    names = [{"en": "A, Inc.", "ja": "甲社"}, {"en": "B", "ja": "乙社"}, {"en": "C", "ja": "丙社"}]
    flagships = [{"names": name, "works": [{"title": "Kite", "titles": {}}]} for name in names]
    coalitions = [
        {"total": total, "named": named, "categories": names[first:], "flagships": flagships[first:]}
        for total, named, first in product((None, 1, 3, 1200), (1, 3), range(4))
    ]
    return [
        labels.WORDS,
        {kind: words for kind, words in labels.KINDS.items() if kind != "article"},  # New in layout 8.
        [labels.REHEARSAL_STAMP, labels.DRAFT_STAMP],
        [labels.get_language_name(tag, language) for tag, language in product(tags, LANGUAGES)],
        [labels.format_utc_time(f"2027-{month:02}-05T00:05:00Z", "en") for month in range(1, 13)],
        [build_addressee_block("甲社", "", f"山田{honorific}", "ja") for honorific in honorifics],
        [build_addressee_block("甲社", "法務部", "", language) for language in LANGUAGES],
        [
            coalition.render_coalition_paragraph(value, language)
            for value, language in product(coalitions, LANGUAGES)
        ],
    ]


def test_letter_wording_is_unchanged():
    assert (
        digest_of(collect_letter_wording())
        == "sha256:d199ace3bb0847c0e0c48f7bebb1cd2247f1663d0568278077a55b4f1b291b8a"
    )


def test_wording_of_receipt_layout_5_is_unchanged():
    wording = [layout_v5_labels._PHRASES, layout_v5_labels._MONTHS]
    assert digest_of(wording) == "sha256:ddb3dc1d425f9a8d50ea9fa2fd753befa1060481d0c319108ef2ce0c4d43fb6d"


def test_receipt_month_names_are_unchanged():
    times = [Wording("en").format_time(f"2027-{month:02}-05T00:05:00Z") for month in range(1, 13)]
    assert " ".join(time.split()[1] for time in times) == "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec"


@pytest.mark.parametrize(
    ("timestamp", "english", "japanese"),
    [
        ("2027-09-05T00:05:59.999999Z", "5 Sept 2027, 00:05 UTC", "2027年9月5日 9:05 JST"),
        ("2027-12-31T15:00:00.000000Z", "31 Dec 2027, 15:00 UTC", "2028年1月1日 0:00 JST"),
    ],
)
def test_receipt_time_formats_are_unchanged(timestamp, english, japanese):
    assert Wording("en").format_time(timestamp) == english
    assert Wording("ja").format_time(timestamp) == japanese
