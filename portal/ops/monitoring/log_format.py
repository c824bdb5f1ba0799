"""What a process writes to standard error: lines for people, or JSON for a program that collects them.

Neither holds personal data or secrets (docs/security/logging.md). What this program logs on purpose comes
as ``facts``. All other text may quote from anything: of errors only kind and place are written, of other
libraries' lines only the words before they are filled in, and addresses and tokens are taken out of all.
"""

from __future__ import annotations

import json
import logging
import re
import sys
import traceback
from collections.abc import Mapping
from datetime import UTC, datetime
from types import TracebackType
from typing import Any, Final

from portal.config import ROOT, Settings
from portal.core.correlation import cause

FRAMES: Final = 12
"""Places told of an error, the innermost ones."""
_ABOUT_CODE: Final = (AttributeError, ImportError, NameError, TypeError)
"""Errors whose text names what stands in the program and not what it works on."""
_PRIVATE: Final = re.compile(
    r"[^\s<>;,=:'\"]+@[^\s<>;,'\"]+"  # addresses of mail
    r"|(?<=\?)[^\s'\"]+"  # what follows the path of an address
    r"|\b\d{1,3}(?:\.\d{1,3}){3}\b"  # of a network, IPv4
    r"|(?<![\w:])[0-9a-fA-F]{0,4}(?::[0-9a-fA-F]{0,4}){3,7}(?![\w:])"  # and IPv6
    r"|(?<![\w-])(?=[\w-]*[G-Zg-z_-])[\w-]{33,}"  # tokens; an id has 32 digits and is none
)


def without_private(text: str) -> str:
    """*text* in one line, with … for whatever looks like an address or a token."""
    return _PRIVATE.sub("…", " ".join(text.split()))


class _Safe(logging.Formatter):
    """What of a record may be written, as a flat mapping."""

    def facts(self, record: logging.LogRecord) -> Mapping[str, Any]:
        given: Mapping[str, Any] | None = getattr(record, "facts", None)
        told: dict[str, Any] = {"at": _time(record), "level": record.levelname.lower()}
        if given is not None:
            told |= given
        else:
            ours = record.name.partition(".")[0] in {"portal", "gunicorn"}
            told |= {"event": "note", "from": record.name}
            told["text"] = without_private(record.getMessage() if ours else str(record.msg))
        told.setdefault("request", cause())
        if record.exc_info and record.exc_info[1] is not None:
            told |= _error(record.exc_info[1], record.exc_info[2])
        return {key: value for key, value in told.items() if value is not None}


class Json(_Safe):
    """One JSON object a line, in ASCII, so that nothing in it can begin a line of its own."""

    def format(self, record: logging.LogRecord) -> str:
        return json.dumps(self.facts(record), default=str)


class Plain(_Safe):
    """The same for people: time, what it is, then name=value."""

    def format(self, record: logging.LogRecord) -> str:
        facts = dict(self.facts(record))
        head = f"{facts.pop('at')} {facts.pop('level'):7} {facts.pop('event')}"
        where = facts.pop("where", ())
        text = " ".join((head, *(f"{name}={_word(value)}" for name, value in facts.items())))
        return "\n    ".join((text, *where))


def _word(value: Any) -> str:
    text = str(value)
    return text if re.fullmatch(r"[!#-~]+", text) else json.dumps(text, ensure_ascii=False)


def _time(record: logging.LogRecord) -> str:
    return datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")


def _error(error: BaseException, trace: TracebackType | None) -> dict[str, Any]:
    """The kind of an error and where it came up; its text only where that is about the program."""
    told: dict[str, Any] = {"error": type(error).__name__}
    if isinstance(error, _ABOUT_CODE):
        told["text"] = without_private(str(error))
    told["where"] = [
        f"{_file(frame.filename)}:{frame.lineno} {frame.name}"
        for frame in traceback.extract_tb(trace)[-FRAMES:]
    ]
    return told


def _file(path: str) -> str:
    """A file of the program without the folder it stands in."""
    return path.removeprefix(f"{ROOT}/").rpartition("/site-packages/")[2]


def begin(settings: Settings) -> None:
    """Have this process write its log as the settings say. Called where a process begins, not by tests.

    On one's own machine, with nothing set, all stays as Python does it: errors are told in full there.
    """
    if settings.log == "warnings" and settings.local:
        return
    formatter = Json() if settings.log == "json" else Plain()
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(formatter)
    logging.getLogger().handlers[:] = [handler]
    logging.getLogger("portal").setLevel(logging.WARNING if settings.log == "warnings" else logging.INFO)
    for own in logging.getLogger("gunicorn.error").handlers:  # it tells of bad requests, with their address
        own.setFormatter(formatter)
