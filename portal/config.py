"""Configuration from environment variables, validated at startup. An invalid setting stops the process.

Every variable is named ``RENSHO_…`` except ``DATABASE_URL`` and ``PORT``, which hosting platforms set.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo

from portal.core.paths import PACKAGE_DIR, get_default_data_dir

ROOT = PACKAGE_DIR.parent
SHARED_MEMORY_DIR = Path("/dev/shm")  # noqa: S108 - the directory created in it is checked to be private to this user
PREVIOUS_SECRET_FILE = "secret.before"  # noqa: S105 - a file name, not a secret
LOOPBACK = frozenset({"localhost", "127.0.0.1", "::1"})
MAX_WITNESSES = 14
"""Verifiers of a signed note must accept 16 signatures (C2SP signed-note); two may be the log's own."""


class InvalidSettingError(SystemExit):
    """A missing or invalid setting. The message names the variable and the expected value."""


@dataclass(frozen=True)
class Settings:
    """The installation's configuration.

    - ``base_url``: the public URL, without a trailing slash.
    - ``secret_also``: a second secret key, also accepted for cookies, forms and stored values.
    - ``mail``: ``inbox`` (files, shown on a page), or an ``smtp://`` or ``smtps://`` URL.
    - ``trusted_proxies``: the number of proxies whose ``X-Forwarded-For`` entry is trusted (0: none).
    - ``tsa_urls``: RFC 3161 timestamp authorities, tried in order.
    - ``anchor_urls``, ``witnesses``: the timestamp authorities and the witnesses (key and URL) that attest
      the log's daily checkpoint.
    - ``seal_p12``: the file with the seal key. Alternatively, the key is ``seal_key`` in the token
      ``seal_token`` of the PKCS#11 module ``seal_module``.
    - ``seal_passphrase``: the file's passphrase or the token's PIN.
    - ``seal_certificates``: a PEM file with the certificates that the token lacks.
    - ``files_at``, ``files_region``, ``files_key``, ``files_secret``: the URL, region and credentials of an
      S3 bucket. If the URL is empty, files are stored in ``data_dir``.
    - ``private_providers``: allow members' identity providers on private networks.
    - ``correction_hours``: how long members may object to a correction of the text under vote.
    - ``log``: the output on standard error: ``warnings``, ``lines`` (one readable line per request and job)
      or ``json``.
    - ``metrics_token``: the token required to read the Prometheus metrics; empty disables them.
    - ``statement_seconds``, ``lock_seconds``, ``idle_seconds``: PostgreSQL's timeouts for statements, lock
      waits and idle transactions; 0 disables a timeout.
    """

    data_dir: Path
    database_url: str
    secret_key: str = field(repr=False)
    secret_also: str = field(default="", repr=False)
    base_url: str = "http://localhost:8000"
    mail: str = "inbox"
    mail_from: str = "portal@association.example"
    trusted_proxies: int = 0
    tsa_urls: tuple[str, ...] = ()
    anchor_urls: tuple[str, ...] = ()
    witnesses: tuple[tuple[str, str], ...] = ()
    timezone: str = "Asia/Tokyo"
    seal_p12: Path | None = None
    seal_module: Path | None = None
    seal_token: str = ""
    seal_key: str = ""
    seal_certificates: Path | None = None
    seal_passphrase: str = field(default="", repr=False)
    files_at: str = ""
    files_region: str = "us-east-1"
    files_key: str = ""
    files_secret: str = field(default="", repr=False)
    log_origin: str = ""
    private_providers: bool = False
    correction_hours: int = 48
    log: str = "warnings"
    metrics_token: str = field(default="", repr=False)
    statement_seconds: int = 60
    lock_seconds: int = 10
    idle_seconds: int = 60
    rehearsal: bool = False
    demo: bool = False
    is_timezone_fixed: bool = False
    """Whether ``timezone`` overrides the association's own choice, rather than being its default."""

    @property
    def secrets(self) -> tuple[str, ...]:
        """The current secret key, followed by the second one that is accepted during key rotation."""
        return (self.secret_key, self.secret_also) if self.secret_also else (self.secret_key,)

    @property
    def secure(self) -> bool:
        """Whether the portal is served over HTTPS."""
        return self.base_url.startswith("https://")

    @property
    def hosts(self) -> frozenset[str]:
        """The allowed host names, without port: the host of ``base_url``.

        In local development all loopback names are allowed and no others, which prevents DNS rebinding.
        """
        host = urlsplit(self.base_url).hostname or ""
        return LOOPBACK if host in LOOPBACK else frozenset({host})

    @property
    def local(self) -> bool:
        """Whether the base URL is a loopback address."""
        return self.hosts == LOOPBACK

    @property
    def is_local_without_proxy(self) -> bool:
        """Whether the base URL is a loopback address and no proxy is trusted."""
        return self.local and not self.trusted_proxies

    @property
    def shows_inbox(self) -> bool:
        """Whether the inbox page is enabled: mail is stored as files and the portal is local only.

        Always False behind a proxy, where every request appears to come from this machine.
        """
        return self.mail == "inbox" and self.is_local_without_proxy

    @property
    def keys_dir(self) -> Path:
        return self.data_dir / "keys"

    @property
    def files_dir(self) -> Path:
        return self.data_dir / "files"

    @property
    def passing_dir(self) -> Path:
        """The directory of temporary uploads and downloads, which are retained for a few days."""
        return self.data_dir / "passing"

    @property
    def metrics_dir(self) -> Path:
        """The directory of this machine's per-process metrics files, in shared memory if available.

        The files are memory-mapped, so writing to them on a full disk would kill the process.
        """
        name = sha256(str(self.data_dir).encode()).hexdigest()[:16]
        return (
            SHARED_MEMORY_DIR / f"rensho-{os.getuid()}-{name}"
            if SHARED_MEMORY_DIR.is_dir()
            else self.data_dir / "metrics"
        )

    @property
    def outbox_dir(self) -> Path:
        return self.data_dir / "outbox"

    @property
    def origin(self) -> str:
        """The log's origin (C2SP tlog-checkpoint): a URL without a scheme, with a suffix in a rehearsal."""
        host = self.log_origin or urlsplit(self.base_url).netloc + "/log"
        return host + "/rehearsal" if self.rehearsal else host


def _load_secret_key(env: Mapping[str, str], data_dir: Path) -> str:
    """Return the configured secret key, or one generated on first start and stored with the keys."""
    secret = env.get("RENSHO_SECRET_KEY")
    if secret is not None:
        if len(secret) < 32:
            raise InvalidSettingError(
                "RENSHO_SECRET_KEY must be at least 32 characters long. Use a random value."
            )
        return secret
    path = data_dir / "keys" / "secret"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        try:
            handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        except FileExistsError:  # Another process starting at the same time created it first.
            return path.read_text()
        with os.fdopen(handle, "w") as file:
            file.write(os.urandom(32).hex())
    return path.read_text()


def _load_fallback_secret(env: Mapping[str, str], data_dir: Path) -> str:
    """Return the second accepted secret key: from the environment, or retired by `rensho secret change`."""
    secret = _read_secret(env, "RENSHO_SECRET_KEY_ALSO")
    if secret and len(secret) < 32:
        raise InvalidSettingError("RENSHO_SECRET_KEY_ALSO must be at least 32 characters long.")
    previous_path = data_dir / "keys" / PREVIOUS_SECRET_FILE
    return (
        secret
        or ("RENSHO_SECRET_KEY" not in env and previous_path.exists() and previous_path.read_text())
        or ""
    )


def _read_int(env: Mapping[str, str], name: str, default: int) -> int:
    text = env.get(name, str(default))
    if not re.fullmatch(r"\d{1,3}", text):
        raise InvalidSettingError(f"{name} is “{text}”; it must be a whole number.")
    return int(text)


def _read_path(env: Mapping[str, str], name: str) -> Path | None:
    text = env.get(name)
    if text is None:
        return None
    if not Path(text).is_file():
        raise InvalidSettingError(f"{name} names a file that does not exist: {text}")
    return Path(text).resolve()


def _read_secret(env: Mapping[str, str], name: str) -> str:
    """Read a secret from the variable *name*, or from the file that *name*_FILE points to."""
    path = _read_path(env, f"{name}_FILE")
    if path is None:
        return env.get(name, "")
    if name in env:
        raise InvalidSettingError(f"Set {name} or {name}_FILE, not both.")
    try:
        return path.read_text().rstrip("\r\n")
    except (OSError, ValueError) as error:
        raise InvalidSettingError(f"{name}_FILE names a file that cannot be read as text.") from error


def _read_metrics_token(env: Mapping[str, str]) -> str:
    token = _read_secret(env, "RENSHO_METRICS_TOKEN")
    if token and len(token) < 32:
        raise InvalidSettingError(
            "RENSHO_METRICS_TOKEN must be at least 32 characters long. Use a random value."
        )
    return token


def _read_bucket_settings(env: Mapping[str, str]) -> dict[str, str]:
    """Read the S3 storage settings (``RENSHO_FILES…``). Return an empty dict if no bucket is set."""
    url, key, secret = (
        env.get("RENSHO_FILES", "").rstrip("/"),
        env.get("RENSHO_FILES_KEY", ""),
        _read_secret(env, "RENSHO_FILES_SECRET"),
    )
    if not url:
        return {}
    parts = urlsplit(url)
    has_extra_parts = parts.username is not None or parts.query or parts.fragment
    if (
        parts.scheme not in {"http", "https"}
        or has_extra_parts
        or not parts.hostname
        or not parts.path.strip("/")
    ):
        raise InvalidSettingError(
            "RENSHO_FILES must be a bucket URL, such as https://s3.example/bucket or "
            "https://s3.example/bucket/folder, without a user name or password."
        )
    if not key or not secret:
        raise InvalidSettingError(
            "RENSHO_FILES also requires RENSHO_FILES_KEY and RENSHO_FILES_SECRET (or its _FILE variable)."
        )
    region = env.get("RENSHO_FILES_REGION", "us-east-1")
    return {"files_at": url, "files_region": region, "files_key": key, "files_secret": secret}


def _is_http_url(url: str) -> bool:
    return urlsplit(url).scheme in {"http", "https"} and bool(urlsplit(url).hostname)


def _read_tsa_urls(env: Mapping[str, str], name: str) -> tuple[str, ...]:
    urls = tuple(env.get(name, "").split())
    for url in urls:
        if not _is_http_url(url):
            raise InvalidSettingError(f"{name} contains “{url}”; use URLs such as https://tsa.example")
    return urls


def _read_witnesses(env: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
    tokens = env.get("RENSHO_LOG_WITNESSES", "").split()
    if len(tokens) % 2 or len(tokens) > 2 * MAX_WITNESSES or not all(map(_is_http_url, tokens[1::2])):
        raise InvalidSettingError(
            f"RENSHO_LOG_WITNESSES must list at most {MAX_WITNESSES} witnesses, each as its key, a space and "
            "its URL: witness.example+1a2b3c4d+BA… https://witness.example"
        )
    return tuple(zip(tokens[::2], tokens[1::2], strict=True))


def _read_choice(env: Mapping[str, str], name: str, choices: tuple[str, ...]) -> str:
    """Read a variable that must be one of *choices*. The first choice is the default."""
    text = env.get(name, choices[0])
    if text not in choices:
        raise InvalidSettingError(f"{name} is “{text}”; it must be one of: {', '.join(choices)}.")
    return text


def _read_bool(env: Mapping[str, str], name: str) -> bool:
    text = env.get(name, "no")
    if text not in {"yes", "no", "1", "0"}:
        raise InvalidSettingError(f"{name} is “{text}”; it must be yes or no.")
    return text in {"yes", "1"}


def from_environment(env: Mapping[str, str] | None = None) -> Settings:
    """Load the settings from *env*, by default the process environment.

    Raises `InvalidSettingError` with a message that names the variable.
    """
    env = os.environ if env is None else env
    data_dir = Path(env.get("RENSHO_DATA", get_default_data_dir())).resolve()
    data_dir.mkdir(parents=True, exist_ok=True)
    base_url = env.get("RENSHO_BASE_URL", f"http://localhost:{env.get('PORT', '8000')}").rstrip("/")
    if not _is_http_url(base_url):
        raise InvalidSettingError(
            f"RENSHO_BASE_URL is “{base_url}”; use a URL such as https://portal.association.example"
        )
    mail = env.get("RENSHO_MAIL", "inbox")
    if mail != "inbox" and urlsplit(mail).scheme not in {"smtp", "smtps"}:
        raise InvalidSettingError(
            f"RENSHO_MAIL is “{mail}”; it must be inbox, smtp://host:port or smtps://host:port"
        )
    timezone = env.get("RENSHO_TIMEZONE", "Asia/Tokyo")
    try:
        ZoneInfo(timezone)
    except (KeyError, ValueError, OSError) as error:
        raise InvalidSettingError(
            f"RENSHO_TIMEZONE is “{timezone}”; use a time zone such as Asia/Tokyo"
        ) from error
    p12, module = _read_path(env, "RENSHO_SEAL_P12"), _read_path(env, "RENSHO_SEAL_MODULE")
    if p12 and module:
        raise InvalidSettingError("Set RENSHO_SEAL_P12 or RENSHO_SEAL_MODULE, not both.")
    return Settings(
        data_dir=data_dir,
        database_url=env.get("DATABASE_URL", f"sqlite:///{data_dir / 'rensho.db'}"),
        secret_key=_load_secret_key(env, data_dir),
        secret_also=_load_fallback_secret(env, data_dir),
        base_url=base_url,
        mail=mail,
        mail_from=env.get("RENSHO_MAIL_FROM", "portal@association.example"),
        trusted_proxies=_read_int(env, "RENSHO_TRUSTED_PROXIES", 0),
        tsa_urls=_read_tsa_urls(env, "RENSHO_TSA_URLS"),
        anchor_urls=_read_tsa_urls(env, "RENSHO_LOG_ANCHORS"),
        witnesses=_read_witnesses(env),
        timezone=timezone,
        is_timezone_fixed="RENSHO_TIMEZONE" in env,
        seal_p12=p12,
        seal_module=module,
        seal_token=env.get("RENSHO_SEAL_TOKEN", ""),
        seal_key=env.get("RENSHO_SEAL_KEY", ""),
        seal_certificates=_read_path(env, "RENSHO_SEAL_CERTIFICATES"),
        seal_passphrase=_read_secret(env, "RENSHO_SEAL_PASSPHRASE"),
        **_read_bucket_settings(env),
        log_origin=env.get("RENSHO_LOG_ORIGIN", ""),
        private_providers=_read_bool(env, "RENSHO_PRIVATE_PROVIDERS"),
        correction_hours=_read_int(env, "RENSHO_CORRECTION_HOURS", 48),
        metrics_token=_read_metrics_token(env),
        log=_read_choice(env, "RENSHO_LOG", ("warnings", "lines", "json")),
        statement_seconds=_read_int(env, "RENSHO_STATEMENT_SECONDS", 60),
        lock_seconds=_read_int(env, "RENSHO_LOCK_SECONDS", 10),
        idle_seconds=_read_int(env, "RENSHO_IDLE_SECONDS", 60),
        rehearsal=_read_bool(env, "RENSHO_REHEARSAL"),
        demo=_read_bool(env, "RENSHO_DEMO"),
    )
