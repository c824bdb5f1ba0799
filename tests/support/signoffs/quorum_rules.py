"""Sample quorum rules."""

from hypothesis import strategies as st

from portal.signoffs.quorum.rules import parse_rule

CATEGORIES = ("animation", "music", "games")

SHARES = st.sampled_from(["1/2", "2/3", "3/4", "1/3", "1/7", "5/6", "1", "66.6%", "50 %"])
LEAVES = st.one_of(
    st.integers(1, 10).map(lambda n: {"kind": "count", "at_least": n}),
    st.tuples(SHARES, st.sampled_from(["roll", "answered"]), st.sampled_from(["members", "weight"])).map(
        lambda drawn: {"kind": "share", "at_least": drawn[0], "of": drawn[1], "by": drawn[2]}
    ),
    st.tuples(
        SHARES.filter(lambda share: share != "1"),
        st.sampled_from(["roll", "answered"]),
        st.sampled_from(["members", "weight"]),
    ).map(lambda drawn: {"kind": "share", "more_than": drawn[0], "of": drawn[1], "by": drawn[2]}),
    st.tuples(st.sampled_from(CATEGORIES), st.integers(1, 3)).map(
        lambda drawn: {"kind": "category_at_least", "category": drawn[0], "at_least": drawn[1]}
    ),
    st.lists(st.integers(0, 5).map(lambda n: f"m{n}"), min_size=1, max_size=2).map(
        lambda members: {"kind": "must_include", "members": members}
    ),
    st.integers(0, 4).map(lambda n: {"kind": "declines_at_most", "at_most": n}),
    st.integers(1, 900).map(lambda n: {"kind": "works_at_least", "at_least": n}),
)
CONDITIONS = st.recursive(
    LEAVES,
    lambda parts: st.tuples(st.sampled_from(["all", "any"]), st.lists(parts, min_size=1, max_size=3)).map(
        lambda drawn: {"kind": drawn[0], "of": drawn[1]}
    ),
    max_leaves=5,
)


def depth(condition):
    return (
        1 + max((depth(child) for child in condition["of"]), default=0)
        if "of" in condition and isinstance(condition["of"], list)
        else 1
    )


RULES = st.tuples(
    CONDITIONS.filter(lambda condition: depth(condition) <= 4),
    st.sampled_from(["ignored", "against"]),
    st.sampled_from(["count", "hold"]),
).map(lambda drawn: parse_rule({"condition": drawn[0], "abstentions": drawn[1], "reservations": drawn[2]}))
