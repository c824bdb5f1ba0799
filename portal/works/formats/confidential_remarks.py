"""Recognise a remark that says that a work is confidential, unannounced or not to be listed.

The word must be a statement about the work. One that is negated, is part of a name ("L.A. Confidential") or
describes something else ("steals confidential files", 社外秘の文書) does not count.
"""

from __future__ import annotations

import re
import unicodedata
from typing import Final

_STEMS: Final = (
    *("公開", "公表", "掲載", "発表", "開示", "解禁", "載せ", "外秘", "極秘", "機密"),
    *("confidential", "private", "withh", "announce", "embargo", "internal", "nda"),
    *("list", "publi", "disclos"),
)
"""Every match of `_STATEMENT` contains one of these."""

_STATEMENT: Final = re.compile(
    r"""
    (?:
        # 未発表のため, 社外秘です
        (?:非公開|非公表|[非不]掲載|非開示|未発表|未公表|未解禁|[社部]外秘|極秘|(?<!国家)機密
            |(?<!劇場)(?<!日本)未公開|(?:発表|解禁|公表)前)
        (?:の?(?:作品?|著作物|タイトル|新作|新刊|企画|案件|情報|事項|資料))?
        (?:(?!\w)|の(?:ため|為|まま|予定|こと)|に(?:つき|付|して|する|します|て)|なので|ゆえ|扱い|希望|予定|中
            |で(?:す|あ|お?願|(?!\w))|だ(?:から|(?!\w))|と(?:する|して|します|な[りっ]|させ)|を(?:希望|お願|含む))
        # 掲載しないでください
        |(?:掲載|公開|公表|開示)[はをも]?
        (?:しない|しません|不可|禁止|厳禁|不要|ng|お?控え|見送|見合わ?せ|ご?遠慮|でき(?:ない|ません)|希望し[なま][いせ])
        |載せない
    )
    (?!\W{0,2}(?:では?な|ではありま|じゃな|[はを]?(?:解除|不要)|いいえ|なし))
    |
    (?:
        # Still confidential, The deal is confidential
        (?:^|[,;:!/(\[*※。、\n]|\w\w\.|\s[-–—]|[–—]|\b(?:is|are|remains?|and|but)\s)\s?
        (?:(?:please|keep|kept|treat|as|this|it|title|work|still|strictly|highly|company|currently|yet)\s){0,6}
        (?:confidential|private|withh[eo]ld|unannounced|not\s(?:yet\s)?(?:announced|public)|embargoed
            |under\s(?:embargo|nda)|internal(?:\suse)?\sonly)
        (?=\s?(?:$|[^\w\s'’-])|\s(?:-|(?:until|till|before|pending|title|project|work|sequel|please|do|and|so
            |yet|for\snow|because|due|per)\b))
        |(?<!not\s)(?<!non-)\b(?:confidential|embargoed|unannounced)(?=\s(?:until|till)\b)
        # Do not list before May
        |(?:\b(?:do|must|should)(?:\snot|n['’]?t)|\bcannot|\bnot\s(?:to|for))\s(?:be\s)?
        (?:list(?:ed|ing)?|publish(?:ed|ing)?|publication|public(?:\s(?:release|listing))?|disclos(?:ed?|ure))
        (?=\s?(?:$|[^\w\s])|\s(?:this|it|until|till|before|yet|in|on|or|publicly|please|without|anywhere|for
            |because|as|(?:the\s)?(?:title|work))\b)
    )
    (?!\s?[:?]\s?(?:no|false)\b(?!\s\w))
    """,
    re.VERBOSE | re.MULTILINE,
)


def may_be_confidential(text: str) -> bool:
    """Return False if *text* cannot contain such a remark. This is fast enough for a whole column."""
    return any(map(text.lower().__contains__, _STEMS))


def says_confidential(text: str) -> bool:
    """Return True if any part of a remark, in English or Japanese, says that the work must not be listed."""
    folded = re.sub(r"[ \t]+", " ", unicodedata.normalize("NFKC", text).lower().strip())
    return _STATEMENT.search(folded) is not None
