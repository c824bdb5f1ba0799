"""An exhibit's prompt, product version and work, as frozen with a round and printed."""

from portal.evidence.printing import get_printed_details
from portal.evidence.service import ExhibitView
from tests.support.factories import AT


def make_exhibit(prompt=None, product=None, work=None):
    return ExhibitView(
        id="e",
        campaign_id="c",
        number=1,
        title={"en": "A clip"},
        note={},
        url=None,
        prompt=prompt,
        product=product,
        captured_at=AT,
        sha256="",
        file_name="a.mp4",
        size=1,
        picture=None,
        work=work,
    )


def test_blank_exhibit_details_are_not_printed():
    assert get_printed_details(make_exhibit(prompt=" \r\n")) == {}


def test_unprintable_exhibit_characters_are_replaced_by_their_code_points():
    exhibit = make_exhibit("a\twitch \ue000\r\n\r\nat dusk\x07", "Reel 2", "雲の物語")
    assert get_printed_details(exhibit) == {
        "prompt": "a witch [U+E000]\nat dusk[U+0007]",
        "product_version": "Reel 2",
        "work": "雲の物語",
    }
