"""How odd requests are written and judged: each again from its number, as bytes that a server lets through."""

from collections import Counter
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import pytest

from tests.fuzz.generator import Draft, GeneratorHints, RawRequest, Upload, mutate_request, serialize_request

KNOWN = GeneratorHints(["title", "own"], ["page", "q"], {"id": ["0" * 32, "1" * 32]}, "a.b.c", ("d.e.f",))


def written(number: int) -> tuple[Draft, RawRequest]:
    draw = Random(f"1:{number}")
    fields = [("title", "星空"), ("rule.1.kind", "count"), ("file", Upload("works.csv", "作品名\n".encode()))]
    method = draw.choice(("GET", "POST"))
    draft = Draft(method, "/campaigns/" + "0" * 32, fields if method == "POST" else [], cookie="a.b.c")
    mutate_request(draft, KNOWN, draw)
    return draft, serialize_request(draft, draw)


def test_a_request_is_written_again_from_its_number():
    seen = Counter()
    for number in range(200):
        draft, asked = written(number)
        assert asked == written(number)[1]
        assert asked.target.isascii()
        assert asked.target.startswith(("/", "%"))
        assert " " not in asked.target
        for name, value in asked.headers:
            assert name.isascii()
            assert not set(value.encode("latin-1")) & {0, 10, 13}
        seen.update(said.partition(" ")[0] for said in draft.said)
    assert len(seen) > 20


# --- what is wrong with an answer -----------------------------------------------------------------


def found(
    persona="viewer", method="GET", endpoint="works.show", whose="elsewhere", status=200, body=b"", **more
):
    """The kinds of what is wrong, as the table of who may do what judges it."""
    from tests.fuzz import runner
    from tests.fuzz.fixtures import FuzzContext

    ground = FuzzContext.__new__(FuzzContext)
    ground.table = {(row.endpoint, row.method): row for row in runner.walk.read_matrix()}
    ground.tokens, ground.secrets = ["good"], frozenset({"a" * 32})
    ground.match = lambda _target, _method: (endpoint, {})
    wrote = more.pop("wrote", True)
    ground.database = SimpleNamespace(was_changed=lambda: wrote)
    draft = Draft(method, "/x", [], headers=more.pop("headers", {}))
    question = runner.FuzzCase("1:1", persona, endpoint, whose, draft, RawRequest(method, "/x", (), b""))
    answer = replace(runner.FuzzResponse(status, (), body, 0.1), **more)
    return [kind for kind, _, _ in runner.find_problems(ground, question, answer)]


@pytest.mark.parametrize(
    ("about", "kinds"),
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
)  # fmt: skip
def test_what_is_wrong_with_an_answer(about, kinds):
    assert found(**about) == kinds


def test_an_error_is_known_by_its_place():
    from tests.fuzz.runner import _locate_error

    text = '  File "/x/portal/works/a.py", line 3, in b\n    c()\nTypeError: d'
    assert _locate_error(text) == 'TypeError at works/a.py", line 3, in b'
