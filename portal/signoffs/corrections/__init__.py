"""Editorial corrections during a vote.

Asking everyone to sign again is disproportionate for a typo. The `classifier` uses an allowlist, because a
dictionary would let "mode" become "model".

The objection period must end before the deadline, or approvals would lapse. Staff can choose its length
because the consent wording promises none. An unedited working copy is corrected too, so that the typo does
not return. An approved letter must first be reopened, because officers countersign the exact text. The
amendment stores a corrected recipient with both frames' digests.
"""
