"""The HTML validator accepts a valid page and reports each kind of defect."""

import pytest
from flask import Flask

from tests.support import tiers
from tests.support.html_checks import InvalidPage, ValidatingClient, page

VALID_PAGE = (
    '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Members – Rensho</title></head><body><main id="content">'
    '<h1>Members</h1><form method="post" action="/x"><input type="hidden" name="csrf_token" value="t">'
    '<label for="a">Name</label><input id="a" name="a" aria-describedby="h"><p id="h">Hint</p><button>Save</button></form>'
    '<a href="#content">Up</a><img src="/x.svg" alt=""></main></body></html>'
)


def test_html_validator_accepts_valid_page() -> None:
    assert page(VALID_PAGE).find("body/main/h1") is not None


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (' lang="en"', "", "no lang"),
        ("Members – Rensho", "", "title is empty"),
        ("Members – Rensho", "– Rensho", "title"),
        ("</title>", "</title><title>More</title>", "one title"),
        ("<h1>Members</h1>", "", "h1"),
        ("<h1>Members</h1>", "<h1>Members</h1><h1>More</h1>", "h1"),
        ("<h1>Members</h1>", "<h1></h1>", "h1"),
        ('id="h"', 'id="a"', "occurs 2 times"),
        ("<h1>", '<h1 style="color:red">', "attribute style"),
        ("<h1>", '<h1 onclick="x()">', "attribute onclick"),
        ("<h1>", "<script>x()</script><h1>", "inline script"),
        ("<main", "<style>p{}</style><main", "inline style"),
        ('href="#content"', 'href="javascript:x()"', "javascript:"),
        ('<input type="hidden" name="csrf_token" value="t">', "", "CSRF"),
        ('value="t"', 'value=""', "CSRF"),
        ('<label for="a">Name</label>', "", "no label"),
        ('for="a"', 'for="b"', "no label"),
        ('aria-describedby="h"', 'aria-describedby="i"', "points to no"),
        ("<button>Save</button>", "<button></button>", "button has no text"),
        (">Up<", "><", "link has no text"),
        ('href="#content"', 'href="#other"', "leads to no"),
        (' alt=""', "", "no alt"),
        ("<p ", "<p><div><p ", "line 1"),
        ("<!doctype html>", "", "line 1"),
        ("</h1>", "</h2>", "line 1"),
        ('<input id="a"', '<input type="file" id="a"', "multipart"),
    ],
)
def test_html_validator_reports_each_kind_of_defect(old: str, new: str, message: str) -> None:
    assert old in VALID_PAGE
    with pytest.raises(InvalidPage, match=message):
        page(VALID_PAGE.replace(old, new, 1))


@pytest.mark.parametrize("setting", ["SOAK", "SHORT_SOAK"])
def test_client_validates_unbuffered_pages_in_the_soak(monkeypatch, setting: str) -> None:
    monkeypatch.setattr(tiers, setting, True)
    app = Flask(__name__)
    app.add_url_rule("/", "invalid", lambda: "<p>No heading")
    with pytest.raises(InvalidPage, match="h1"):
        ValidatingClient(app).get("/")
