"""Send fuzzed requests, each determined by its seed and number, and check the responses."""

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
from tests.fuzz.fixtures import DENIED_REDIRECTS, REJECTED, FuzzContext
from tests.fuzz.generator import Draft, RawRequest, mutate_request, serialize_request

MAX_SECONDS: Final = 2.0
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
    detail: str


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

    def note(self, response: FuzzResponse, description: str) -> None:
        """Record a response."""
        self.requests += 1
        self.statuses[response.status] += 1
        self.seconds += response.seconds
        self.slowest = sorted([*self.slowest, (response.seconds, description)], reverse=True)[:12]

    def kinds(self) -> Mapping[tuple[str, str], Sequence[FuzzFinding]]:
        """Return the findings, with duplicates grouped."""
        groups: defaultdict[tuple[str, str], list[FuzzFinding]] = defaultdict(list)
        for finding in self.findings:
            groups[finding.kind, finding.where].append(finding)
        return groups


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
    loggers = [logging.getLogger(), logging.getLogger("portal"), logging.getLogger("portal.web.responses")]
    saved = [(logger, list(logger.handlers), logger.propagate) for logger in loggers]
    for logger in loggers:
        logger.handlers, logger.propagate = [], True
    root.addHandler(errors)
    try:
        yield errors
    finally:
        for logger, handlers, propagate in saved:
            logger.handlers, logger.propagate = handlers, propagate


def send(context: FuzzContext, request: RawRequest, number: int, errors: TracebackCollector) -> FuzzResponse:
    """Call the WSGI application directly (PEP 3333), from a different loopback subnet each time."""
    path, _, query = request.target.partition("?")
    environ: dict[str, Any] = {
        "REQUEST_METHOD": request.method, "SCRIPT_NAME": "", "PATH_INFO": unquote_to_bytes(path).decode("latin-1"),
        "QUERY_STRING": query, "SERVER_NAME": "localhost", "SERVER_PORT": "8000", "SERVER_PROTOCOL": "HTTP/1.1",
        "REMOTE_ADDR": f"127.{1 + number // 250 % 250}.{1 + number % 250}.{1 + number // 62_500 % 250}",
        "CONTENT_LENGTH": str(len(request.body)), "RAW_URI": request.target, "REQUEST_URI": request.target,
        "wsgi.version": (1, 0), "wsgi.url_scheme": "http", "wsgi.input": io.BytesIO(request.body), "wsgi.errors": io.StringIO(),
        "wsgi.multithread": True, "wsgi.multiprocess": True, "wsgi.run_once": False,
    }  # fmt: skip
    for name, value in request.headers:
        key = name.upper().replace("-", "_")
        environ[key if key == "CONTENT_TYPE" else f"HTTP_{key}"] = value
    errors.texts.clear()
    started = time.monotonic()
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Pytest turns warnings into errors; a server does not.
            chunks, status, headers = run_wsgi_app(context.made.app, environ, buffered=True)
            body = b"".join(chunks)
    except Exception:
        seconds = time.monotonic() - started
        return FuzzResponse(599, (), b"", seconds, traceback.format_exc())
    seconds = time.monotonic() - started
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
        return f"{self.number} {self.draft.method} {self.endpoint} as {self.persona} ({self.whose}): {'; '.join(self.draft.mutations)}"


def generate_case(context: FuzzContext, seed: int, number: int) -> FuzzCase:
    """Generate the request with this *seed* and *number*: its persona, route and mutations."""
    rng = Random(f"{seed}:{number}")
    rule, method = rng.choice(_weighted_routes(context))
    row = context.table[rule.endpoint, method]
    permitted = [persona for persona in PERSONAS if row.cells[persona].get("own") not in {*REJECTED, "409"}]
    persona = rng.choice(permitted if permitted and rng.random() < 0.75 else PERSONAS)
    ownership = "own" if rng.random() < 0.7 else rng.choice(walk.ownerships(rule))
    url = rng.choice(walk.build_urls(context.made, rule, persona, ownership))
    fields = context.body(rule.endpoint) if method == "POST" else []
    hints = context.known(rule.endpoint, persona)
    draft = Draft(method, urlsplit(url).path, fields, cookie=hints.cookie)
    if rule.rule.startswith("/api/v1/"):
        _make_api_request(context, draft, rng)
    mutate_request(draft, hints, rng)
    return FuzzCase(
        f"{seed}:{number}", persona, rule.endpoint, ownership, draft, serialize_request(draft, rng)
    )


def _weighted_routes(context: FuzzContext) -> list[tuple[walk.Rule, str]]:
    """Return the routes, with POST routes repeated to weight them."""
    return [route for route in context.asked for _ in range(3 if route[1] == "POST" else 1)]


def _make_api_request(context: FuzzContext, draft: Draft, rng: Random) -> None:
    """Turn a draft into an API request: usually with a valid or invalid token, and a digest to verify."""
    draft.cookie = ""
    if rng.random() < 0.7:
        draft.headers["Authorization"] = f"Bearer {rng.choice(context.tokens)}"
    if draft.method == "POST":
        draft.body = "json"
        draft.fields = [("sha256", rng.choice((values.text(rng), "0" * 64, *context.files)))]


def find_problems(
    context: FuzzContext, case: FuzzCase, response: FuzzResponse
) -> Iterator[tuple[str, str, str]]:
    """Yield ``(kind, where, details)`` for each problem in a response."""
    if response.error:
        yield "server error", _locate_error(response.error), response.error
    elif response.status >= 500:
        yield f"status {response.status}", case.endpoint, response.body[:300].decode("utf-8", "replace")
    if b"Traceback (most recent call last)" in response.body:
        yield "traceback shown", case.endpoint, ""
    if response.seconds > MAX_SECONDS:
        yield "slow", case.endpoint, f"{response.seconds:.2f} s"
    for name, value in response.headers:
        if not value.isprintable() or any(ord(c) > 255 for c in value):
            yield "header that cannot be sent", case.endpoint, f"{name}: {value!r}"
    if case.draft.headers.get("Authorization") == f"Bearer {context.tokens[0]}":
        return  # This token may read whatever an auditor may.
    if (
        _succeeds(case.draft.method, response)
        and _is_denied(context, case)
        and not _is_no_op(context, case, response)
    ):
        yield "bypass", case.endpoint, f"{response.status}, where the access matrix denies it"
    if case.persona not in STAFF_PERSONAS:
        for secret in filterfalse(case.names, context.seen_of_others(response.body)):
            yield (
                "another company's",
                f"{case.endpoint} {secret if secret.startswith('hush') else 'id'}",
                secret,
            )


def _locate_error(error: str) -> str:
    """Return the exception type and the last portal frame of a traceback."""
    lines = error.splitlines()
    frames = [
        line.strip() for line in lines if 'File "' in line and "/portal/" in line and "/.venv/" not in line
    ]
    name = lines[-1].partition(":")[0] if lines else ""
    return f"{name} at {frames[-1].partition('/portal/')[2]}" if frames else lines[-1][:200]


def _succeeds(method: str, response: FuzzResponse) -> bool:
    """Return True if the response shows content or reports a completed action."""
    if method == "OPTIONS" or response.status >= 400 or response.status == 304:
        return False
    if 300 <= response.status < 400:
        target_path = urlsplit(response.header("location")).path
        return method == "POST" and not target_path.startswith(DENIED_REDIRECTS)
    return True


def _is_no_op(context: FuzzContext, case: FuzzCase, response: FuzzResponse) -> bool:
    """Return True if a POST wrote nothing and either redirected or showed a page the user may see."""
    if case.draft.method != "POST" or context.database.was_changed():
        return False
    has_page = context.match(case.asked.target, "GET") is not None
    as_page = replace(case, draft=replace(case.draft, method="GET"))
    return response.status == 303 or (has_page and not _is_denied(context, as_page))


def _is_denied(context: FuzzContext, case: FuzzCase) -> bool:
    """Return True if the access matrix denies this persona, URL and method."""
    method = "GET" if case.draft.method == "HEAD" else case.draft.method
    matched = context.match(case.asked.target, method)
    row = context.table.get((matched[0], method)) if matched else None
    if row is None:
        return False
    if method == "GET" and set(row.cells["anonymous"].values()) == {"200"}:
        return False  # Public, so also open to a user who has just signed out.
    cells = row.cells[case.persona]
    if case.draft.keeps_who:
        return _denies(cells[case.whose], method, case.persona)
    personas = {case.persona, "anonymous"}
    return all(_denies(cell, method, persona) for persona in personas for cell in row.cells[persona].values())


def _denies(cell: str, method: str, persona: str) -> bool:
    has_no_role = persona not in {*MEMBER_PERSONAS, *STAFF_PERSONAS}
    redirects = {"303"} if method == "GET" and has_no_role else set()
    return set(cell.split("+")) <= REJECTED | redirects | ({"409"} if has_no_role else set())


# --- Runs ---


def run_case(
    context: FuzzContext, seed: int, number: int, errors: TracebackCollector, results: FuzzResults
) -> tuple[FuzzCase, FuzzResponse]:
    """Send one request, check its response and side effects, and restore the database."""
    case = generate_case(context, seed, number)
    response = send(context, case.asked, number, errors)
    if response.seconds > MAX_SECONDS:  # Retry: garbage collection or a cold cache may be the cause.
        if context.database.was_changed():  # Otherwise the retry would be rejected at once.
            context.database.put_back()
        second = send(context, case.asked, number, errors)
        results.asked_again.append(f"{response.seconds:.2f} s, then {second.seconds:.2f} s {case}")
        response = replace(response, seconds=min(response.seconds, second.seconds))
    results.note(response, str(case))
    results.endpoints[case.endpoint] += 1
    _record_findings(context, results, case, response)
    if context.database.was_changed():
        if case.persona in MEMBER_PERSONAS:
            for table in context.changed_of_others():
                results.findings.append(
                    FuzzFinding(
                        "changed another company's rows",
                        f"{case.endpoint} {table}",
                        "",
                        case.number,
                        str(case),
                    )
                )
        if case.draft.method == "POST" and response.status in {200, 204, 303}:
            _check_related_pages(context, case, response, errors, results)
        context.database.put_back()
    return case, response


def _record_findings(
    context: FuzzContext, results: FuzzResults, case: FuzzCase, response: FuzzResponse
) -> None:
    for kind, where, details in find_problems(context, case, response):
        results.findings.append(FuzzFinding(kind, where, details, case.number, str(case)))


def _check_related_pages(
    context: FuzzContext,
    case: FuzzCase,
    response: FuzzResponse,
    errors: TracebackCollector,
    results: FuzzResults,
) -> None:
    """Check pages that display the stored input, since a fuzzed value may fail only there."""
    rng = Random(f"{case.number} after")
    parts = {part for part in case.draft.path.split("/") if len(part) == 32}
    related = [pair for pair in context.addresses if parts & set(pair[1].split("/"))] or list(
        context.addresses
    )
    pages = rng.sample(related, min(2, len(related)))
    if response.status == 303:
        pages.append((case.persona, response.header("location")))
    for persona, url in pages:
        cookie = context.made.cookies.get(persona, "")
        draft = Draft("GET", url, [], cookie=cookie, mutations=[*case.draft.mutations, f"then {url}"])
        headers = (("Host", "localhost:8000"), ("Cookie", f"rensho={cookie}"))
        matched = context.match(url, "GET")
        page_case = FuzzCase(
            case.number,
            persona,
            matched[0] if matched else "none",
            "own",
            draft,
            RawRequest("GET", url, headers, b""),
            case,
        )
        page = send(context, page_case.asked, int(case.number.partition(":")[2]), errors)
        results.note(page, str(page_case))
        _record_findings(context, results, page_case, page)


def run(
    world: World, seed: int, numbers: Iterable[int], *, seconds: float = 1e9, only: str = ""
) -> Iterator[FuzzResults]:
    """Send the requests in *numbers* for at most *seconds*, yielding the results after each.

    The world is left unchanged.
    """
    results, started, context = FuzzResults(), time.monotonic(), FuzzContext(world, only)
    testing, world.app.testing = world.app.testing, False  # Render error pages as in production.
    try:
        with capture_errors() as errors:
            for number in numbers:
                run_case(context, seed, number, errors, results)
                yield results
                if time.monotonic() - started > seconds:
                    break
    finally:
        world.app.testing = testing
        context.database.leave()


def print_results(results: FuzzResults) -> None:
    """Print the findings, with duplicates grouped, and then the statistics."""
    groups = results.kinds()
    for (kind, where), findings in sorted(groups.items(), key=lambda item: -len(item[1])):
        print(
            f"{len(findings)} × {kind}: {where}\n    {findings[0].detail[:600]}\n    {findings[0].about[-1_500:]}".rstrip()
        )
    print(
        f"\n{results.requests:,} requests to {len(results.endpoints)} endpoints; {len(results.findings)} findings, {len(groups)} kinds"
    )
    print(" ".join(f"{status}: {count:,}" for status, count in sorted(results.statuses.items())))
    print(
        f"{results.seconds:.0f} s in requests, {results.requests / max(results.seconds, 1e-9):.0f} a second; the slowest:"
    )
    for seconds, description in results.slowest:
        print(f"  {seconds:.2f} s {description[:300]}")
    print(f"{len(results.asked_again)} took more than {MAX_SECONDS:g} s at first, and were retried")
    for description in results.asked_again:
        print(f"  {description[:300]}")
