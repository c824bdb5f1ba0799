"""A frame and simple lines to paginate."""

from dataclasses import dataclass, field

from portal.lib.pdf.pagination import PageFrame

FRAME = PageFrame(left=70, right=520, bottom=100, top=700, first_top=650)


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
