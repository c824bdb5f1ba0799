"""Crash injection: run work in a child process and kill it at the n-th crash point.

A crash point comes before or after a commit, or when a file is created, written or renamed. Nothing
persistent changes between two crash points, so a kill between them is equivalent to a kill at the next.
"""

import os
import signal
import sys
from collections.abc import Callable

from sqlalchemy import event
from sqlalchemy.engine import Engine

FILES = {"os.rename", "os.link", "os.mkdir", "os.remove"}


class CrashPoints:
    """Counts the crash points in this process and kills it at the chosen one."""

    def __init__(self, last: int | None, log: int) -> None:
        self.count, self._last, self._log = 0, last, log
        event.listen(Engine, "commit", lambda _connection: self.record_point("before a commit"))
        event.listen(Engine, "begin", lambda _connection: self.record_point("at the start of a transaction"))
        sys.addaudithook(self._on_audit_event)

    def _on_audit_event(self, name: str, arguments: tuple[object, ...]) -> None:
        if name == "open" and isinstance(arguments[2], int) and arguments[2] & (os.O_WRONLY | os.O_RDWR):
            self.record_point(f"open {arguments[0]}")
        elif name in FILES:
            self.record_point(f"{name} {arguments[0]}")

    def record_point(self, description: str) -> None:
        self.count += 1
        if self.count == self._last:
            os.write(self._log, description.encode())
            os.kill(os.getpid(), signal.SIGKILL)


def run_until_crash(work: Callable[[], None], last: int | None) -> tuple[bool, str]:
    """Run *work* in a forked process that is killed at crash point *last*.

    Return whether it was killed and a description of that point. If *last* is None, it is not killed and the
    text is the number of crash points.
    """
    read_fd, write_fd = os.pipe()
    child = os.fork()
    if child == 0:
        status = 1
        try:
            os.close(read_fd)
            sys.dont_write_bytecode = True  # Otherwise first imports would add crash points.
            crash_points = CrashPoints(last, write_fd)
            work()
            os.write(write_fd, str(crash_points.count).encode())
            status = 0
        finally:
            os._exit(status)  # Skip the parent test's cleanup handlers.
    os.close(write_fd)
    with os.fdopen(read_fd, "rb") as pipe:
        report = pipe.read().decode()
    _, status = os.waitpid(child, 0)
    killed = os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGKILL
    assert killed or os.WEXITSTATUS(status) == 0, "the process failed on its own"
    return killed, report
