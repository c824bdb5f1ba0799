"""No email sends a person without an account to sign in or reset a password.

Every branch that such a reader can reach is checked here. The closing audit checks who gets which email.
"""

import re
from itertools import pairwise

import jinja2
import pytest
from jinja2 import nodes

from portal.notifications.content.rendering import TEMPLATES
from portal.notifications.declarations import EMAILS

READER = {"by_link": True, "needs_sign_in": False}
"""Where a setting requires accounts (``needs_sign_in``), the personal link offers to create one."""
ADVICE = re.compile(r"(?i)\b(sign|log)[ -]in\b|(reset|change) (your )?(portal )?password")


def get_variable(node):
    return get_variable(node.node) if isinstance(node, nodes.Filter) else getattr(node, "name", None)


def iter_reachable(node):
    yield node
    value = READER.get(get_variable(node.test)) if isinstance(node, nodes.If) else None
    for child in node.iter_child_nodes(exclude={True: ("elif_", "else_"), False: ("body",), None: ()}[value]):
        yield from iter_reachable(child)


def iter_faults(source, *, has_secret_path=False):
    personal = {"personal_path", "download_path", *(["path"] if has_secret_path else [])}
    for node in iter_reachable(jinja2.Environment(autoescape=True).parse(source)):
        if isinstance(node, nodes.Const | nodes.TemplateData) and ADVICE.search(repr(node)):
            yield node
        elif isinstance(node, nodes.Call) and get_variable(node.node) == "button":
            if get_variable(node.args[1]) not in personal:
                yield node
        elif isinstance(node, nodes.Output):
            for first, path in pairwise(node.nodes):
                is_open = get_variable(path) in personal or getattr(path, "data", "") in {
                    "/verify/",
                    "/letters/",
                }
                if get_variable(first) == "base_url" and not is_open:
                    yield path


@pytest.mark.parametrize("name", [name for name, email in EMAILS.items() if not email.needs_account])
def test_email_for_anyone_needs_no_account(name):
    source = (TEMPLATES / f"{name}.txt").read_text("utf-8")
    lines = [node.lineno for node in iter_faults(source, has_secret_path=EMAILS[name].has_secret)]
    assert not lines, "link with letter_button, or declare needs_account=True"


@pytest.mark.parametrize(
    "source",
    [
        '{% if late %}{{ button("View", "/rounds/" ~ id) }}{% endif %}',
        "{% if by_link %}{{ base_url }}/account{% endif %}",
        '{{ _("Reset your password.") }}',
    ],
)
def test_link_or_advice_that_needs_an_account_is_detected(source):
    assert list(iter_faults(source))
