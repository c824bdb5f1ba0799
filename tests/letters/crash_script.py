"""A process that issues a letter and is killed at the n-th moment at which something can be half-done.

Such a moment is one before or after a commit, or one at which a file is made, written or renamed. Between two of
them nothing changes that outlives the process, so a kill there leaves what a kill at the next one leaves.
"""

import os
import signal
import sys
from collections.abc import Callable

from sqlalchemy import event
from sqlalchemy.engine import Engine

FILES = {"os.rename", "os.link", "os.mkdir", "os.remove"}


class Moments:
    """Counts them in this process, and kills it at the one that is wanted."""

    def __init__(self, last: int | None, log: int) -> None:
        self.count, self._last, self._log = 0, last, log
        event.listen(Engine, "commit", lambda _connection: self.comes("before a commit"))
        event.listen(Engine, "rollback", lambda _connection: None)
        event.listen(Engine, "begin", lambda _connection: self.comes("after what was before"))
        sys.addaudithook(self._seen)

    def _seen(self, name: str, arguments: tuple[object, ...]) -> None:
        if name == "open" and isinstance(arguments[2], int) and arguments[2] & (os.O_WRONLY | os.O_RDWR):
            self.comes(f"open {arguments[0]}")
        elif name in FILES:
            self.comes(f"{name} {arguments[0]}")

    def comes(self, what: str) -> None:
        self.count += 1
        if self.count == self._last:
            os.write(self._log, what.encode())
            os.kill(os.getpid(), signal.SIGKILL)


def in_child(work: Callable[[], None], last: int | None) -> tuple[bool, str]:
    """Do *work* in a forked process that is killed at its moment *last*.

    Whether it was killed, and at what; with *last* None it is not, and the text is the number of moments.
    """
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        status = 1
        try:
            os.close(reading)
            sys.dont_write_bytecode = True  # or a module's first import counts as moments of the letter
            moments = Moments(last, writing)
            work()
            os.write(writing, str(moments.count).encode())
            status = 0
        finally:
            os._exit(status)  # nothing of the test's own is to be tidied up here
    os.close(writing)
    with os.fdopen(reading, "rb") as pipe:
        told = pipe.read().decode()
    _, status = os.waitpid(child, 0)
    killed = os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGKILL
    assert killed or os.WEXITSTATUS(status) == 0, "the process failed on its own"
    return killed, told
