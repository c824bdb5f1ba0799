"""What happens in a story besides its random events. The seed selects a plot, so three seeds play all."""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True)
class Recipient:
    name: str
    block: str
    mailbox: str


# Two of the blocks begin alike.
NIMBUS = Recipient("Nimbus", "Legal Department\nNimbus Ports, Inc.\n1 Quay Street", "legal@nimbus.example")
LYRA = Recipient("Lyra", "Legal Department\nLyra Shipping, Inc.\n2 Castle Street", "legal@lyra.example")
VEGA = Recipient("Vega", "Mr Al Vance\nChief Executive\nVega Docks Ltd\n9 Pier Road", "vance@vega.example")
RECIPIENTS = (NIMBUS, LYRA, VEGA)


@dataclass(frozen=True, kw_only=True)
class Plot:
    """Each plot issues three documents: the first letter, a sequel, and a supplement or a linked letter."""

    recipients: tuple[Recipient, ...]
    sequel: Literal["follow-up", "further letter"] = "follow-up"
    sequel_recipients: tuple[Recipient, ...]
    someone_else: Recipient | None = None
    """The recipient of a linked letter, which takes the supplement's place."""
    starts_public: bool = False
    """The first letter holds nothing confidential, and goes with an outsider in To."""
    removes_name: bool = False
    """The first letter stays unpublished, and a company that its enclosure mentions removes its name."""


PLOTS = (
    Plot(recipients=(NIMBUS, VEGA), sequel_recipients=(NIMBUS,), starts_public=True),
    Plot(recipients=(NIMBUS, VEGA), sequel="further letter", sequel_recipients=(VEGA,), removes_name=True),
    Plot(recipients=(NIMBUS,), sequel_recipients=(NIMBUS,), someone_else=LYRA),
)
