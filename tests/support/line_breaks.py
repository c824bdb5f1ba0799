"""A pytest plugin that makes every Flask test client send line breaks in forms as browsers do."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from flask.testing import EnvironBuilder


class _BrowserEnvironBuilder(EnvironBuilder):
    """Sends CR LF in form values. Files, JSON and raw bodies are unchanged."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if self.input_stream is None:
            for name, values in list(self.form.lists()):
                self.form.setlist(name, [_to_crlf(value) for value in values])


def _to_crlf(value: Any) -> Any:
    return re.sub(r"\r?\n", "\r\n", value) if isinstance(value, str) else value


@pytest.fixture(autouse=True, scope="session")
def browser_line_breaks() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("flask.testing.EnvironBuilder", _BrowserEnvironBuilder)
        yield
