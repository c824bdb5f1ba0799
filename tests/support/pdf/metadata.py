"""Sample metadata, and how to read a PDF's structure."""

import json
from datetime import UTC, datetime

from portal.lib.pdf.canvas import PdfCanvas, get_serif_family
from portal.lib.pdf.metadata import PdfAttachment, PdfMetadata

METADATA = PdfMetadata("題名 & <Title>", "Fictional & Co.", "ja", datetime(2026, 11, 21, tzinfo=UTC), "主題")


def resolve_array(array):
    """Return the array's values with references resolved."""
    return [array[index] for index in range(len(array))]


DATA = json.dumps({"a": 1}).encode()


def document():
    canvas = PdfCanvas(METADATA)
    for page in (1, 2):
        heading = canvas.tags.root.add("H1")
        canvas.bookmark(f"第{page}章", 800)
        with canvas.marked(heading):
            canvas.draw_text(72, 750, f"第{page}章 Chapter", 14, style=get_serif_family("ja"))
        with canvas.marked(canvas.tags.root.add("Figure", alternative="図の説明")):
            canvas.put("72 600 20 20 re f")
        canvas.next_page()
    canvas.attach(PdfAttachment("record.public.json", "application/json", "Data", "Record", DATA))
    canvas.attach(PdfAttachment("a.csv", "text/csv", "Data", "一覧", b"a,b\r\n"))
    return canvas.finish()
