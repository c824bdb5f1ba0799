"""Letters on other subjects than AI, and helpers to import them."""

from dataclasses import replace
from datetime import UTC, datetime

from portal.document.plain_text import remove_ids, text_to_source
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.imports.reader import import_text
from tests.support.html_checks import page

ENGLISH = """\
**Re: Harbour fees for 2027**

Dear Commissioner,

We ask you to **defer the *new* fees** until the survey is complete.^[See the [survey](https://ports.example/s).]

## Effect

| Berth | Today | Proposed |
|---|---|---|
| North | Yes | 12% |
| South | Yes | 30% |

> Fees should follow costs.

1. Defer the fees.
2. Exempt:
    a. ferries; and
    b. fishing boats.
3. Publish the survey.

- We can meet in January.

Yours sincerely,
"""
FINISHED = """\
4 May 2026

CONFIDENTIAL

Canal Authority
7 Lock Street

Re: Towpath closures

Dear Ms Reed,

Our members run barges on the eastern canal, and the closures would leave them without moorings for the summer.

Yours sincerely,

Tom Weir
Chair

Signatories:
Heron Barges Ltd
Lapsed Locks Ltd

Enclosure: Map of moorings

cc: Clerk of the Waterways Board
"""
WITH_ONE_DOUBT = """\
4 May 2026

Canal Authority
7 Lock Street

Re: Towpath closures

Dear Ms Reed,

Our members run barges on the eastern canal.

The closures would leave them without moorings for the summer.

Yours sincerely,

Tom Weir
Chair

Signatories:
Heron Barges Ltd

Lapsed Locks Ltd

Otter Boats Ltd
"""
GERMAN = """\
Verband der Hafenbetriebe
Musterweg 1, 12345 Beispielstadt

**Betreff: Hafengebühren für das Jahr 2027**

Sehr geehrte Frau Ministerin,

wir bitten Sie, die **neuen Gebühren** zu verschieben, bis die Erhebung abgeschlossen ist.^[Erhebung, Tabelle 4.]

| Liegeplatz | Erhöhung |
|---|---|
| Nord | 12 % |

> Die Gebühren sollen den Kosten folgen.

1. Verschieben Sie die Gebühren.
2. Nehmen Sie aus:
    a. Fähren und
    b. [Fischerboote](https://hafen.example/boote).

Mit freundlichen Grüßen
"""
JAPANESE = """\
2026年12月1日

港湾使用料の改定に関する要望書

拝啓　時下ますますご清栄のこととお慶び申し上げます。

さて、**「新料金」**の導入につきまして、下記のとおり要望いたします。^[2026年度調査による。]

敬具

記

| 岸壁 | 値上げ幅 |
|---|---|
| 北 | 12% |

> 料金は費用に見合うものとする。

1. 導入を延期すること。
2. 次の船舶を除外すること。
    (1) 旅客船
    (2) [漁船](https://minato.example/gyosen)

以上
"""
WORD_HTML = """<html><head><style>p{color:red}</style></head><body><!--StartFragment-->
<p class=MsoNormal>An area of 3 m<sup>2</sup> is <b>too
small</b>.<a href="#_ftn1" name="_ftnref1"><span><![if !supportFootnotes]>[1]<![endif]></span></a><o:p></o:p></p>
<p class=MsoListParagraph style='mso-list:l0 level1 lfo1'><![if !supportLists]><span style='mso-list:Ignore'>4.<span>&nbsp;</span></span><![endif]>Defer</p>
<p class=MsoListParagraph style='mso-list:l0 level2 lfo1'><![if !supportLists]><span style='mso-list:Ignore'>a)<span>&nbsp;</span></span><![endif]>ferries</p>
<p style='mso-list:l1 level1 lfo2'><span style='font-family:Symbol'><span style='mso-list:Ignore'>·</span></span>Meet</p>
<div style='mso-element:footnote' id=ftn1><p><a href="#_ftnref1" name="_ftn1">[1]</a> The <i>survey</i>.</p></div></body></html>"""


def import_document(markdown):
    return replace(import_text(markdown, markdown=True).to_document(""), subject_style={})


def to_source(imported):
    """Return the only language of an imported letter in the editing format, without ids and empty lines."""
    ((language, text),) = imported.texts.items()
    return remove_ids(text_to_source(text, language)).replace("\n\n", "\n")


def export_to_word(document):
    return write_docx(document, DocxMetadata(1, 1, datetime(2026, 12, 1, tzinfo=UTC)))


def list_image_urls(response):
    return [
        image.get("src") for image in page(response.text).iter("img") if image.get("class") == "letter-image"
    ]
