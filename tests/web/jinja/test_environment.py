"""Templates are compiled once in a process, however many people come at its start."""

import time
from concurrent.futures import ThreadPoolExecutor

from flask import Flask
from jinja2 import FunctionLoader

from portal.web.jinja.environment import TemplateEnvironment


def test_threads_that_want_the_same_template_wait_for_the_first():
    read = []

    def slowly(name: str) -> str:
        read.append(name)
        time.sleep(0.1)
        return "a page"

    templates = TemplateEnvironment(Flask(__name__), loader=FunctionLoader(slowly))
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(templates.get_or_select_template, ["page.html"] * 4))
    assert read == ["page.html"]
