"""Send fuzzed requests, each determined by its seed and number, and check the responses."""

from __future__ import annotations

import gzip
import io
import logging
import time
import traceback
import warnings
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from itertools import filterfalse
from random import Random
from typing import Any, Final
from urllib.parse import unquote_to_bytes, urlsplit

from werkzeug.test import run_wsgi_app

from tests.application.access import walk
from tests.application.access.world import MEMBER_PERSONAS, PERSONAS, STAFF_PERSONAS, World
from tests.fuzz import values
from tests.fuzz.fixtures import DENIED_REDIRECTS, REFUSED, FuzzContext
from tests.fuzz.generator import Draft, RawRequest, mutate_request, serialize_request

SLOW: Final = 2.0
"""Maximum wall time of a request in seconds, including waits for locks and subprocesses."""


@dataclass(frozen=True)
class FuzzResponse:
    """A response, with the seconds it took."""

    status: int
    headers: tuple[tuple[str, str], ...]
    body: bytes
    seconds: float
    error: str = ""
    """The traceback of an unhandled exception."""

    def header(self, name: str) -> str:
        """Return a header's value, or an empty string."""
        return next((value for key, value in self.headers if key.lower() == name), "")


@dataclass(frozen=True)
class FuzzFinding:
    """A problem found by the fuzzer. Findings with the same *kind* and *where* are duplicates."""

    kind: str
    where: str
    about: str
    number: str
    said: str


@dataclass
class FuzzResults:
    """The results of a fuzzing run."""

    requests: int = 0
    statuses: Counter[int] = field(default_factory=Counter)
    endpoints: Counter[str] = field(default_factory=Counter)
    findings: list[FuzzFinding] = field(default_factory=list)
    slowest: list[tuple[float, str]] = field(default_factory=list)
    seconds: float = 0.0
    asked_again: list[str] = field(default_factory=list)
    """Requests that were retried because they were slow, with the duration of both attempts."""

    def note(self, answer: FuzzResponse, said: str) -> None:
        """Record a response."""
        self.requests += 1
        self.statuses[answer.status] += 1
        self.seconds += answer.seconds
        self.slowest = sorted([*self.slowest, (answer.seconds, said)], reverse=True)[:12]

    def kinds(self) -> Mapping[tuple[str, str], Sequence[FuzzFinding]]:
        """Return the findings, with duplicates grouped."""
        alike: defaultdict[tuple[str, str], list[FuzzFinding]] = defaultdict(list)
        for finding in self.findings:
            alike[finding.kind, finding.where].append(finding)
        return alike


class TracebackCollector(logging.Handler):
    """A log handler that collects the tracebacks of unhandled exceptions, which the portal only logs."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.texts: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        if record.exc_info and record.exc_info[1] is not None:
            self.texts.append("".join(traceback.format_exception(record.exc_info[1])))


@contextmanager
def capture_errors() -> Iterator[TracebackCollector]:
    """Capture logged errors and suppress all log output."""
    errors, root = TracebackCollector(), logging.getLogger()
    quiet = [logging.getLogger(), logging.getLogger("portal"), logging.getLogger("portal.web.responses")]
    before = [(logger, list(logger.handlers), logger.propagate) for logger in quiet]
    for logger in quiet:
        logger.handlers, logger.propagate = [], True
    root.addHandler(errors)
    try:
        yield errors
    finally:
        for logger, handlers, propagate in before:
            logger.handlers, logger.propagate = handlers, propagate


def send(ground: FuzzContext, asked: RawRequest, number: int, errors: TracebackCollector) -> FuzzResponse:
    """Call the WSGI application directly (PEP 3333), from a different loopback subnet each time."""
    path, _, query = asked.target.partition("?")
    environ: dict[str, Any] = {
        "REQUEST_METHOD": asked.method, "SCRIPT_NAME": "", "PATH_INFO": unquote_to_bytes(path).decode("latin-1"),
        "QUERY_STRING": query, "SERVER_NAME": "localhost", "SERVER_PORT": "8000", "SERVER_PROTOCOL": "HTTP/1.1",
        "REMOTE_ADDR": f"127.{1 + number // 250 % 250}.{1 + number % 250}.{1 + number // 62_500 % 250}",
        "CONTENT_LENGTH": str(len(asked.body)), "RAW_URI": asked.target, "REQUEST_URI": asked.target,
        "wsgi.version": (1, 0), "wsgi.url_scheme": "http", "wsgi.input": io.BytesIO(asked.body), "wsgi.errors": io.StringIO(),
        "wsgi.multithread": True, "wsgi.multiprocess": True, "wsgi.run_once": False,
    }  # fmt: skip
    for name, value in asked.headers:
        key = name.upper().replace("-", "_")
        environ[key if key == "CONTENT_TYPE" else f"HTTP_{key}"] = value
    errors.texts.clear()
    begun = time.monotonic()
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Pytest turns warnings into errors; a server does not.
            chunks, status, headers = run_wsgi_app(ground.made.app, environ, buffered=True)
            body = b"".join(chunks)
    except Exception:
        seconds = time.monotonic() - begun
        return FuzzResponse(599, (), b"", seconds, traceback.format_exc())
    seconds = time.monotonic() - begun
    if headers.get("Content-Encoding") == "gzip":
        body = gzip.decompress(body) if body else b""
    return FuzzResponse(
        int(status[:3]), tuple(headers), body, seconds, errors.texts[0] if errors.texts else ""
    )


# --- Single request ---


@dataclass(frozen=True)
class FuzzCase:
    """A fuzzed request with its position in the access matrix."""

    number: str
    persona: str
    endpoint: str
    whose: str
    draft: Draft
    asked: RawRequest
    before: FuzzCase | None = None
    """The form submission whose effect this request checks."""

    def names(self, word: str) -> bool:
        """Return True if this request or the preceding form contains *word*, which may then be echoed."""
        parts = (self.asked.target.encode(), self.asked.body)
        is_here = any(word.encode() in unquote_to_bytes(part) for part in parts)
        return is_here or (self.before is not None and self.before.names(word))

    def __str__(self) -> str:
        return f"{self.number} {self.draft.method} {self.endpoint} as {self.persona} ({self.whose}): {'; '.join(self.draft.said)}"


def generate_case(ground: FuzzContext, seed: int, number: int) -> FuzzCase:
    """Generate the request with this *seed* and *number*: its persona, route and mutations."""
    draw = Random(f"{seed}:{number}")
    rule, method = draw.choice(_weighted_routes(ground))
    line = ground.table[rule.endpoint, method]
    may = [persona for persona in PERSONAS if line.cells[persona].get("own") not in {*REFUSED, "409"}]
    persona = draw.choice(may if may and draw.random() < 0.75 else PERSONAS)
    whose = "own" if draw.random() < 0.7 else draw.choice(walk.ownerships(rule))
    address = draw.choice(walk.build_urls(ground.made, rule, persona, whose))
    fields = ground.body(rule.endpoint) if method == "POST" else []
    known = ground.known(rule.endpoint, persona)
    draft = Draft(method, urlsplit(address).path, fields, cookie=known.cookie)
    if rule.rule.startswith("/api/v1/"):
        _make_api_request(ground, draft, draw)
    mutate_request(draft, known, draw)
    return FuzzCase(f"{seed}:{number}", persona, rule.endpoint, whose, draft, serialize_request(draft, draw))


def _weighted_routes(ground: FuzzContext) -> list[tuple[walk.Rule, str]]:
    """Return the routes, with POST routes repeated to weight them."""
    return [route for route in ground.asked for _ in range(3 if route[1] == "POST" else 1)]


def _make_api_request(ground: FuzzContext, draft: Draft, draw: Random) -> None:
    """Turn a draft into an API request: usually with a valid or invalid token, and a digest to verify."""
    draft.cookie = ""
    if draw.random() < 0.7:
        draft.headers["Authorization"] = f"Bearer {draw.choice(ground.tokens)}"
    if draft.method == "POST":
        draft.body = "json"
        draft.fields = [("sha256", draw.choice((values.text(draw), "0" * 64, *ground.files)))]


def find_problems(ground: FuzzContext, one: FuzzCase, answer: FuzzResponse) -> Iterator[tuple[str, str, str]]:
    """Yield ``(kind, where, details)`` for each problem in a response."""
    if answer.error:
        yield "server error", _locate_error(answer.error), answer.error
    elif answer.status >= 500:
        yield f"status {answer.status}", one.endpoint, answer.body[:300].decode("utf-8", "replace")
    if b"Traceback (most recent call last)" in answer.body:
        yield "traceback shown", one.endpoint, ""
    if answer.seconds > SLOW:
        yield "slow", one.endpoint, f"{answer.seconds:.2f} s"
    for name, value in answer.headers:
        if not value.isprintable() or any(ord(c) > 255 for c in value):
            yield "header that cannot be sent", one.endpoint, f"{name}: {value!r}"
    if one.draft.headers.get("Authorization") == f"Bearer {ground.tokens[0]}":
        return  # This token may read whatever an auditor may.
    if _succeeds(one.draft.method, answer) and _is_refused(ground, one) and not _is_idle(ground, one, answer):
        yield "bypass", one.endpoint, f"{answer.status}, where the table refuses"
    if one.persona not in STAFF_PERSONAS:
        for secret in filterfalse(one.names, ground.seen_of_others(answer.body)):
            yield (
                "another company's",
                f"{one.endpoint} {secret if secret.startswith('hush') else 'id'}",
                secret,
            )


def _locate_error(error: str) -> str:
    """Return the exception type and the last portal frame of a traceback."""
    lines = error.splitlines()
    ours = [
        line.strip() for line in lines if 'File "' in line and "/portal/" in line and "/.venv/" not in line
    ]
    name = lines[-1].partition(":")[0] if lines else ""
    return f"{name} at {ours[-1].partition('/portal/')[2]}" if ours else lines[-1][:200]


def _succeeds(method: str, answer: FuzzResponse) -> bool:
    """Return True if the response shows content or reports a completed action."""
    if method == "OPTIONS" or answer.status >= 400 or answer.status == 304:
        return False
    if 300 <= answer.status < 400:
        where = urlsplit(answer.header("location")).path
        return method == "POST" and not where.startswith(DENIED_REDIRECTS)
    return True


def _is_idle(ground: FuzzContext, one: FuzzCase, answer: FuzzResponse) -> bool:
    """Return True if a POST wrote nothing and either redirected or showed a page the user may see."""
    if one.draft.method != "POST" or ground.database.was_changed():
        return False
    has_page = ground.match(one.asked.target, "GET") is not None
    as_page = replace(one, draft=replace(one.draft, method="GET"))
    return answer.status == 303 or (has_page and not _is_refused(ground, as_page))


def _is_refused(ground: FuzzContext, one: FuzzCase) -> bool:
    """Return True if the access matrix denies this persona, URL and method."""
    method = "GET" if one.draft.method == "HEAD" else one.draft.method
    matched = ground.match(one.asked.target, method)
    line = ground.table.get((matched[0], method)) if matched else None
    if line is None:
        return False
    if method == "GET" and set(line.cells["anonymous"].values()) == {"200"}:
        return False  # Public, so also open to a user who has just signed out.
    cells = line.cells[one.persona]
    if one.draft.keeps_who:
        return _refuses(cells[one.whose], method, one.persona)
    who = {one.persona, "anonymous"}
    return all(_refuses(cell, method, persona) for persona in who for cell in line.cells[persona].values())


def _refuses(cell: str, method: str, persona: str) -> bool:
    strangers = persona not in {*MEMBER_PERSONAS, *STAFF_PERSONAS}
    led_away = {"303"} if method == "GET" and strangers else set()
    return set(cell.split("+")) <= REFUSED | led_away | ({"409"} if strangers else set())


# --- Runs ---


def run_case(
    ground: FuzzContext, seed: int, number: int, errors: TracebackCollector, seen: FuzzResults
) -> tuple[FuzzCase, FuzzResponse]:
    """Send one request, check its response and side effects, and restore the database."""
    case = generate_case(ground, seed, number)
    answer = send(ground, case.asked, number, errors)
    if answer.seconds > SLOW:  # Retry: garbage collection or a cold cache may be the cause.
        if ground.database.was_changed():  # Otherwise the retry would be rejected at once.
            ground.database.put_back()
        second = send(ground, case.asked, number, errors)
        seen.asked_again.append(f"{answer.seconds:.2f} s, then {second.seconds:.2f} s {case}")
        answer = replace(answer, seconds=min(answer.seconds, second.seconds))
    seen.note(answer, str(case))
    seen.endpoints[case.endpoint] += 1
    _record_findings(ground, seen, case, answer)
    if ground.database.was_changed():
        if case.persona in MEMBER_PERSONAS:
            for table in ground.changed_of_others():
                seen.findings.append(
                    FuzzFinding("changed of others", f"{case.endpoint} {table}", "", case.number, str(case))
                )
        if case.draft.method == "POST" and answer.status in {200, 204, 303}:
            _check_related_pages(ground, case, answer, errors, seen)
        ground.database.put_back()
    return case, answer


def _record_findings(ground: FuzzContext, seen: FuzzResults, one: FuzzCase, answer: FuzzResponse) -> None:
    for kind, where, about in find_problems(ground, one, answer):
        seen.findings.append(FuzzFinding(kind, where, about, one.number, str(one)))


def _check_related_pages(
    ground: FuzzContext, one: FuzzCase, answer: FuzzResponse, errors: TracebackCollector, seen: FuzzResults
) -> None:
    """Check pages that display the stored input, since a fuzzed value may fail only there."""
    draw = Random(f"{one.number} after")
    parts = {part for part in one.draft.path.split("/") if len(part) == 32}
    near = [each for each in ground.addresses if parts & set(each[1].split("/"))] or list(ground.addresses)
    pages = draw.sample(near, min(2, len(near)))
    if answer.status == 303:
        pages.append((one.persona, answer.header("location")))
    for persona, address in pages:
        cookie = ground.made.cookies.get(persona, "")
        draft = Draft("GET", address, [], cookie=cookie, said=[*one.draft.said, f"then {address}"])
        headers = (("Host", "localhost:8000"), ("Cookie", f"rensho={cookie}"))
        matched = ground.match(address, "GET")
        looked = FuzzCase(
            one.number,
            persona,
            matched[0] if matched else "none",
            "own",
            draft,
            RawRequest("GET", address, headers, b""),
            one,
        )
        shown = send(ground, looked.asked, int(one.number.partition(":")[2]), errors)
        seen.note(shown, str(looked))
        _record_findings(ground, seen, looked, shown)


def run(
    made: World, seed: int, numbers: Iterable[int], *, seconds: float = 1e9, only: str = ""
) -> Iterator[FuzzResults]:
    """Send the requests in *numbers* for at most *seconds*, yielding the results after each.

    The world is left unchanged.
    """
    seen, begun, ground = FuzzResults(), time.monotonic(), FuzzContext(made, only)
    testing, made.app.testing = made.app.testing, False  # Render error pages as in production.
    try:
        with capture_errors() as errors:
            for number in numbers:
                run_case(ground, seed, number, errors, seen)
                yield seen
                if time.monotonic() - begun > seconds:
                    break
    finally:
        made.app.testing = testing
        ground.database.leave()


def print_results(seen: FuzzResults) -> None:
    """Print the findings, with duplicates grouped, and then the statistics."""
    alike = seen.kinds()
    for (kind, where), some in sorted(alike.items(), key=lambda item: -len(item[1])):
        print(
            f"{len(some)} × {kind}: {where}\n    {some[0].said[:600]}\n    {some[0].about[-1_500:]}".rstrip()
        )
    print(
        f"\n{seen.requests:,} requests to {len(seen.endpoints)} endpoints; {len(seen.findings)} findings, {len(alike)} kinds"
    )
    print(" ".join(f"{status}: {count:,}" for status, count in sorted(seen.statuses.items())))
    print(
        f"{seen.seconds:.0f} s in requests, {seen.requests / max(seen.seconds, 1e-9):.0f} a second; the slowest:"
    )
    for seconds, description in seen.slowest:
        print(f"  {seconds:.2f} s {description[:300]}")
    print(f"{len(seen.asked_again)} took more than {SLOW:g} s at first, and were asked once more")
    for description in seen.asked_again:
        print(f"  {description[:300]}")
