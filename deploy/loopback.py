"""Run the high-availability topology as local processes: ``python deploy/loopback.py FOLDER``.

It consists of a TLS proxy, two web nodes, two workers, PostgreSQL with a synchronous standby, and a bucket
for files. Each node has its own folder with a copy of the keys; nodes share only the database and the bucket.

The processes are the ones a real deployment runs. Commands come from the systemd units in this folder, the
proxy uses nginx.conf (or Caddyfile), and the databases are set up by the scripts of compose.yaml. Requires
nginx or Caddy, PostgreSQL and MinIO.
"""

import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal, Self
from urllib.request import HTTPSHandler, ProxyHandler, build_opener

ROOT = Path(__file__).resolve().parent.parent
NODES = ("web1", "web2", "worker1", "worker2")
BUCKET_KEY, BUCKET_SECRET = "portal", "a secret of this topology"
DATABASE_PASSWORD, ADMIN_PASSWORD, REPLICATION_PASSWORD = "for-the-portal", "for-the-admin", "for-the-standby"
STARTUP_TIMEOUT = 60.0
"""Seconds to wait for each process to respond after it starts."""


def find_program(name: str) -> str:
    """Return a program's path, also searching Debian's PostgreSQL folders. Raises `FileNotFoundError`."""
    on_path = shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin")
    candidates = sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    if on_path is None and not candidates:
        raise FileNotFoundError(f"{name} is not installed")
    return on_path or str(candidates[-1])


def find_free_port() -> int:
    """Return an unused local TCP port."""
    with closing(socket.socket()) as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
    return port


def wait_until(what: str, until: Callable[[], bool], seconds: float = STARTUP_TIMEOUT) -> float:
    """Wait for *until* to return True, and return the seconds elapsed. Raises `TimeoutError`."""
    started = time.monotonic()
    while not until():
        if time.monotonic() - started > seconds:
            raise TimeoutError(f"{what}: not within {seconds:g} seconds")
        time.sleep(0.05)
    return time.monotonic() - started


def list_child_pids(pid: int) -> list[int]:
    """Return the IDs of the child processes of *pid*."""
    result = subprocess.run([find_program("pgrep"), "-P", str(pid)], check=False, capture_output=True)  # noqa: S603 - fixed command
    return [int(child) for child in result.stdout.split()]


def _read_deploy_file(name: str) -> str:
    """Read a file in ``deploy/``. A process that runs as another user may be unable to open it."""
    return (ROOT / "deploy" / name).read_text("utf-8")


@dataclass
class Topology:
    """A deployment in *folder*, as a context manager that starts and stops all of its processes.

    The processes are named ``primary``, ``standby``, ``bucket``, ``proxy`` and the *nodes*, which are ``web``
    or ``worker`` followed by a number. *database* is ``pair`` (PostgreSQL with a synchronous standby),
    ``postgres`` (no standby) or ``sqlite``. If *apart* is false, the nodes share one folder, as on a single
    machine, and need no bucket.
    """

    folder: Path
    nodes: Sequence[str] = NODES
    database: Literal["pair", "postgres", "sqlite"] = "pair"
    apart: bool = True
    proxy: str = "nginx"
    """Either ``nginx`` or ``caddy``."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """Extra environment variables for every node."""
    ports: dict[str, int] = field(default_factory=dict)
    processes: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)
    _end: ExitStack = field(default_factory=ExitStack)

    @property
    def url(self) -> str:
        """The portal's public URL."""
        return f"https://localhost:{self.ports['proxy']}"

    @property
    def trust(self) -> ssl.SSLContext:
        """A client TLS context that trusts only the proxy certificate generated for this run."""
        return ssl.create_default_context(cafile=str(self.folder / "tls.pem"))

    def __enter__(self) -> Self:
        self.folder.mkdir(parents=True, exist_ok=True)
        self.folder.chmod(0o755)  # Under root, PostgreSQL runs as another user.
        self._end.callback(self._stop)
        try:
            names = ("primary", "standby", "bucket", "proxy", "redirect", *self.nodes)
            self.ports = {name: find_free_port() for name in names}
            if self.apart:
                self._start_bucket()
            if self.database != "sqlite":
                self._start_databases()
            self._make_nodes()
            for name in self.nodes:
                self.start(name)
            self._start_proxy()
            wait_until("the portal", self.answers)
        except BaseException:
            self._end.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._end.close()

    # --- Placement of processes (subclasses may override) ---

    def at(self, name: str) -> str:  # noqa: ARG002 - for subclasses
        """Return the IP address that a process listens on."""
        return "127.0.0.1"

    def within(self, name: str) -> Sequence[str]:  # noqa: ARG002 - for subclasses
        """Return a prefix for a process's command. A prefix must switch to the database user itself."""
        return ()

    # --- Operations ---

    def answers(self, path: str = "/readyz") -> bool:
        """Return True if *path* responds with status 200 through the proxy."""
        direct = build_opener(ProxyHandler({}), HTTPSHandler(context=self.trust))
        try:
            with direct.open(self.url + path, timeout=5) as response:
                return bool(response.status == 200)
        except OSError:
            return False

    def living(self) -> set[int]:
        """Return the process IDs of the running gunicorn workers and background workers."""
        started = {name: self.processes[name] for name in self.nodes if self.processes[name].poll() is None}
        return {
            pid
            for name, process in started.items()
            for pid in (list_child_pids(process.pid) if name.startswith("web") else [process.pid])
        }

    def kill(self, name: str) -> None:
        """Kill a process and its children at once, to simulate a power failure."""
        process = self.processes.pop(name)
        os.killpg(process.pid, signal.SIGSTOP)
        # PostgreSQL's children leave the process group, and would close their connections cleanly.
        for child in list_child_pids(process.pid):
            with suppress(ProcessLookupError):
                os.kill(child, signal.SIGKILL)
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def promote(self) -> None:
        """Promote the standby to primary."""
        self._postgres("pg_ctl", "promote", "-D", str(self.folder / "standby"), "-w")

    def start(self, name: str) -> None:
        """Start or restart a node, without waiting until it is ready."""
        unit = _read_deploy_file(f"rensho-{name.rstrip('0123456789')}@.service")
        line = next(line for line in unit.splitlines() if line.startswith("ExecStart="))
        address = f"{self.at(name)}:{self.ports[name]}"
        _python, *args = line.removeprefix("ExecStart=").replace("127.0.0.1:%i", address).split()
        self._run(name, [sys.executable, *args], cwd=ROOT, env=self.environment(name))

    def environment(self, name: str) -> dict[str, str]:
        """Return the environment variables of a node."""
        env = {key: value for key, value in os.environ.items() if not key.startswith("RENSHO_")}
        env |= {
            "RENSHO_DATA": str(self.folder / (name if self.apart else "data")),
            "RENSHO_SECRET_KEY": "the same for all nodes of this topology",
            "RENSHO_BASE_URL": self.url,
            "RENSHO_TRUSTED_PROXIES": "1",
        }
        if self.database != "sqlite":
            # List both hosts: the portal connects to whichever is writable.
            hosts = "&".join(f"host={self.at(host)}:{self.ports[host]}" for host in ("primary", "standby"))
            choice = "target_session_attrs=read-write&connect_timeout=3"
            env["DATABASE_URL"] = f"postgresql://rensho:{DATABASE_PASSWORD}@/rensho?{hosts}&{choice}"
        if self.apart:
            env["RENSHO_FILES"] = f"http://{self.at('bucket')}:{self.ports['bucket']}/rensho"
            env["RENSHO_FILES_KEY"], env["RENSHO_FILES_SECRET"] = BUCKET_KEY, BUCKET_SECRET
        return env | dict(self.settings)

    def portal(self, *words: str, check: bool = True) -> str:
        """Run a ``portal`` command on the first node and return its output.

        Raises `subprocess.CalledProcessError` if it fails and *check* is true.
        """
        command = [sys.executable, "-m", "flask", "--app", "wsgi", "portal", *words]
        run = subprocess.run(  # noqa: S603 - fixed command
            command, cwd=ROOT, env=self.environment(self.nodes[0]), check=check, stdout=subprocess.PIPE
        )
        return run.stdout.decode()

    # --- Processes ---

    def _run(
        self, name: str, command: Sequence[str], *, env: Mapping[str, str], cwd: Path, user: str | None = None
    ) -> None:
        prefix = self.within(name)
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(  # noqa: S603 - fixed command
                [*prefix, *command],
                env=env,
                cwd=cwd,
                stdout=log,
                stderr=log,
                user=None if prefix else user,
                start_new_session=True,
            )

    def _start_bucket(self) -> None:
        port = self.ports["bucket"]
        (self.folder / "bucket" / "rensho").mkdir(parents=True)
        env = {
            **os.environ,
            "HOME": str(self.folder),
            "MINIO_ROOT_USER": BUCKET_KEY,
            "MINIO_ROOT_PASSWORD": BUCKET_SECRET,
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
        }
        address = f"{self.at('bucket')}:{port}"
        command = [find_program("minio"), "server", "--address", address, str(self.folder / "bucket")]
        self._run("bucket", command, env=env, cwd=self.folder)

    @property
    def owner(self) -> str | None:
        """The user that runs PostgreSQL, or None for the current user."""
        return "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root.

    @property
    def _database_environment(self) -> dict[str, str]:
        """The environment that the PostgreSQL container image provides to our scripts."""
        return {
            "PATH": f"{Path(find_program('postgres')).parent}:{os.environ['PATH']}",
            "LC_ALL": "C.UTF-8",
            "PGPASSWORD": ADMIN_PASSWORD,
            "DATABASE_PASSWORD": DATABASE_PASSWORD,
            "REPLICATION_PASSWORD": REPLICATION_PASSWORD,
            "PGHOST": self.at("primary"),
            "PGPORT": str(self.ports["primary"]),
        }

    def _postgres(self, name: str, *words: str, given: str | None = None, **more: str) -> None:
        subprocess.run(  # noqa: S603 - fixed command
            [find_program(name), *words],
            check=True,
            user=self.owner,
            cwd=self.folder,
            stdout=subprocess.DEVNULL,
            env=self._database_environment | more,
            input=given and given.encode(),
        )

    def sql(self, statement: str) -> str:
        """Run a statement as PostgreSQL's superuser, and return its output."""
        command = [find_program("psql"), "-U", "postgres", "-AtXc", statement, "postgres"]
        result = subprocess.run(command, check=True, stdout=subprocess.PIPE, env=self._database_environment)  # noqa: S603 - fixed command
        return result.stdout.decode().strip()

    def _options(self, name: str) -> list[str]:
        return ["-p", str(self.ports[name]), "-c", f"listen_addresses={self.at(name)}", "-k", ""]

    def _await_database(self, name: str) -> None:
        probe = [find_program("pg_isready"), "-q", "-h", self.at(name), "-p", str(self.ports[name])]
        wait_until(name, lambda: subprocess.run(probe, check=False).returncode == 0)  # noqa: S603 - fixed command

    def _start_databases(self) -> None:
        names = ("primary", "standby") if self.database == "pair" else ("primary",)
        folders = {name: self.folder / name for name in names}
        for folder in folders.values():
            folder.mkdir(mode=0o700)
            if self.owner:
                shutil.chown(folder, self.owner)
        password = self.folder / "password"
        password.write_text(ADMIN_PASSWORD)
        args = ["-U", "postgres", "-A", "scram-sha-256", f"--pwfile={password}", "-E", "UTF8"]
        self._postgres("initdb", "-D", str(folders["primary"]), *args)
        with (folders["primary"] / "pg_hba.conf").open("a") as rules:
            rules.write("host all all samenet scram-sha-256\n")  # The image accepts any host.
        command = [find_program("postgres"), "-D", str(folders["primary"]), *self._options("primary")]
        self._run("primary", command, env=self._database_environment, cwd=self.folder, user=self.owner)
        self._await_database("primary")
        self._postgres("sh", given=_read_deploy_file("primary.sh"), PGDATA=str(folders["primary"]))
        self.sql("SELECT pg_reload_conf()")  # The image restarts the server here.
        if self.database == "pair":
            self.start_standby()

    def start_standby(self) -> None:
        """Start or restart the standby and wait until it is in sync. An empty one copies the primary."""
        folder, primary = self.folder / "standby", (self.at("primary"), str(self.ports["primary"]))
        command = ["sh", "-c", _read_deploy_file("standby.sh"), "standby", *primary]
        env = self._database_environment | {"PGDATA": str(folder)}
        self._run("standby", [*command, *self._options("standby")], env=env, cwd=self.folder, user=self.owner)
        self._await_database("standby")
        wait_until("the standby", lambda: self.sql("SELECT sync_state FROM pg_stat_replication") == "sync")

    def _make_nodes(self) -> None:
        self.portal("init")
        first, *others = self.nodes
        for name in others if self.apart else ():
            shutil.copytree(self.folder / first / "keys", self.folder / name / "keys")

    def _start_proxy(self) -> None:
        certificate, key = self.folder / "tls.pem", self.folder / "tls.key"
        subprocess.run(  # noqa: S603 - fixed command
            [
                find_program("openssl"),
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-days",
                "2",
                "-subj",
                "/CN=localhost",
                "-addext",
                "subjectAltName=DNS:localhost",
                "-keyout",
                str(key),
                "-out",
                str(certificate),
            ],
            check=True,
            stderr=subprocess.DEVNULL,
        )
        if self.proxy == "caddy":
            self._start_caddy(certificate, key)
            return
        text, port = _read_deploy_file("nginx.conf"), self.ports["proxy"]
        for old, new in {
            "127.0.0.1:8001": f"{self.at('web1')}:{self.ports['web1']}",
            "127.0.0.1:8002": f"{self.at('web2')}:{self.ports['web2']}",
            "listen 80;\n    listen [::]:80;": f"listen 127.0.0.1:{self.ports['redirect']};",
            "listen 443": f"listen 127.0.0.1:{port}",
            "listen [::]:443": f"listen [::1]:{port}",
            "letters.association.example": "localhost",
            "/etc/rensho/tls.pem": str(certificate),
            "/etc/rensho/tls.key": str(key),
            "/var/log/nginx/error.log": "stderr",
        }.items():
            assert old in text, old
            text = text.replace(old, new)
        settings = self.folder / "nginx.conf"
        settings.write_text(f"events {{}}\nhttp {{\n{text}}}\n", "utf-8")
        directives = f"daemon off; pid {self.folder}/nginx.pid; error_log stderr;"
        command = [
            find_program("nginx"),
            "-e",
            "stderr",
            "-p",
            str(self.folder),
            "-c",
            str(settings),
            "-g",
            directives,
        ]
        self._run("proxy", command, env=dict(os.environ), cwd=self.folder)

    def _start_caddy(self, certificate: Path, key: Path) -> None:
        """Start Caddy with the Caddyfile, changed only to use our certificate and to listen on loopback."""
        text = _read_deploy_file("Caddyfile")
        for line, more in {
            "\tadmin off\n": "\tauto_https disable_redirects\n",
            "\trequest_body {\n": f"\ttls {certificate} {key}\n\tbind 127.0.0.1 ::1\n",
        }.items():
            assert text.count(line) == 1, line
            text = text.replace(line, more + line)
        settings = self.folder / "Caddyfile"
        settings.write_text(text, "utf-8")
        env = {
            **os.environ,
            "HOME": str(self.folder),
            "RENSHO_HOST": self.url,
            "RENSHO_NODES": " ".join(f"127.0.0.1:{self.ports[name]}" for name in ("web1", "web2")),
        }
        command = [find_program("caddy"), "run", "--config", str(settings), "--adapter", "caddyfile"]
        self._run("proxy", command, env=env, cwd=self.folder)

    def _stop(self) -> None:
        for name in reversed(list(self.processes)):
            process = self.processes[name]
            if name in {"primary", "standby"}:  # Immediate shutdown, which frees shared memory.
                process.send_signal(signal.SIGQUIT)
                with suppress(subprocess.TimeoutExpired):
                    process.wait(10)
            with suppress(ProcessLookupError):
                self.kill(name)


def main() -> int:
    """Run the topology until Ctrl-C, and print how to sign in."""
    if len(sys.argv) not in {2, 3} or not {*sys.argv[2:]} <= {"nginx", "caddy"}:
        sys.stderr.write("usage: python deploy/loopback.py FOLDER [nginx|caddy]\n")
        return 2
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    with Topology(Path(sys.argv[1]).resolve(), proxy=(*sys.argv, "nginx")[2]) as topology:
        sys.stdout.write(topology.portal("init", "--admin", "admin@association.example"))
        sys.stdout.write(
            f"Rensho is at {topology.url} (certificate: {topology.folder / 'tls.pem'}; stop with Ctrl-C)\n"
        )
        sys.stdout.flush()
        try:
            signal.pause()
        except KeyboardInterrupt:
            return 0
    return 0


if __name__ == "__main__":
    sys.exit(main())
