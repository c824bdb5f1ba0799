"""A form of staff that emails or shares with a company or an outsider names those readers beside its button.

Every form that staff can submit must use ``ui.readers``, unless `reader_exceptions` gives a reason. So a new
form fails until it has one or the other. test_responses.py submits the excepted forms, to check the reasons.
"""

from collections.abc import Iterator

import pytest

from tests.application.access import walk
from tests.application.access.reader_exceptions import BUTTONS, NO_EMAIL, STAFF_ONLY, UNOBSERVED
from tests.application.access.template_forms import TemplateForm, find_forms, parse_forms
from tests.application.access.world import STAFF_PERSONAS, World, open_app

EXCEPTED = STAFF_ONLY.keys() | NO_EMAIL.keys() | UNOBSERVED.keys()

pytestmark = pytest.mark.variation


@pytest.fixture(scope="module")
def empty_world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with open_app(tmp_path_factory.mktemp("routes")) as test_world:
        yield test_world


@pytest.fixture(scope="module")
def forms(empty_world: World) -> list[TemplateForm]:
    endpoints = {rule.endpoint for rule, method in walk.routes(empty_world) if method == "POST"}
    return find_forms({endpoint: empty_world.app.view_functions[endpoint] for endpoint in endpoints})


@pytest.fixture(scope="module")
def staff_endpoints(empty_world: World) -> set[str]:
    """Return the endpoints to which a staff role may post a form."""
    return {
        rule.endpoint
        for rule, method in walk.routes(empty_world)
        if method == "POST" and (access := walk.access(empty_world, rule.endpoint)) != "public"
        if walk.permitted_roles(access) & set(STAFF_PERSONAS)
    }


def test_every_form_of_staff_names_its_readers_or_has_a_reason(
    forms: list[TemplateForm], staff_endpoints: set[str]
) -> None:
    silent = {
        f"{form.template}: {form.label}"
        for form in forms
        if not form.names_readers and (not form.endpoints or form.endpoints & staff_endpoints - EXCEPTED)
    }
    unlisted = sorted(silent - BUTTONS.keys())
    assert not unlisted, "\n".join(["add ui.readers, or a reason in reader_exceptions.py", *unlisted])
    assert sorted(BUTTONS.keys() - silent) == [], "remove the exception"


def test_every_route_of_staff_has_a_form_or_a_reason(
    forms: list[TemplateForm], staff_endpoints: set[str]
) -> None:
    found = {endpoint for form in forms for endpoint in form.endpoints}
    assert sorted(staff_endpoints - found - EXCEPTED) == [], "add its template to template_forms.TARGETS"
    assert sorted(EXCEPTED - staff_endpoints) == [], "remove the exception"


@pytest.mark.parametrize(
    ("body", "names_readers"),
    [
        ("{{ ui.field(form.text) }} {{ ui.readers(who) }} {{ ui.button(label) }}", True),
        ("{{ ui.readers(who) }} {{ ui.field(form.text) }} {{ ui.button(label) }}", False),
        ("{{ ui.button(label) }} {{ ui.readers(who) }}", False),
        ("{{ ui.button(label) }}", False),
    ],
    ids=["beside the button", "above a field", "after the button", "absent"],
)
def test_readers_count_only_directly_before_the_button(body: str, names_readers: bool) -> None:
    (form,) = parse_forms("page.html", f'<form method="post">\n{body}\n</form>', frozenset(), frozenset())
    assert form.names_readers is names_readers
