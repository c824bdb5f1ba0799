"""The works list as a table type of the import pipeline: its fields, their headings and their values."""

import re
import unicodedata
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.table_imports.spreadsheets.table import MAX_BYTES
from portal.table_imports.tables.headings import Exactness, HeadingMatch, HeadingMatcher
from portal.table_imports.tables.schema import TableField, TableSchema
from portal.table_imports.tables.values.text import is_ditto, is_negation, is_placeholder
from portal.works.fields import cell_parsers, cell_text, identifier_cells
from portal.works.fields.cell_text import CellError, is_blank
from portal.works.fields.columns import IDENTIFIER_FIELDS, TITLE_FIELDS, WorkField, list_synonyms
from portal.works.fields.identifiers import SCHEME_NAMES
from portal.works.fields.split_names import iter_name_pairs, join_names

MAX_ROWS: Final = 100_000

FIELD_LABELS: Final[Mapping[WorkField, LazyMessage]] = {
    WorkField.code: msg("Internal code"),
    WorkField.title_main: msg("Work title"),
    WorkField.reading: msg("Phonetic spelling (kana)"),
    WorkField.title_ja: msg("Japanese title"),
    WorkField.title_en: msg("English title"),
    WorkField.romanised: msg("Romanised title"),
    WorkField.kind: msg("Type"),
    WorkField.published: msg("First published"),
    WorkField.territories: msg("Rights territories"),
    WorkField.co_owners: msg("Co-owners"),
    WorkField.url: msg("URL"),
    WorkField.consent: msg("Listing"),
    WorkField.identifiers: msg("Identifiers"),
    WorkField.other_titles: msg("Alternative titles"),
    WorkField.origin: msg("Country of origin"),
    WorkField.role: msg("Rights holder role"),
    WorkField.rights: msg("Rights"),
    WorkField.share: msg("Your share"),
    WorkField.since: msg("Rights start date"),
    WorkField.until: msg("Rights end date"),
    WorkField.notice: msg("Copyright notice"),
    WorkField.reserved: msg("Data mining rights reserved"),
    WorkField.reservation: msg("Location of reservation notice"),
    WorkField.creators: msg("Creators"),
    WorkField.volume: msg("Volume or version"),
    **{WorkField(scheme.value): LazyMessage(name) for scheme, name in SCHEME_NAMES.items()},
    WorkField.youtube: LazyMessage("YouTube ID"),
    WorkField.registration: msg("Copyright registration number"),
}

_CHECKSUM_FIELDS: Final = (
    WorkField.isbn,
    WorkField.issn,
    WorkField.ismn,
    WorkField.isan,
    WorkField.eidr,
    WorkField.iswc,
    WorkField.grid,
    WorkField.isni,
    WorkField.gtin,
)
"""Schemes that can be recognised by their check character."""
_KANA = re.compile(r"[ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９]*[ァ-ヺぁ-ゖｦ-ﾟ][ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９!！?？]*")
_VOLUME = re.compile(
    r"(?i)[(（]?(?:第|vol(?:ume|\.)?)?\s?(?:\d{1,3}(?:\.\d)?|[ivxⅠ-Ⅻ①-⑳一二三四五六七八九十]+|[上中下前後])[巻編]?[)）]?"
)
_RIGHTS_STATEMENT = re.compile(
    r"(?i)copyright|©|rights reserved|public domain|creative commons|\bcc[ -]?(?:by|0)|https?://"
)
_FOUR_DIGITS = re.compile(r"(?<!\d)\d{4}(?!\d)|年")


def _can_parse(parse: Callable[[str], object], text: str) -> bool:
    try:
        parse(text)
    except CellError:
        return False
    return not is_placeholder(text)  # Most parsers accept a placeholder, so it is no evidence.


def _has_check_character(column: WorkField, text: str) -> bool:
    try:
        identifiers = identifier_cells.parse_identifiers(column, text)
    except CellError:
        return False
    return bool(identifiers) and identifiers[0].checked


def _is_video_id(text: str) -> bool:
    """Require mixed case, because words and other sites' IDs can also have eleven characters."""
    is_mixed = text not in {text.lower(), text.upper(), text.title()}
    return (is_mixed or "/" in text) and bool(identifier_cells.find_identifiers(WorkField.youtube, text)[0])


def _is_date(text: str) -> bool:
    """Require a written year, because any five digits also parse as a serial date."""
    return bool(_FOUR_DIGITS.search(text)) and _can_parse(cell_parsers.parse_partial_date, text)


def _is_rights(text: str) -> bool:
    """Also accept a negation, which must raise a question instead of being skipped."""
    return is_negation(text) or _can_parse(cell_parsers.parse_rights, text)


def _holds_rights_statements(cells: Sequence[str]) -> bool:
    """Return True for Dublin Core's "In copyright" and the like. Other text may limit the member's rights."""
    return any(map(_RIGHTS_STATEMENT.search, cells)) and not any(map(_is_rights, cells))


def _is_reading(text: str) -> bool:
    return len(text) <= cell_text.MAX_TEXT and bool(_KANA.fullmatch(text)) and not is_placeholder(text)


def _is_title(text: str) -> bool:
    """Accept words, and years such as "1917", but not row numbers."""
    return any(map(str.isalpha, text)) or bool(re.fullmatch(r"(?:1[4-9]|20)[0-9]{2}", text))


_VALUE_TESTS: Final[Mapping[WorkField, Callable[[str], bool]]] = {
    **dict.fromkeys(TITLE_FIELDS, _is_title),
    WorkField.reading: _is_reading,
    WorkField.volume: lambda text: bool(_VOLUME.fullmatch(text)),
    WorkField.kind: partial(_can_parse, cell_parsers.parse_work_kind),
    WorkField.published: _is_date,
    WorkField.url: lambda text: text.startswith(("http://", "https://", "www.")),
    WorkField.consent: partial(_can_parse, cell_parsers.parse_listing),
    WorkField.origin: partial(_can_parse, cell_parsers.parse_territories),
    WorkField.rights: _is_rights,
    WorkField.role: partial(_can_parse, cell_parsers.parse_holder_role),
    **{column: partial(_has_check_character, column) for column in _CHECKSUM_FIELDS},
    WorkField.youtube: _is_video_id,
}
_GUESSED_FIELDS: Final = frozenset(
    {
        *_CHECKSUM_FIELDS,
        WorkField.title_main,
        WorkField.url,
        WorkField.published,
        WorkField.kind,
        WorkField.reading,
    }
)

_NAME_DETAIL: Final = re.compile(
    r"カナ|かな|ヨミ|よみ|読み|ガナ|がな|コード|略歴|紹介|kana|reading|role|bio|\b(?:id|code)\b|%",
    re.IGNORECASE,
)
"""Marks a heading about a creator that does not hold the name, such as 著者名（カナ）."""
_ARTIST_HEADINGS: Final = frozenset({"作画", "漫画", "マンガ", "イラスト", "挿絵"})
"""Most are also kinds of work, so as synonyms they would make a row of data look like a header."""
_ORDINAL: Final = re.compile(r"[\s#_]*[\d①-⑳]+$")
_OTHER_WORK: Final = re.compile(
    r"原作|原書|原著|原本|原曲|底本|親本|関連|参考|参照|引用|(?<!カ)セット|シリーズ|前作|続編|[前次]巻|予告|主題歌|著者|作者"
    r"|(?<![a-z])(?:related|similar|source|original|parent|series|(?:box)?set|based|adapted|see.also|cited"
    r"|references|comp(?![a-z])|comparable|sequel|prequel|previous|next|replace[sd]|trailer|soundtrack|channel|author)",
    re.IGNORECASE,
)
_EDITION_WORD: Final = re.compile(
    r"(?:電子|紙|冊子|印刷)(?:書籍)?版?|単行本|文庫版?|コード|番号|\d{1,2}桁?(?=\D*$)"
    r"|(?<![a-z])(?:(?:hard|paper|soft)(?:back|cover)|(?:e-?|audio ?)?book|print|electronic|online|digital"
    r"|audio|epub|pdf|kindle|[hp]bk?|edition|track|recording|album|code|number|no|id)(?![a-z])",
    re.IGNORECASE,
)
"""Words beside a scheme's name that leave no doubt that the number is the work's own."""
_COVER_ART: Final = re.compile(r"(?i)(?<![a-z])cover|album.?(?:image|bild|art|cover)|ジャケ|書影|表紙")
_TRACK_VERSION: Final = re.compile(
    r"(?i)(?:(?:track|title|recording|mix).?)?version|mix(?:.?name)?|バージョン"
)


def is_cover_art(heading: str) -> bool:
    """Return True if URLs under *heading* are of covers, which different works can share."""
    return bool(_COVER_ART.search(heading))


def is_about_other_work(heading: str) -> bool:
    """Return True if identifiers under *heading*, such as "Related ISBN", are not those of the row's work."""
    return bool(_OTHER_WORK.search(unicodedata.normalize("NFKC", heading)))


class _WorksHeadingMatcher(HeadingMatcher):
    """Recognise creators' headings only once the header is known, because "author" is also a role."""

    def __init__(self, schema: TableSchema, saved: Mapping[str, str | None]) -> None:
        fields = [replace(f, synonyms=()) if f.key == WorkField.creators else f for f in schema.fields]
        super().__init__(replace(schema, fields=fields), saved)
        self._with_creators = HeadingMatcher(schema, {})

    def can_hold(self, heading: str, key: str) -> bool:
        """Rule out the identifiers of another work, and the URL of a cover."""
        if key == WorkField.url:
            return not is_cover_art(heading)
        return key not in IDENTIFIER_FIELDS or not is_about_other_work(heading)

    def _match_whole(self, heading: str) -> list[HeadingMatch]:
        """Also recognise a scheme with an edition or a number, as in "Ebook ISBN" or "ISRC Code 2"."""
        return super()._match_whole(heading) or [
            replace(match, exactness=Exactness.annotated)
            for match in super()._match_whole(_EDITION_WORD.sub("", heading))
            if match.key in SCHEME_NAMES and match.exactness < Exactness.weak
        ]

    def match_columns(
        self, headings: Sequence[str], above: Sequence[str], samples: Sequence[Sequence[str]]
    ) -> list[list[HeadingMatch]]:
        """Give the creators each column that no other field claims and that holds names."""
        columns = super().match_columns(headings, above, samples)
        unsplit = {position: rest for rest, *pair in iter_name_pairs(headings) for position in pair}
        for position, heading in enumerate(headings):
            columns[position] = [
                match
                for match in columns[position]
                if match.exactness is Exactness.saved or self.can_hold(heading, match.key)
            ]
            if heading.strip().lower() == "rights" and _holds_rights_statements(samples[position]):
                columns[position] = [
                    replace(match, exactness=Exactness.weak) if match.exactness is Exactness.exact else match
                    for match in columns[position]
                ]
            if heading == "巻数" and _holds_volume_totals(samples[position]):
                columns[position] = [m for m in columns[position] if m.exactness is Exactness.saved]
            is_free = all(match.exactness is Exactness.partial for match in columns[position])
            name = unsplit.get(position, heading)
            # Beside an artist, 原作 is the writer. Elsewhere, it can be the title of an adapted work.
            if name in _ARTIST_HEADINGS or (name == "原作" and not _ARTIST_HEADINGS.isdisjoint(headings)):
                name = "作者"
            if is_free and not self.is_ignored(heading) and self._holds_creators(name, samples[position]):
                columns[position] = [HeadingMatch(Exactness.exact, 0, WorkField.creators.value)]
        for position in _find_series_numbers(headings, columns, samples):
            columns[position] = [match for match in columns[position] if match.exactness is Exactness.saved]
        self._match_track_columns(headings, columns, samples)
        return columns

    def _match_track_columns(
        self, headings: Sequence[str], columns: list[list[HeadingMatch]], samples: Sequence[Sequence[str]]
    ) -> None:
        """In a list of recordings, "Volume" is the disc, and it is the version that completes a title."""
        keys = {
            matches[0].key for matches, values in zip(columns, samples, strict=True) if matches and values
        }
        if WorkField.isrc not in keys or WorkField.isbn in keys:
            return
        for position, heading in enumerate(map(str.strip, headings)):
            if self.is_ignored(heading) or any(m.exactness is Exactness.saved for m in columns[position]):
                continue
            if heading.lower().startswith("vol"):
                columns[position] = []
            elif _TRACK_VERSION.fullmatch(heading) and any(map(_is_title, samples[position])):
                columns[position] = [HeadingMatch(Exactness.exact, 0, WorkField.volume.value)]

    def merge_columns(self, headings: Sequence[str], columns: list[Sequence[str]]) -> list[Sequence[str]]:
        """Join each family name with its given name, after replacing each column's ditto marks."""
        columns = [list(accumulate(column, resolve_ditto)) for column in columns]
        merged = dict(enumerate(columns))
        for _, family, given in iter_name_pairs(headings):
            del merged[given]
            merged[family] = list(map(join_names, columns[family], columns[given], strict=False))
        return [["" if is_blank(text) else text for text in column] for column in merged.values()]

    def _holds_creators(self, heading: str, values: Sequence[str]) -> bool:
        matches = self._with_creators.match(_ORDINAL.sub("", heading))
        return (
            any(match.key == WorkField.creators and match.exactness < Exactness.weak for match in matches)
            and not _NAME_DETAIL.search(heading)
            and (not values or any(map(_is_name, values)))
        )


def _holds_volume_totals(values: Sequence[str]) -> bool:
    """Return True if most of *values* give the length of a series, as 全12巻 does."""
    return 2 * sum(bool(re.search("全|既刊|完結|続刊", text)) for text in values) > len(values)


def _find_series_numbers(
    headings: Sequence[str], columns: Sequence[Sequence[HeadingMatch]], samples: Sequence[Sequence[str]]
) -> Iterator[int]:
    """Yield the volume columns that number separate books within the series in the previous column."""
    keys = [matches[0].key if matches else None for matches in columns]
    for position in range(1, len(keys)):
        if keys[position] != WorkField.volume or not re.search("(?i)series|叢書", headings[position - 1]):
            continue
        series = samples[position - 1]
        titles = next(
            (samples[n] for n, key in enumerate(keys) if key in TITLE_FIELDS and n != position - 1), ()
        )
        if series and len(set(titles) - set(series)) > 0.9 * len(titles):
            yield position


def resolve_ditto(above: str, text: str) -> str:
    """Return *text*, or the cell *above* if *text* is a ditto mark."""
    return above if above and is_ditto(text) else text


def _is_name(text: str) -> bool:
    """Reject numbers, and the answers under a heading that asks whether the member is the author."""
    parsers = (cell_parsers.parse_reserved, cell_parsers.parse_holder_role)
    return (
        any(map(str.isalpha, text))
        and not any(_can_parse(parse, text) for parse in parsers)
        and not is_negation(text)
    )


WORKS_SCHEMA: Final = TableSchema(
    name="works",
    fields=tuple(
        TableField(
            column.value,
            FIELD_LABELS[column],
            list_synonyms("columns", column),
            list_synonyms("weak_columns", column),
            _VALUE_TESTS.get(column),
            guess=column in _GUESSED_FIELDS,
            repeats=column is WorkField.creators or column in IDENTIFIER_FIELDS,
            confirm_guess=column not in {*TITLE_FIELDS, *_CHECKSUM_FIELDS},
        )
        for column in WorkField
    ),
    required=(tuple(column.value for column in TITLE_FIELDS),),
    max_rows=MAX_ROWS,
    max_bytes=MAX_BYTES,
    matcher=_WorksHeadingMatcher,
    skips_duplicates=True,
    keeps_notes=True,
)
