"""The environment's shortcuts: compiling each template once, and building repeated URLs."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from flask import Flask, url_for
from jinja2 import FunctionLoader

from portal.core.ids import new_id
from portal.web.jinja.environment import TemplateEnvironment


def test_concurrent_threads_load_template_only_once():
    loaded = []

    def load_slowly(name: str) -> str:
        loaded.append(name)
        time.sleep(0.1)
        return "a page"

    environment = TemplateEnvironment(Flask(__name__), loader=FunctionLoader(load_slowly))
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(environment.get_or_select_template, ["page.html"] * 4))
    assert loaded == ["page.html"]


@pytest.mark.parametrize(
    "extra", [{}, {"back": None}, {"back": "/a?b=~member_id~"}, {"_anchor": new_id()}, {"page": 2}]
)
def test_repeated_urls_equal_those_of_flask(app, extra):
    for root in ("", "/portal"):
        with app.test_request_context(base_url=f"http://localhost{root}"):
            for member_id in (new_id(), new_id(), "planned 1"):
                values = {"letter_id": new_id(), "member_id": member_id, **extra}
                built = app.jinja_env.globals["url_for"]("signoffs.request_signer", **values)
                assert built == url_for("signoffs.request_signer", **values)
