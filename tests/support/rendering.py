"""Check that a view loads its page's data before the template renders."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager

import sqlalchemy as sa


@contextmanager
def assert_no_statements_while_rendering() -> Iterator[None]:
    """Fail if an HTML template runs an SQL statement in the block, and name the template and its line."""
    callers: set[str] = set()

    def record(*_args: object) -> None:
        for frame, line in traceback.walk_stack(None):
            template = frame.f_globals.get("__jinja_template__")
            if template is not None and (template.name or "").endswith(".html"):
                callers.add(f"{template.name}:{template.get_corresponding_lineno(line)}")
                return

    sa.event.listen(sa.Engine, "before_cursor_execute", record)
    try:
        yield
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", record)
    assert not callers, f"Templates ran SQL statements: {', '.join(sorted(callers))}"
