"""Every endpoint that the source names exists. A stale name in an access rule would stop it applying."""

import re
import sys
from inspect import unwrap

import pytest

from portal.config.settings import ROOT
from portal.web import layout

LITERALS = r"""(["'][\w.]+["']|[({\[](?:\s*["'][\w.]+["'],?)+\s*[)}\]])"""
EXACT_NAMES = re.compile(rf"(?:\burl_for\(\s*|\bendpoint (?:==|!=|in|not in) ){LITERALS}(?! *[~+])")
TABS = re.compile(r"""\), ("\w+\.\w+", \([^()]*\))""")
"""A tab's endpoint, and the prefixes of the endpoints at which it is current."""


def find_names(pattern):
    """Yield each file and name that *pattern* finds in the source and the templates."""
    for path in (*ROOT.glob("portal/**/*.py"), *ROOT.glob("templates/**/*.html")):
        for literals in pattern.findall(path.read_text("utf-8")):
            yield from ((path.relative_to(ROOT), name) for name in re.findall(r"[\w.]+", literals))


@pytest.fixture
def endpoints(empty_app):
    return set(empty_app.view_functions)


def test_endpoints_in_conditions_and_links_exist(endpoints):
    names = {(path, name) for path, name in find_names(EXACT_NAMES) if not name.startswith(".")}
    assert len(names) > 500
    assert {(path, name) for path, name in names if name not in endpoints} == set()


def test_endpoints_in_access_tables_exist(endpoints):
    names = {
        name
        for module in list(sys.modules)
        if module.startswith("portal.")
        for constant, value in vars(sys.modules[module]).items()
        if constant.endswith("_ENDPOINTS") and isinstance(value, frozenset)
        for name in value
    }
    assert len(names) > 80
    assert names - endpoints == set()


def test_endpoint_prefixes_match_a_page(endpoints):
    prefixes = {prefix for _section, prefixes in layout._SECTIONS for prefix in prefixes}
    prefixes |= {prefix for _path, prefix in find_names(TABS)}
    assert {"works.", "settings."} <= prefixes
    assert {prefix for prefix in prefixes if not any(name.startswith(prefix) for name in endpoints)} == set()


def test_each_route_is_on_the_blueprint_of_its_own_package(empty_app):
    misplaced = {
        endpoint
        for endpoint, view in empty_app.view_functions.items()
        if "." in endpoint
        and not endpoint.startswith("v1.")
        and endpoint.partition(".")[0] not in unwrap(view).__module__.split(".")
    }
    assert misplaced == set()
