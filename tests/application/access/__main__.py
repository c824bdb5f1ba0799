"""``make access-matrix``: walk every route, and say where the table in the repository differs; WRITE=yes writes it.

What is written has to be read before it is committed: the table says what *should* be.
"""

import sys
import tempfile
from pathlib import Path

from portal.models import load_models
from tests.application.access import walk
from tests.application.access.world import world


def main(write: bool) -> int:
    """Print the differing rows; the exit code is 1 where there are any, and they were not written."""
    load_models()
    with tempfile.TemporaryDirectory() as folder, world(Path(folder)) as made, walk.undone():
        walked = [walk.line(made, rule, method) for rule, method in walk.routes(made)]
    known = set(walk.TABLE.read_text("utf-8").splitlines()) if walk.TABLE.exists() else set()
    text = walk.written(walked)
    differing = [row for row in text.splitlines() if row not in known]
    sys.stdout.write("".join(f"{row}\n" for row in differing))
    if write:
        walk.TABLE.write_text(text, "utf-8")
    return 0 if write else int(bool(differing))


if __name__ == "__main__":
    raise SystemExit(main("--write" in sys.argv[1:]))
