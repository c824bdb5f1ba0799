"""Who may read what is written about a draft: the rule alone."""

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
    """Comments of two members and of staff, each an answer to an earlier one or none."""
    made = []
    for number in range(draw(st.integers(1, 8))):
        answers = draw(st.sampled_from([None, *(one.id for one in made)]))
        sharing, held = draw(st.sampled_from(SharingState)), draw(st.booleans())
        made.append(
            ContributionVisibility(str(number), answers, draw(st.sampled_from(MEMBERS)), sharing, held)
        )
    return made


@given(discussions(), st.sampled_from(SharingMode))
def test_nobody_reads_what_another_keeps_to_staff_or_an_answer_to_it(written, when):
    known = {one.id: one for one in written}
    found = filter_readable_ids(written, "one", when)
    assert {one.id for one in written if one.member_id == "one"} <= found
    for one in (known[key] for key in found if known[key].member_id != "one"):
        assert one.sharing is SharingState.shared
        assert not one.held
        assert one.answers is None or one.answers in found
        assert when is not SharingMode.nobody or (one.member_id is None and one.answers is not None)


@pytest.mark.parametrize(
    ("audience", "when", "by_staff", "sharing"),
    [
        (Audience.staff, SharingMode.at_once, False, SharingState.staff),
        (Audience.staff, SharingMode.at_once, True, SharingState.staff),
        (Audience.participants, SharingMode.at_once, False, SharingState.shared),
        (Audience.participants, SharingMode.moderated, False, SharingState.waiting),
        (Audience.participants, SharingMode.nobody, True, SharingState.shared),
    ],
)
def test_how_something_new_is_shared(audience, when, by_staff, sharing):
    assert get_initial_sharing(audience, when, by_staff=by_staff) is sharing


def test_what_is_for_the_secretariat_stays_there():
    with pytest.raises(ValidationError):
        get_initial_sharing(Audience.participants, SharingMode.nobody, by_staff=False)
    assert SHARING_TRANSITIONS[SharingState.staff] == frozenset()
