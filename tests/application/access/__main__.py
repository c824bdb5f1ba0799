"""``python -m tests.application.access [--write] [PREFIX…]``: report differences from matrix.csv.

Prefixes select endpoints; the default is all of them. With ``--write`` the file is updated. Review it before
committing: it specifies the expected behaviour.
"""

import sys
import tempfile
from pathlib import Path

from portal.models import load_models
from tests.application.access import walk
from tests.application.access.world import world


def main(prefixes: tuple[str, ...], *, write: bool) -> int:
    """Print the rows that differ. Return 1 if there are any and *write* is false."""
    load_models()
    with (
        tempfile.TemporaryDirectory() as folder,
        world(Path(folder)) as test_world,
        walk.roll_back_transactions(),
    ):
        rows = [
            walk.build_matrix_row(test_world, rule, method)
            for rule, method in walk.routes(test_world)
            if rule.endpoint.startswith(prefixes)
        ]
    rows += [row for row in walk.read_matrix() if not row.endpoint.startswith(prefixes)]
    expected = set(walk.TABLE.read_text("utf-8").splitlines()) if walk.TABLE.exists() else set()
    text = walk.format_matrix(rows)
    differing = [row for row in text.splitlines() if row not in expected]
    sys.stdout.write("".join(f"{row}\n" for row in differing))
    if write:
        walk.TABLE.write_text(text, "utf-8")
    return 0 if write else int(bool(differing))


if __name__ == "__main__":
    selected = tuple(argument for argument in sys.argv[1:] if argument != "--write")
    raise SystemExit(main(selected or ("",), write="--write" in sys.argv[1:]))
