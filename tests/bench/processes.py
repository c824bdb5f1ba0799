"""How soon ``make run`` shows a page the second time, and how large a web worker grows (Linux)."""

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

from deploy.loopback import children
from portal.config import ROOT
from tests.bench.measurement import Attempts, Row
from tests.browser.site import SECRET, Site, site
from tests.support.servers import free_port


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Both on the demonstration, with its letter issued."""
    with tempfile.TemporaryDirectory(dir=folder) as name:
        data = Path(name, "data")
        data.mkdir()
        with site("after the letter", data) as running:
            loads = _look_at_everything(running, ("en",) if trial else ("en", "ja"), 3 if trial else 1_000)
            sizes = max(_megabytes(one) for master in children(running.pid) for one in children(master))
        work = f"a web worker after {loads:,} pages and files"
        yield Row(f"{work}: resident", Attempts(sizes[:1], "MB"), 150, limit="Memory")
        yield Row(f"{work}: shared with no other process", Attempts(sizes[1:], "MB"), None)
        yield Row(
            "`make run` again, to the first page",
            Attempts([_start(data) for _ in range(1 if trial else 5)]),
            3,
        )


def _look_at_everything(running: Site, languages: tuple[str, ...], most: int) -> int:
    """Everybody follows the links to at *most* so many kinds of page, all on one line to one worker; how many."""
    loads = 0
    with closing(http.client.HTTPConnection(urlsplit(running.url).netloc, timeout=60)) as line:
        for visitor, language in ((one, tag) for one in running.visitors.values() for tag in languages):
            cookie = running.cookie(visitor, language) if visitor.person_id else ""
            waiting, kinds = ["/"], {"/"}
            for path in waiting:
                line.request("GET", path, headers={"Cookie": f"rensho={cookie}", "Accept-Language": language})
                answer = line.getresponse()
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
    """What is resident, and what of that is the process's alone."""
    said = re.findall(r"(\w+): +(\d+) kB", Path(f"/proc/{pid}/smaps_rollup").read_text())
    sizes = {name: int(size) * 1024 / 1e6 for name, size in said}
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
            said = make.communicate(timeout=60)[0].decode()
    raise RuntimeError(f"the portal did not start:\n{said}")
