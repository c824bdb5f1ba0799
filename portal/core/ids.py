"""Generate identifiers.

Primary keys are UUIDv7. They look the same in both databases, the log and a letter's record, can be generated
before insertion, sort by time and reveal no row counts. Works use (list, number) instead, because they are
numerous and read together.
"""

import os
import time


def new_id() -> str:
    """Return a new time-ordered id: a UUIDv7 (RFC 9562 §5.7) as 32 hex digits.

    Twelve bits hold the fraction of the millisecond (§6.2, method 3), so ids also sort within a millisecond.
    Do not use an id as a secret.
    """
    milliseconds, nanoseconds = divmod(time.time_ns(), 1_000_000)
    random = int.from_bytes(os.urandom(8), "big")
    value = (milliseconds & (1 << 48) - 1) << 80
    value |= 0x7 << 76 | (nanoseconds * 4096 // 1_000_000) << 64
    value |= 0b10 << 62 | random & (1 << 62) - 1
    return f"{value:032x}"
