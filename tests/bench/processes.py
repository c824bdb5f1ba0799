"""Benchmark the restart time of ``make run`` and the memory use of a web worker (Linux)."""

import http.client
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing
from html import unescape
from pathlib import Path
from urllib.parse import urlsplit
from urllib.request import urlopen

from deploy.loopback import list_child_pids
from portal.config import ROOT
from tests.bench.measurement import Attempts, Row
from tests.browser.site import SECRET, Site, site
from tests.support.servers import free_port


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure both on the demo, with its letter issued."""
    with tempfile.TemporaryDirectory(dir=folder) as name:
        data = Path(name, "data")
        data.mkdir()
        with site("after the letter", data) as running:
            loads = _crawl_site(running, ("en",) if trial else ("en", "ja"), 3 if trial else 1_000)
            sizes = max(
                _megabytes(worker)
                for master in list_child_pids(running.pid)
                for worker in list_child_pids(master)
            )
        work = f"web process after {loads:,} pages and files"
        yield Row(f"{work}: resident", Attempts(sizes[:1], "MB"), 150, limit="Memory")
        yield Row(f"{work}: private", Attempts(sizes[1:], "MB"), None)
        yield Row(
            "`make run` restart, time to first page",
            Attempts([_start(data) for _ in range(1 if trial else 5)]),
            3,
        )


def _crawl_site(running: Site, languages: tuple[str, ...], most: int) -> int:
    """Crawl up to *most* kinds of page per visitor, through one worker. Return the number of loads."""
    loads = 0
    with closing(http.client.HTTPConnection(urlsplit(running.url).netloc, timeout=60)) as connection:
        for visitor, language in ((user, tag) for user in running.visitors.values() for tag in languages):
            cookie = running.cookie(visitor, language) if visitor.person_id else ""
            waiting, kinds = ["/"], {"/"}
            for path in waiting:
                connection.request(
                    "GET", path, headers={"Cookie": f"rensho={cookie}", "Accept-Language": language}
                )
                answer = connection.getresponse()
                links = re.findall(r'(?:href|src)="(/[^"#]*)', answer.read().decode(errors="replace"))
                assert answer.status < 500, path
                for link in map(unescape, (*links, answer.getheader("Location", "/"))):
                    kind = re.sub(r"[0-9a-f]{32,}|\d+|\?.*", "", link)
                    if kind not in kinds and len(kinds) < most:
                        kinds.add(kind)
                        waiting.append(link)
            loads += len(waiting)
    return loads


def _megabytes(pid: int) -> tuple[float, float]:
    """Return a process's resident and private memory in MB."""
    entries = re.findall(r"(\w+): +(\d+) kB", Path(f"/proc/{pid}/smaps_rollup").read_text())
    sizes = {name: int(size) * 1024 / 1e6 for name, size in entries}
    return sizes["Rss"], sizes["Private_Clean"] + sizes["Private_Dirty"]


def _start(data: Path) -> float:
    port, begun = free_port(), time.perf_counter()
    environment = os.environ | {"RENSHO_DATA": str(data), "PORT": str(port), "RENSHO_SECRET_KEY": SECRET}
    with subprocess.Popen(
        ["make", "run"],
        cwd=ROOT,
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,
    ) as make:
        try:
            while make.poll() is None and time.perf_counter() < begun + 60:
                try:
                    with urlopen(f"http://localhost:{port}/", timeout=60) as page:
                        assert b"</html>" in page.read()
                    return time.perf_counter() - begun
                except OSError:
                    time.sleep(0.02)
        finally:
            if make.poll() is None:
                os.killpg(make.pid, signal.SIGTERM)
            output = make.communicate(timeout=60)[0].decode()
    raise RuntimeError(f"the portal did not start:\n{output}")
