"""The visibility rule for comments and proposals, without a database."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.errors import ValidationError
from portal.drafting.visibility import (
    SHARING_TRANSITIONS,
    Audience,
    ContributionVisibility,
    SharingMode,
    SharingState,
    filter_readable_ids,
    get_initial_sharing,
)

MEMBERS = ("one", "other", None)


@st.composite
def discussions(draw):
    """Draw comments by two members and staff, each optionally a reply to an earlier one."""
    contributions = []
    for number in range(draw(st.integers(1, 8))):
        parent_id = draw(st.sampled_from([None, *(item.id for item in contributions)]))
        sharing, held = draw(st.sampled_from(SharingState)), draw(st.booleans())
        contributions.append(
            ContributionVisibility(str(number), parent_id, draw(st.sampled_from(MEMBERS)), sharing, held)
        )
    return contributions


@given(discussions(), st.sampled_from(SharingMode))
def test_member_reads_only_own_and_shared_contributions(contributions, mode):
    by_id = {item.id: item for item in contributions}
    readable = filter_readable_ids(contributions, "one", mode)
    assert {item.id for item in contributions if item.member_id == "one"} <= readable
    for item in (by_id[key] for key in readable if by_id[key].member_id != "one"):
        assert item.sharing is SharingState.shared
        assert not item.held
        assert item.answers is None or item.answers in readable
        assert mode is not SharingMode.nobody or (item.member_id is None and item.answers is not None)


@pytest.mark.parametrize(
    ("audience", "mode", "by_staff", "sharing"),
    [
        (Audience.staff, SharingMode.at_once, False, SharingState.staff),
        (Audience.staff, SharingMode.at_once, True, SharingState.staff),
        (Audience.participants, SharingMode.at_once, False, SharingState.shared),
        (Audience.participants, SharingMode.moderated, False, SharingState.waiting),
        (Audience.participants, SharingMode.nobody, True, SharingState.shared),
    ],
)
def test_initial_sharing_state_follows_audience_and_campaign_mode(audience, mode, by_staff, sharing):
    assert get_initial_sharing(audience, mode, by_staff=by_staff) is sharing


def test_disabled_sharing_is_enforced_and_private_state_is_final():
    with pytest.raises(ValidationError):
        get_initial_sharing(Audience.participants, SharingMode.nobody, by_staff=False)
    assert SHARING_TRANSITIONS[SharingState.staff] == frozenset()


def test_turning_sharing_off_hides_what_was_shared():
    written = [
        ContributionVisibility(str(author), None, author, SharingState.shared, False) for author in MEMBERS
    ]
    assert len(filter_readable_ids(written, "one", SharingMode.at_once)) == len(MEMBERS)
    assert filter_readable_ids(written, "one", SharingMode.nobody) == {"one"}
