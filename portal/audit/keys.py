"""The log's key on disk, and beside it what it signed last.

The key can be changed: the one before then signs beside the new one for as long as its file is there, so that
whoever checks with either goes on (C2SP signed-note: signatures of unknown keys are passed over).

``checkpoint.last`` remembers the last checkpoint outside the database, so that a database put back
from an old copy is noticed: it would otherwise sign a second history (C2SP tlog-checkpoint: "A log
MUST not sign any checkpoint which is inconsistent with any checkpoint it previously signed").
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

from portal.audit.signed_note import Checkpoint, NoteError, Signer, Verifier, open_checkpoint, sign_checkpoint
from portal.core.i18n.messages import msg
from portal.core.ids import new_id

REHEARSAL = "/rehearsal"
"""How the origin of a rehearsal's log ends."""
BEFORE = "log.seed.before"
"""The seed of the key before, while that still signs."""
EARLIER = "log.earlier"
"""The verifier keys of all that signed this log before, a line each, the first one first."""


@dataclass(frozen=True)
class LogKey:
    """The signer and the file that remembers its last checkpoint."""

    signer: Signer
    memory: Path
    beside: Signer | None = None
    """The key before, which signs too for a time."""
    earlier: tuple[Verifier, ...] = ()
    """All that signed this log before, the first one first."""

    @property
    def origin(self) -> str:
        return self.signer.name

    @property
    def verifier(self) -> Verifier:
        return self.signer.verifier

    @property
    def vkey(self) -> str:
        """The verifier key as text: what is published, printed and compared."""
        return self.verifier.vkey

    @property
    def verifiers(self) -> tuple[Verifier, ...]:
        """Every key by which a checkpoint of this log may be signed; that of today first."""
        return (self.verifier, *self.earlier)

    @property
    def first(self) -> Verifier:
        """The key that the log began with."""
        return self.earlier[0] if self.earlier else self.verifier

    def sign(self, size: int, root: bytes) -> str:
        """The signed checkpoint over *size* entries with this *root*."""
        return sign_checkpoint(self.signer, size, root, *([self.beside] if self.beside else []))

    def last(self) -> Checkpoint | None:
        """The last checkpoint signed, as remembered here; None if there is none yet.

        Raises `NoteError` if the file is not one signed by a key of this log.
        """
        try:
            note = self.memory.read_text(encoding="utf-8")
        except FileNotFoundError:
            return None
        return open_checkpoint(note, *self.verifiers)

    def remember(self, note: str) -> None:
        """Keep this signed checkpoint as the last one; on disk when this returns."""
        write_whole(self.memory, note.encode(), 0o644, replace=True)


def load_or_make_signer(path: Path, origin: str) -> LogKey:
    """The key whose 32-byte seed is in *path* as 64 hexadecimal digits; made if there is no such file.

    Two processes may do this at once; both get the same key. *origin* becomes the key's name.
    Raises `NoteError` if the file holds something else or the origin cannot be a name.
    """
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        write_whole(path, os.urandom(32).hex().encode() + b"\n", 0o600, replace=False)
    signer, before, earlier = _signer(path, origin), path.with_name(BEFORE), path.with_name(EARLIER)
    beside = _signer(before, origin) if before.exists() else None
    if beside is not None and beside.verifier == signer.verifier:
        beside = None  # a change that was cut off before the new key was there
    lines = earlier.read_text(encoding="utf-8").splitlines() if earlier.exists() else []
    verifiers = tuple(one for one in map(Verifier.parse, lines) if one != signer.verifier)
    return LogKey(signer, path.with_name("checkpoint.last"), beside, verifiers)


def _signer(path: Path, origin: str) -> Signer:
    try:
        seed = bytes.fromhex(path.read_text(encoding="ascii"))
    except ValueError:
        seed = b""
    if len(seed) != 32:
        raise NoteError(msg("The log’s key file does not hold 64 hexadecimal digits."))
    return Signer(origin, seed)


def change_key(path: Path, origin: str) -> LogKey:
    """Put a new key in the place of that in *path*; the old one goes on signing beside it.

    Processes that run keep what they have read, so each has to be started anew. Raises `NoteError` while the
    key before the old one still signs: no more than two do at a time.
    """
    now = load_or_make_signer(path, origin)
    before = path.with_name(BEFORE)
    if now.beside is not None:
        raise NoteError(
            msg(
                "The key before this one still signs too. Remove %(file)s first.",
                file=before,
            )
        )
    # In this order, so that nothing is lost wherever it is cut off: the old key is known, kept, and replaced.
    known = "".join(f"{one.vkey}\n" for one in (*now.earlier, now.verifier))
    write_whole(path.with_name(EARLIER), known.encode(), 0o644, replace=True)
    write_whole(before, path.read_bytes(), 0o600, replace=True)
    write_whole(path, os.urandom(32).hex().encode() + b"\n", 0o600, replace=True)
    return load_or_make_signer(path, origin)


def settled_origin(path: Path, wanted: str, *, insisted: bool) -> str:
    """The origin of the log whose seed is in *path*: settled at the first start, kept in ``log.origin``.

    A log keeps its name for life, because everything it signed carries it; the address at which the
    portal is reached may change. *insisted*: somebody asked for *wanted* and not just for an address.
    Raises `NoteError` where that, or the mark of a rehearsal, contradicts what has been signed.
    """
    kept, memory = path.with_name("log.origin"), path.with_name("checkpoint.last")
    chosen = _first_line(kept) or _first_line(memory) or wanted
    if wanted != chosen and (insisted or wanted.endswith(REHEARSAL) != chosen.endswith(REHEARSAL)):
        if memory.exists():
            raise NoteError(
                msg(
                    "The log of this installation is called %(settled)s and has signed under that name, so "
                    "it cannot become %(wanted)s. Take back RENSHO_LOG_ORIGIN or RENSHO_REHEARSAL, or begin "
                    "another installation in another folder (RENSHO_DATA).",
                    settled=chosen,
                    wanted=wanted,
                )
            )
        chosen = wanted
    if _first_line(kept) != chosen:
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        write_whole(kept, f"{chosen}\n".encode(), 0o644, replace=True)
    return chosen


def _first_line(path: Path) -> str | None:
    try:
        return path.read_text(encoding="utf-8").partition("\n")[0] or None
    except (FileNotFoundError, UnicodeDecodeError):
        return None


def write_whole(path: Path, data: bytes, mode: int, *, replace: bool) -> None:
    """Write a file that is never seen half-written; without *replace*, the first writer wins."""
    draft = path.with_name(f".{path.name}.{new_id()}")
    handle = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        if replace:
            draft.replace(path)
        else:
            try:
                os.link(draft, path)
            except FileExistsError:
                return
        _sync_folder(path.parent)
    finally:
        draft.unlink(missing_ok=True)


def _sync_folder(folder: Path) -> None:
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
