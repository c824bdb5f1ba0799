"""Benchmark the memory use of a web worker (Linux)."""

import http.client
import re
import tempfile
from collections.abc import Iterator
from contextlib import closing
from html import unescape
from pathlib import Path
from urllib.parse import urlsplit

from deploy.loopback import list_child_pids
from tests.bench.measurement import Attempts, Goal, Row
from tests.browser.site import Site, site


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure on the demo, with its letter issued."""
    with tempfile.TemporaryDirectory(dir=folder) as name:
        data = Path(name, "data")
        data.mkdir()
        with site("after the letter", data) as portal:
            loads = _crawl_site(portal, ("en",) if trial else ("en", "ja"), 3 if trial else 1_000)
            sizes = max(
                _megabytes(worker)
                for master in list_child_pids(portal.pid)
                for worker in list_child_pids(master)
            )
    resident, private = sizes
    yield Row(Goal.memory, Attempts([resident], "MB"), None, note=f"after loading {loads:,} pages and files")
    yield Row(Goal.private_memory, Attempts([private], "MB"), None)


def _crawl_site(portal: Site, languages: tuple[str, ...], limit: int) -> int:
    """Crawl up to *limit* kinds of page per visitor, through one worker. Return the number of loads."""
    loads = 0
    with closing(http.client.HTTPConnection(urlsplit(portal.url).netloc, timeout=60)) as connection:
        for visitor, language in ((user, tag) for user in portal.visitors.values() for tag in languages):
            cookie = portal.cookie(visitor, language) if visitor.person_id else ""
            queue, kinds = ["/"], {"/"}
            for path in queue:
                connection.request(
                    "GET", path, headers={"Cookie": f"rensho={cookie}", "Accept-Language": language}
                )
                response = connection.getresponse()
                links = re.findall(r'(?:href|src)="(/[^"#]*)', response.read().decode(errors="replace"))
                assert response.status < 500, path
                for link in map(unescape, (*links, response.getheader("Location", "/"))):
                    kind = re.sub(r"[0-9a-f]{32,}|\d+|\?.*", "", link)
                    if kind not in kinds and len(kinds) < limit:
                        kinds.add(kind)
                        queue.append(link)
            loads += len(queue)
    return loads


def _megabytes(pid: int) -> tuple[float, float]:
    """Return a process's resident and private memory in MB."""
    entries = re.findall(r"(\w+): +(\d+) kB", Path(f"/proc/{pid}/smaps_rollup").read_text())
    sizes = {name: int(size) * 1024 / 1e6 for name, size in entries}
    return sizes["Rss"], sizes["Private_Clean"] + sizes["Private_Dirty"]
