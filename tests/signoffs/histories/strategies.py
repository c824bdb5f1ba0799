"""Hypothesis strategies for members, answers and quorum rules."""

from hypothesis import strategies as st

from tests.signoffs.histories.base import COMPANIES
from tests.signoffs.histories.vote import AnswerContent

MEMBER_INDEX = st.integers(0, COMPANIES - 1)
PERSON = st.integers(0, 1)
ANSWER = st.one_of(
    st.builds(
        AnswerContent,
        st.just("approve"),
        naming=st.sampled_from(["public", "addressee", "unnamed"]),
        listing=st.sampled_from(["public", "addressee", "withheld"]),
        corrections=st.booleans(),
    ),
    st.builds(
        AnswerContent,
        st.just("approve_with_reservation"),
        naming=st.just("public"),
        listing=st.just("public"),
        corrections=st.booleans(),
        words=st.sampled_from(["Too sharp.", "Too mild."]),
    ),
    st.just(AnswerContent("abstain")),
    st.just(AnswerContent("decline", words="Not ours.")),
)
SELDOM = st.sampled_from([False] * 5 + [True])
"""True one time in six. Used for actions that end a round or letter."""
FULL_APPROVAL = AnswerContent("approve", "public", "public", corrections=True)

FEW = st.integers(1, 3)
CONDITION = st.one_of(
    st.builds(lambda n: {"kind": "count", "at_least": n}, FEW),
    st.builds(
        lambda share, of, by: {"kind": "share", "at_least": share, "of": of, "by": by},
        st.sampled_from(["1/2", "2/3", "1"]),
        st.sampled_from(["roll", "answered"]),
        st.sampled_from(["members", "weight"]),
    ),
    st.builds(lambda n: {"kind": "category_at_least", "category": "music", "at_least": n}, st.just(1)),
    st.builds(lambda n: {"kind": "works_at_least", "at_least": n}, FEW),
    st.builds(lambda n: {"kind": "declines_at_most", "at_most": n}, st.integers(0, 1)),
)
RULE = st.builds(
    lambda first, more, abstentions, reservations: {
        "format": "rensho/quorum/1",
        "abstentions": abstentions,
        "reservations": reservations,
        "condition": {"kind": "all", "of": [first, *more]},
    },
    CONDITION.filter(lambda condition: condition["kind"] != "declines_at_most"),
    st.lists(CONDITION, max_size=1),
    st.sampled_from(["against", "ignored"]),
    st.sampled_from(["count", "hold"]),
)
SIMPLE = {
    "format": "rensho/quorum/1",
    "abstentions": "against",
    "reservations": "count",
    "condition": {"kind": "all", "of": [{"kind": "share", "at_least": "1/2", "of": "roll", "by": "members"}]},
}
