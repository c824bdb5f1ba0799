"""``flask --app wsgi portal …``: what is done from the command line."""

from __future__ import annotations

import json
import multiprocessing
import os
import shutil
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from contextvars import Context
from datetime import UTC, datetime
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any, NoReturn, TypeVar
from urllib.parse import urlsplit

import click
from flask import Flask, current_app
from flask.cli import AppGroup

from portal import db
from portal.audit.keys import LogKey
from portal.config import ROOT, Settings
from portal.jobs import queue
from portal.kernel.act import Act, system_act
from portal.kernel.errors import Invalid, NotFound, Refused
from portal.kernel.sentence import SOURCE, Sentence, fitting, say, say_n
from portal.notifications import given_up

F = TypeVar("F", bound=Callable[..., Any])

group = AppGroup("portal", help="Rensho: run it, rehearse a letter, check a letter.")


def init(app: Flask) -> None:
    """Register the commands on *app*."""
    app.cli.add_command(group)


def _settings() -> Settings:
    settings: Settings = current_app.extensions["rensho-settings"]
    return settings


def _language() -> str:
    """The terminal's language, of those the portal speaks."""
    wanted = os.environ.get("LC_ALL") or os.environ.get("LC_MESSAGES") or os.environ.get("LANG") or ""
    return fitting(wanted.partition(".")[0].partition("@")[0]) or SOURCE


def _tell(sentence: Sentence) -> None:
    click.echo(sentence.render(_language()))


def _complain(sentence: Sentence) -> None:
    click.echo(sentence.render(_language()), err=True)


def refuse_to_start(sentence: Sentence) -> NoReturn:
    """Leave with *sentence*. The status is 3: gunicorn takes any other for an accident and tries again."""
    _complain(sentence)
    sys.exit(3)


def _require_database() -> None:
    """Leave with a sentence unless the database is set up."""
    if not db.is_at_head(db.current()):
        _complain(
            say(
                "The database of this installation is not set up, or not at the newest migration. "
                "Run `flask --app wsgi portal init` first; to check a letter without it, use --offline."
            )
        )
        sys.exit(2)


def _fail(error: Refused) -> None:
    """Print a refusal as lines and leave with exit status 1."""
    _complain(error.sentence)
    if isinstance(error, Invalid):
        for problem in error.problems:
            click.echo(f"  {problem.where}: {problem.sentence.render(_language())}", err=True)
    sys.exit(1)


@group.command("init")
@click.option("--admin", metavar="EMAIL", help="invite this person as the first administrator")
@click.option("--name", default="", help="the administrator's name")
def init_(admin: str | None, name: str) -> None:
    """Bring the database to the newest migration, make missing keys, invite the first administrator."""
    db.migrate(db.current())
    _tell(say("The database is at the newest migration."))
    if admin:
        from portal.members import service as members

        try:
            link = db.run(
                members.create_first_administrator, system_act(datetime.now(UTC)), email=admin, name=name
            )
        except Refused as error:
            _fail(error)
        else:
            address = f"{_settings().base_url}/invitation/{link}"
            _tell(say("%(email)s sets a password at %(address)s", email=admin, address=address))


@group.command("worker")
@click.option("--once", is_flag=True, help="do what is due now, then stop")
@click.option("--again", is_flag=True, help="first have the jobs that were given up begun anew")
@click.option("--drop", is_flag=True, help="first forget the jobs that were given up; they stay undone")
def worker(once: bool, again: bool, drop: bool) -> None:
    """Deliver messages, seal letters, close rounds, sign checkpoints; until stopped."""
    _require_database()
    if again:
        db.run(queue.try_again, system_act(datetime.now(UTC)))
    if drop:
        db.run(given_up.drop, system_act(datetime.now(UTC)))
    if once:
        current_app.extensions["rensho-worker"]().drain()
        return
    _warn_of_the_seal()
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    first, *others = _workers(stop)
    for thread in others:
        thread.start()
    first.run()  # in the main thread, which gets the signals
    for thread in others:
        thread.join()


@group.command("bounces")
@click.argument("file", type=click.File("rb"))
def bounces(file: Any) -> None:
    """Read returned mail from FILE (a message or an mbox; - for standard input) and mark what came back.

    May be repeated with the same file.
    """
    from portal.notifications import bounces as returned
    from portal.notifications.dsn import MAX_BYTES

    _require_database()
    try:
        counts = returned.take_bounces(system_act(datetime.now(UTC)), file.read(MAX_BYTES + 1))
    except Refused as error:
        _fail(error)
    else:
        _tell(
            say(
                "Reports of failure: %(reports)s; marked now: %(marked)s, before: %(known)s, "
                "of no message of this portal: %(unknown)s.",
                **vars(counts),
            )
        )


@group.command("up")
@click.option("--workers", default=2, show_default=True, help="web worker processes")
def up(workers: int) -> None:
    """Web and worker together, with the demonstration if RENSHO_DEMO=yes; Ctrl-C stops all."""
    settings = _settings()
    port = urlsplit(settings.base_url).port or int(os.environ.get("PORT", "8000"))
    _require_free(port)
    _warn_of_the_seal()
    if not db.is_at_head(db.current()):
        db.migrate(db.current())
    lines: list[str] = []
    if settings.demo:
        from portal.rehearsal import demo

        lines = demo.ensure(datetime.now(UTC), current_app.extensions["rensho-house"])
    stop = threading.Event()
    threads = _workers(stop)
    _stop_like_ctrl_c()
    web = _start_web(settings, port, workers)
    try:
        _wait_for(port, web)
        for thread in threads:
            thread.start()  # not before: without the web, nothing is sent, sealed or signed either
        at = say("Rensho is at %(address)s (stop with Ctrl-C)", address=settings.base_url)
        click.echo(f"\n  {at.render(_language())}\n")
        for line in lines:
            click.echo(f"  {line}")
        sys.stdout.flush()
        web.join()
        sys.exit(web.exitcode)
    except KeyboardInterrupt:
        with suppress(OSError):  # the terminal may be gone
            click.echo()
            _tell(say("Stopping …"))
    finally:
        stop.set()
        _end(web)
        for thread in threads:
            if thread.ident is not None:
                thread.join(15)


def _warn_of_the_seal() -> None:
    """Say at the start that no letter can be sealed, or soon none: everything else goes on."""
    from portal.letters import checking

    for good, sentence in checking.seal_health(current_app.extensions["rensho-house"], datetime.now(UTC)):
        if not good:
            _complain(sentence)


def _workers(stop: threading.Event) -> list[threading.Thread]:
    """Threads, not begun yet, that do the work of this installation until *stop* is set."""
    return [
        threading.Thread(target=worker.run_forever, args=(stop,), name=f"worker {number}", daemon=True)
        for number, worker in enumerate(current_app.extensions["rensho-workers"](), start=1)
    ]


def _stop_like_ctrl_c() -> None:
    """A service manager's SIGTERM and a terminal that is closed stop like Ctrl-C; ``nohup`` is heeded."""
    numbers = [signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        numbers.append(signal.SIGHUP)

    def interrupt(_number: int, _frame: object) -> None:
        for number in numbers:  # a second one, in the middle of stopping, would leave the web server behind
            signal.signal(number, signal.SIG_IGN)
        raise KeyboardInterrupt

    for number in numbers:
        signal.signal(number, interrupt)


def _end(web: BaseProcess) -> None:
    """Let requests finish, but not for ever."""
    web.terminate()
    until = time.monotonic() + 15
    while web.is_alive() and time.monotonic() < until:  # join's own time-out does not survive an exec
        time.sleep(0.02)
    if web.is_alive() and web.pid is not None:
        os.killpg(web.pid, signal.SIGKILL)  # it is the leader of a session of its own


def _require_free(port: int) -> None:
    """Leave with a sentence if somebody listens at *port* already: its answers would pass for ours."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError as error:
            _complain(
                say(
                    "Port %(port)s of this machine cannot be used (%(reason)s); perhaps the portal runs "
                    "already. Stop what is there, or take another port: PORT=%(next)s make run",
                    port=port,
                    next=port + 1,
                    reason=error.strerror,
                )
            )
            sys.exit(1)


def _start_web(settings: Settings, port: int, workers: int) -> BaseProcess:
    """Gunicorn on both loopback addresses: browsers take either for ``localhost``."""
    words = [
        *("--chdir", str(ROOT), "--log-level", "warning"),
        *("--workers", str(workers), "--worker-class", "gthread", "--threads", "4", "--no-control-socket"),
        # Browsers do not repeat a form that meets a connection closed just then; the default is 2 s.
        *("--keep-alive", "75"),
        *("--graceful-timeout", "5"),  # a connection that is kept would hold up the stop otherwise
        *("--bind", f"127.0.0.1:{port}"),
        *(("--bind", f"[::1]:{port}") if _has_ipv6(port) else ()),
        "wsgi:app",
    ]
    db.current().dispose()  # no connection may be in two processes
    web = multiprocessing.get_context("fork").Process(target=Context().run, args=(_serve, settings, words))
    web.start()
    return web


def _serve(settings: Settings, words: list[str]) -> None:
    """Become gunicorn, with the portal that is loaded already: loading it is most of a start.

    Not so where something is open that does not survive a fork: a token (PKCS#11), the line to a bucket,
    system libraries of macOS.
    """
    from gunicorn.app.wsgiapp import run

    os.setsid()  # so that Ctrl-C reaches it only through us, after the worker has stopped
    os.environ["RENSHO_DATA"] = str(settings.data_dir)
    if sys.platform != "linux" or settings.seal_module or settings.files_at:
        os.execv(sys.executable, [sys.executable, "-m", "gunicorn", *words])  # noqa: S606 - our own command
    sys.argv = ["gunicorn", *words]
    run()


def _has_ipv6(port: int) -> bool:
    """Whether the port can be had on the loopback address of IPv6 too; some machines have none."""
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("::1", port))
    except OSError:
        return False
    return True


def _wait_for(port: int, web: BaseProcess) -> None:
    """Until the portal answers on this machine, whatever address people use to reach it."""
    from urllib.error import URLError
    from urllib.request import urlopen

    for _ in range(600):
        if not web.is_alive():
            _complain(say("The web server did not start; what it wrote above says why."))
            sys.exit(1)
        try:
            with urlopen(f"http://127.0.0.1:{port}/healthz", timeout=2):
                return
        except (URLError, OSError):
            time.sleep(0.05)


@group.group("sessions")
def sessions() -> None:
    """Who is signed in."""


@sessions.command("end")
@click.argument("email")
def sessions_end(email: str) -> None:
    """Sign the person with the address EMAIL out everywhere."""
    from portal.members import service as members

    ended = _with_person(email, members.end_sessions)
    _tell(say_n("%(n)s browser is signed out.", "%(n)s browsers are signed out.", ended))


@group.group("person")
def person() -> None:
    """People's accounts."""


@person.command("disable")
@click.argument("email")
def person_disable(email: str) -> None:
    """Disable the account of EMAIL: sessions end at once, seats rest, nobody signs in with it."""
    from portal.members import service as members

    _with_person(email, members.disable_person)
    _tell(say("The account of %(email)s is disabled.", email=email))


@person.command("enable")
@click.argument("email")
def person_enable(email: str) -> None:
    """Enable the account of EMAIL again."""
    from portal.members import service as members

    _with_person(email, members.enable_person)
    _tell(say("The account of %(email)s is enabled again.", email=email))


@person.command("forget-factors")
@click.argument("email")
def person_forget_factors(email: str) -> None:
    """Take away the second factors of EMAIL, who has lost them; new ones are set up at the next sign-in."""
    from portal.members import service as members

    _with_person(email, members.forget_factors)
    _tell(say("The second factors of %(email)s are taken away.", email=email))


def _with_person(email: str, use_case: Callable[..., Any]) -> Any:
    """Carry out *use_case* on the person with this address, as the portal itself."""
    from portal.identity import service as identity

    _require_database()
    act = system_act(datetime.now(UTC))
    try:
        found = db.read(lambda session, _act: identity.find_person(session, email), act)
        if found is None:
            raise NotFound(say("Nobody has an account with the address %(email)s.", email=email))
        return db.run(use_case, act, person_id=found.id)
    except Refused as error:
        _fail(error)


@group.command("rehearse")
@click.argument("members", type=click.Path(path_type=Path))
@click.argument("works", type=click.Path(path_type=Path))
@click.argument("out", type=click.Path(path_type=Path))
@click.option(
    "--brief", type=click.Path(path_type=Path), help="the letter's facts (default: the shipped example)"
)
@click.option(
    "--quorum",
    default="2/3",
    show_default=True,
    help="a fraction, a preset's name, or a rule file (TOML, JSON)",
)
@click.option("--approve", type=click.IntRange(min=0), help="only the first N members approve (default: all)")
@click.option(
    "--order",
    default="gojuon",
    show_default=True,
    type=click.Choice(["gojuon", "alphabetical", "category", "associations_first"]),
)
def rehearse(
    members: Path, works: Path, out: Path, brief: Path | None, quorum: str, approve: int | None, order: str
) -> None:
    """A whole campaign at once, from a members table and a folder of works lists, marked as a rehearsal."""
    from portal.rehearsal import rehearsal

    try:
        genuine = rehearsal.rehearse(
            members, works, out, brief=brief, quorum_rule=quorum, approve=approve, order=order,
            make_worker=current_app.extensions["rensho-make-worker"], language=_language(),
        )  # fmt: skip
    except Refused as error:
        _fail(error)
    else:
        sys.exit(0 if genuine else 1)


@group.command("verify")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--offline", is_flag=True, help="without this installation's register")
@click.option("--key", type=click.Path(path_type=Path), help="the log's verifier key (log.vkey)")
@click.option("--cert", type=click.Path(path_type=Path), help="the seal's certificate (seal.pem)")
@click.option("--proof", type=click.Path(path_type=Path), help="the letter's log proof (….tlog-proof)")
@click.option("--json", "as_json", is_flag=True, help="the verdict as JSON")
def verify(
    file: Path, offline: bool, key: Path | None, cert: Path | None, proof: Path | None, as_json: bool
) -> None:
    """Say whether FILE is a genuine letter; exit status 0 only if it is."""
    from portal.letters import checking

    _require_readable(file, key, cert, proof)
    if not offline:
        _require_database()
    checked = checking.check_file(
        file,
        house=current_app.extensions["rensho-house"],
        offline=offline,
        vkey=_text(key),
        certificate=_text(cert),
        proof=_text(proof),
    )
    language = _language()
    if as_json:
        click.echo(json.dumps(checked.as_json(language), ensure_ascii=False, indent=1))
    else:
        for line in checked.lines(language):
            click.echo(line)
    sys.exit(0 if checked.genuine else 1)


@group.command("verify-receipt")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--key", type=click.Path(path_type=Path), help="the log's verifier key (log.vkey)")
def verify_receipt(file: Path, key: Path | None) -> None:
    """Say whether FILE (a receipt: PDF, or JSON with proof) is of an answer in the log; if so, exit status 0.

    Needs no database. Without --key it is this installation's log, with its key of today: one that was given
    up may be in other hands, so a receipt from its time asks for it by --key.
    """
    from portal.signoffs import proving, proving_paper

    _require_readable(file, key)
    data = file.read_bytes()
    is_paper = data.startswith(b"%PDF-")
    document = _document(_embedded_receipt(data) if is_paper else data)
    own: LogKey = current_app.extensions["rensho-log-key"]
    vkey = (_text(key) or "") if key else own.vkey
    proved = proving_paper.check_paper(data, document, vkey) if is_paper else proving.check(document, vkey)
    for line in proved.lines(_language()):
        click.echo(line)
    sys.exit(0 if proved.holds else 1)


def _embedded_receipt(data: bytes) -> bytes:
    """The file that a receipt's PDF carries; nothing where there is none."""
    from portal.letters.verification_pdf import SealedPdf, Unreadable
    from portal.signoffs.receipt_paper import EMBEDDED

    try:
        return SealedPdf(data).embedded_files().get(EMBEDDED, b"")
    except Unreadable:
        return b""


def _document(data: bytes) -> dict[str, Any]:
    """The JSON object in *data*; an empty one where there is none, which the steps then say."""
    try:
        found = json.loads(data)
    except (ValueError, RecursionError):
        return {}
    return found if isinstance(found, dict) else {}


def _require_readable(*paths: Path | None) -> None:
    """Leave with a sentence and exit status 2 unless all of *paths* are files that can be read."""
    for path in filter(None, paths):
        if not path.is_file():
            _complain(say("There is no file %(path)s.", path=path))
            sys.exit(2)
        if not os.access(path, os.R_OK):
            _complain(say("You may not read the file %(path)s.", path=path))
            sys.exit(2)


def _text(path: Path | None) -> str | None:
    """A key's, certificate's or proof's text; what is not text is no such thing, which the steps then say."""
    return None if path is None else path.read_bytes().decode("utf-8", "replace").strip("\ufeff")


@group.command("doctor")
def doctor() -> None:
    """Check this installation: database, log, files, keys, clock; exit status 0 only if all is well.

    Begins with what /readyz tells, and says what is wrong; then reads the whole log and every file.
    """
    _require_database()
    language, act = _language(), system_act(datetime.now(UTC))
    # A log that does not continue what was signed is found twice, and told once.
    told: dict[str, bool] = {}
    for good, said in _findings(act):
        line = f"{'ok ' if good else 'BAD'} {said.render(language)}"
        if line not in told:
            click.echo(line)
        told[line] = good
    missing = [name for name in ("pdftotext", "pdfsig", "qpdf") if shutil.which(name) is None]
    if missing:
        _tell(say("    (useful and not here: %(programs)s)", programs=", ".join(missing)))
    sys.exit(0 if all(told.values()) else 1)


def _findings(act: Act) -> Iterator[tuple[bool, Sentence]]:
    """What the doctor finds, each with whether it is good; as it is found, for the files may take hours."""
    from portal.backup import named
    from portal.letters import checking
    from portal.operations import checks

    house = current_app.extensions["rensho-house"]
    yield from ((one.good, one.sentence) for one in checks.findings(house, act.at))
    yield from db.read(checking.health, act, house=house)
    yield from named.check(db.read(lambda session, _act: named.registered(session), act), house.files)
