"""Sample metadata, a small tagged document, and simple lines to paginate."""

import json
from dataclasses import dataclass, field
from datetime import UTC, datetime

from portal.lib.pdf.canvas import PdfCanvas, get_serif_family
from portal.lib.pdf.metadata import PdfAttachment, PdfMetadata
from portal.lib.pdf.pagination import PageFrame

METADATA = PdfMetadata("題名 & <Title>", "Fictional & Co.", "ja", datetime(2026, 11, 21, tzinfo=UTC), "主題")
FRAME = PageFrame(left=70, right=520, bottom=100, top=700, first_top=650)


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


@dataclass
class Lines:
    """A stub `FlowBlock` with *count* slices of equal height."""

    count: int
    height: float = 10.0
    before: float = 0.0
    after: float = 0.0
    keep: bool = False
    least_: tuple[int, int] = (2, 2)
    seen: list = field(default_factory=list)

    def measure(self, width):
        return [self.height] * self.count

    def least(self):
        first, last = self.least_
        return min(first, self.count), min(last, self.count)

    def again(self, start):
        return 0.0

    def foot(self, end):
        return end
