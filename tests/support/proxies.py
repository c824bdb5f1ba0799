"""Reverse proxies on loopback, with Caddy's default headers rather than those of deploy/Caddyfile."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from deploy.loopback import wait_until
from tests.support.cli import build_environment
from tests.support.programs import require_program
from tests.support.servers import free_port

_OPTIONS = """{
    admin off
    local_certs
    skip_install_trust
    auto_https disable_redirects
    default_bind 127.0.0.1
    servers {
        trusted_proxies static 127.0.0.0/8
    }
}
"""
_SITE = """{address} {{
    reverse_proxy 127.0.0.1:{port} {{
        header_up X-Forwarded-For {forwarded}
    }}
}}
"""


@contextmanager
def running_proxies(folder: Path, url: str, port: int, *, sources: Sequence[str] = ()) -> Iterator[None]:
    """Forward *url* to *port* through a TLS proxy, and then one more proxy for each of *sources*.

    Every hop really comes from 127.0.0.1, so each further proxy reports its source as the previous one's
    IP address. A test can then tell the proxies from the browser.
    """
    require_program("caddy")
    sites = []
    for source in reversed(sources):
        listener, forwarded = free_port(), f'"{{header.X-Forwarded-For}}, {source}"'
        sites.append(_SITE.format(address=f"http://:{listener}", port=port, forwarded=forwarded))
        port = listener
    sites.append(_SITE.format(address=url, port=port, forwarded="{remote_host}"))
    (folder / "Caddyfile").write_text(_OPTIONS + "".join(sites))
    env = build_environment(XDG_DATA_HOME=str(folder), XDG_CONFIG_HOME=str(folder))
    log = folder / "proxy.log"
    with log.open("wb") as output:
        proxy = subprocess.Popen(["caddy", "run"], cwd=folder, env=env, stdout=output, stderr=output)
    try:
        wait_until("the certificate", lambda: "certificate obtained" in log.read_text())
        yield
    finally:
        proxy.kill()
        proxy.wait()
