"""The fuzzer generates reproducible requests that a server accepts, and detects problems in responses."""

from collections import Counter
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import pytest

from tests.fuzz.generator import Draft, GeneratorHints, RawRequest, Upload, mutate_request, serialize_request

HINTS = GeneratorHints(["title", "own"], ["page", "q"], {"id": ["0" * 32, "1" * 32]}, "a.b.c", ("d.e.f",))


def generate_request(number: int) -> tuple[Draft, RawRequest]:
    rng = Random(f"1:{number}")
    fields = [("title", "星空"), ("rule.1.kind", "count"), ("file", Upload("works.csv", "作品名\n".encode()))]
    method = rng.choice(("GET", "POST"))
    draft = Draft(method, "/campaigns/" + "0" * 32, fields if method == "POST" else [], cookie="a.b.c")
    mutate_request(draft, HINTS, rng)
    return draft, serialize_request(draft, rng)


@pytest.mark.variation
def test_fuzzed_requests_are_reproducible_varied_and_valid_http():
    mutations = Counter()
    for number in range(200):
        draft, request = generate_request(number)
        assert request == generate_request(number)[1]
        assert request.target.isascii()
        assert request.target.startswith(("/", "%"))
        assert " " not in request.target
        for name, value in request.headers:
            assert name.isascii()
            assert not set(value.encode("latin-1")) & {0, 10, 13}
        mutations.update(description.partition(" ")[0] for description in draft.mutations)
    assert len(mutations) > 20


# --- Detecting problems in responses ---


def find_problem_kinds(
    persona="viewer",
    method="GET",
    endpoint="works.show",
    whose="elsewhere",
    status=200,
    body=b"",
    **overrides,
):
    """Return the kinds of problem that the fuzzer finds in a response, judged by the access matrix."""
    from tests.fuzz import runner
    from tests.fuzz.fixtures import FuzzContext

    context = FuzzContext.__new__(FuzzContext)
    context.table = {(row.endpoint, row.method): row for row in runner.walk.read_matrix()}
    context.tokens, context.secrets = ["good"], frozenset({"a" * 32})
    context.match = lambda _target, _method: (endpoint, {})
    wrote = overrides.pop("wrote", True)
    context.database = SimpleNamespace(was_changed=lambda: wrote)
    draft = Draft(method, "/x", [], headers=overrides.pop("headers", {}))
    case = runner.FuzzCase("1:1", persona, endpoint, whose, draft, RawRequest(method, "/x", (), b""))
    response = replace(runner.FuzzResponse(status, (), body, 0.1), **overrides)
    return [kind for kind, _, _ in runner.find_problems(context, case, response)]


@pytest.mark.parametrize(
    ("arguments", "kinds"),
    [
        ({"status": 404}, []),
        ({"status": 200}, ["bypass"]),
        ({"status": 200, "whose": "own"}, []),
        ({"status": 200, "whose": "own", "persona": "anonymous"}, ["bypass"]),
        ({"status": 303, "persona": "anonymous", "headers": {}}, []),
        ({"status": 303, "method": "POST", "endpoint": "works.confirm"}, ["bypass"]),
        ({"status": 303, "method": "POST", "endpoint": "works.confirm", "wrote": False}, []),
        ({"status": 200, "method": "POST", "endpoint": "signoffs.sign", "wrote": False}, ["bypass"]),
        ({"status": 500, "whose": "own"}, ["status 500"]),
        ({"status": 404, "seconds": 2.1}, ["slow"]),
        ({"status": 404, "error": 'File "/x/portal/a.py", line 1, in b\nValueError: c'}, ["server error"]),
        ({"status": 200, "whose": "own", "body": b"a" * 32}, ["another company's"]),
        ({"status": 200, "whose": "own", "body": b"hush0person"}, ["another company's"]),
        ({"status": 200, "whose": "own", "persona": "auditor", "body": b"hush0person"}, []),
    ],
)
def test_fuzzer_detects_bypasses_errors_leaks_and_slow_responses(arguments, kinds):
    assert find_problem_kinds(**arguments) == kinds


def test_fuzzer_identifies_an_error_by_its_type_and_last_portal_frame():
    from tests.fuzz.runner import _locate_error

    text = '  File "/x/portal/works/a.py", line 3, in b\n    c()\nTypeError: d'
    assert _locate_error(text) == 'TypeError at works/a.py", line 3, in b'
