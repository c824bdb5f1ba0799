"""Find the lines of a works list that a person must be asked about. No I/O."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Sequence
from typing import Final

from portal.works.formats.confidential_remarks import may_be_confidential, says_confidential

_QUOTED: Final = r'(?:「[^「」]+」|『[^『』]+』|｢[^｢｣]+｣|《[^《》]+》|“[^“”]+”|"[^"]+")'
_WORKS: Final = r"(?:titles|works|films|books|songs|publications|catalog(?:ue)?|repertoire)"
_PLACEHOLDER: Final = (
    r"[-‐–—―ー_.・*/×]*|none(?: yet| at .+)?|n[./]?a|nil|nothing(?: to (?:add|list))?|not applicable|tb[acd]"
    rf"|no(?: {_WORKS}(?: to .+| yet)?)?|etc|and (?:many )?(?:more|others)|to follow"
    r"|aucune?|néant|sans objet|keine|ningun[oa]|nessun[oa]|nenhuma?|geen|无|없음"
    r"|(?:特に|とくに|該当.{0,4})?(?:なし|無し|ありません|ございません)|無|未定|(?:その)?(?:他|ほか)(?:多数)?|など|以上"
)
_HEADING: Final = (
    rf".*:|【[^】]*】|■.*|title|(?:our |list of )?{_WORKS}|タイトル|(?:作品|著作物)(?:名|一覧|リスト)"
)
_NOTE: Final = (
    r"(?:please )?(?:see|as|as per|refer to) (?:the |our )?"
    r"(?:attach\w+|enclos\w+|list|spreadsheet|website)\b.*"
    r"|(?:see|as|same as) (?:above|below)|(?:list |file )?attached"
    rf"|(?:all (?:of )?(?:our )?|(?:our )?(?:entire|whole|full) ){_WORKS}\b.*"
    r"|(?:notes?|nb|ps|tel|注|備考):.*|※.*|https?://\S+|please (?:call|contact|email|note)\b.*"
    r"|(?:(?:we|i) )?will (?:send|email|upload)\b.*|(?:list|more|details) to follow"
    r"|(?:別紙|別添|添付|別途|弊社|当社|全作品|(?:すべて|全て)の(?:作品|著作物)|(?:後日|追って).*(?:送|提出|連絡)).*"
)
# A plain です or ます also ends many titles, so only the forms of business correspondence count.
_COURTESY: Final = (
    r".*(?:(?:いた|致)しま(?:す|した)|申し上げます|ございま(?:す|せん)|おりま(?:す|せん)|(?:いただ|頂)きます"
    r"|(?:お願い|お送り|お知らせ|ご覧|送付|提出|連絡|確認|追加|報告|参照)(?:します|ください|下さい)"
    r"|送ります"
    r"|(?:予定|以上|未定|[とど]おり|通り)です|(?:確認|調査|検討|準備|作成)中(?:です)?)"
    r"|(?:many )?thanks[,!]?|(?:kind |best |warm )?regards\b.*|best wishes,?"
    r"|(?:(?:we|i)(?: are| am|['’]re|['’]m) )?(?:still )?(?:checking|compiling)(?:[,;].*| with .+)?"
    r"|.*\b(?:be in touch|get back to you|let (?:you|us) know)\b.*"
)
_EARLIER_LIST: Final = (
    r"(?:see|as|(?:the )?same(?: \w+)? as) (?:(?:in|for|per) )?(?:the |our )?"
    r"(?:before|previous(?:ly)?|(?:last|previous|earlier|first|original) (?:time|year|letter|list)\b.*)"
    r"|same|ditto|unchanged|no (?:changes?|additions)(?: (?:from|since|to) .+)?"
    r"|(?:as )?(?:already|previously) (?:sent|submitted|provided|given|listed)\b.*"
    r"|(?:前回|前便|先日|以前|従来|従前|昨年|前年|初回|上記|下記|(?:前|先|最初)の(?:書簡|リスト))"
    r".*(?:同じ|おなじ|同様|同一|[とど]おり|通り|まま|参照|提出|送付|リスト|変更|変わ).*"
    r"|(?:同上|同前|(?:[上前][とに])?同じ|.*(?:提出|送付|登録|回答)済み?)(?:です|の.+)?"
    r"|(?:特に)?(?:(?:変更|追加|変わり)[・、はも]?)+(?:なし|無し?|ありません|ございません)(?:です)?"
)
_SEVERAL_WORKS: Final = (
    rf"{_QUOTED}.*(?:(?:と|及び|および|and) ?{_QUOTED}|(?:ほか|他|など|等)(?:多数|\d+\w+)?)"
)
# Titles also begin with punctuation, or like "No. 5", "No-Man's Land" and "No, No, Nanette".
_PLACEHOLDER_WITH_NOTE: Final = (
    rf"(?=\w)(?!no(?:\. ?\d|-\w|, no,))(?:{_PLACEHOLDER})(?:です)? ?[-‐–—―,;:.!?/(、。].+"
)
_NOT_A_TITLE: Final = re.compile(
    f"{_PLACEHOLDER}|{_PLACEHOLDER_WITH_NOTE}|{_HEADING}|{_NOTE}|{_COURTESY}|{_EARLIER_LIST}|{_SEVERAL_WORKS}"
)
_EMPTY_LINE: Final = re.compile(f"{_PLACEHOLDER}|{_HEADING}")
_CONTACT_DETAILS: Final = re.compile(r"\w@[\w-]+\.[a-z]{2}|(?<!\d)(?:\+|0)\d(?:[ ()-]{0,2}\d){8}")

# Titles can be sentences too, so a remark needs both the form of a sentence and a word of correspondence.
_MIN_SENTENCE_WORDS: Final = 4
_CORRESPONDENCE: Final = re.compile(
    r"\b(?:please|kindly|sorry|thanks?|we|our|us|you|your|i|let me know|do not|don['’]t|not sure"
    rf"|{_WORKS}|title|list(?:s|ed)?|spreadsheet|isbns?|rights|ones|others|the rest"
    r"|(?:this|that|first|last) one"
    r"|send(?:ing)?|sent|e?mail(?:ed)?|attach\w*|upload\w*|publish\w*|print(?:ed)?|confidential"
    r"|add(?:ed)?|include[ds]?|remove[ds]?|confirm(?:ed)?|provide[ds]?"
    r"|more (?:coming|to|later|soon)|to (?:come|follow)|next (?:week|month))\b"
    r"|作品|著作|タイトル|リスト|一覧|残り|上記|下記|(?:他|ほか)に[もは]|担当|権利|対象|[他御貴]社|公開|公表|掲載|出版|絶版"
    r"|送付|提出|連絡|確認|追加|削除|後日|来[週月]|次第|(?:くだ|下)さい"
)
_POLITE_ENDING: Final = re.compile(
    r"(?:ま(?:す|せん|した)|で(?:す|した|しょう)|ください|下さい)[かが]?[?!]?$"
)

_MARK: Final = re.compile(r"confidential|社外秘|(?:\bnot|n['’]t) (?:publish|list|disclose)\b|\bwithhold\b")


def find_marks(texts: Iterable[str]) -> set[str]:
    """Return those of *texts* that have a mark such as "confidential" anywhere in them."""
    candidates = filter(may_be_confidential, set(texts))
    return {text for text in candidates if says_confidential(text) or _MARK.search(text.lower())}


def find_remarks(titles: Sequence[str]) -> set[str]:
    """Return those of a list's *titles* that read like a remark, placeholder or heading."""
    if len(titles) == 1 and _POLITE_ENDING.search(_normalize_note(titles[0])):
        return set(titles)
    return set(filter(_is_note, titles))


def is_for_staff(line: str) -> bool:
    """Return True if a line that is left out says more than a placeholder or heading."""
    return not _EMPTY_LINE.fullmatch(_normalize_note(line))


def _is_note(title: str) -> bool:
    """Return True if a line looks like "none", a heading or a note."""
    text = _normalize_note(title)
    is_sentence = _is_sentence_case(title) or _POLITE_ENDING.search(text)
    is_remark = is_sentence and _CORRESPONDENCE.search(text)
    return bool(is_remark or _NOT_A_TITLE.fullmatch(text) or _CONTACT_DETAILS.search(text))


def _normalize_note(line: str) -> str:
    return unicodedata.normalize("NFKC", line).casefold().strip("()[] ").rstrip(".。")


def _is_sentence_case(line: str) -> bool:
    """Return True for several words of which most begin in lower case."""
    words = line.split()
    return len(words) >= _MIN_SENTENCE_WORDS and 2 * sum(word[0].islower() for word in words) > len(words)
