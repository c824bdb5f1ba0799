"""Build the record of a letter that has supporters."""

from portal.letters.record.schema import build_full_record
from tests.letters.forgeries.genuine import make_supporters
from tests.support.letters.record_examples import SALT, SIGNATORIES, make_letter_content

SUPPORTERS = make_supporters(4)
"""Guilds 1 and 3 are public, 2 is named to the recipient only, and 4 is unnamed."""


def build_record(members=SIGNATORIES, supporters=SUPPORTERS, **changes):
    content = make_letter_content(len(members), has_schedule=False, exhibits=(), **changes)
    return build_full_record(content, members, (), salt=SALT, supporters=supporters)
