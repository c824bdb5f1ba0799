"""No package comes in under a licence that nobody has looked at."""

from email.message import Message
from importlib.metadata import metadata

import pytest

from tools import licences


def test_every_package_that_runs_has_an_accepted_licence():
    found = {name: licences.licence_of(metadata(name)) for name in licences.list_pinned_packages()}
    assert len(found) > 50
    assert {name: one for name, one in found.items() if not licences.is_accepted(one)} == {}


def test_the_page_is_that_of_the_pinned_packages():
    assert licences.TABLE.read_text("utf-8") == licences.render_licences_page(), "run: make licences"


@pytest.mark.parametrize(
    ("said", "accepted"),
    [
        ({"License-Expression": "MIT AND Apache-2.0"}, True),
        ({"License-Expression": "MIT AND GPL-3.0-only"}, False),
        ({"License-Expression": "GPL-3.0-only OR BSD-3-Clause"}, True),
        ({"Classifier": "License :: OSI Approved :: GNU General Public License v3 (GPLv3)"}, False),
        ({"Classifier": "License :: OSI Approved :: MIT License", "License": "whatever"}, True),
        ({"License": "see the file"}, False),
        ({}, False),
    ],
)
def test_what_is_unknown_or_not_accepted_is_noticed(said, accepted):
    about = Message()
    about["Name"] = "some-package"
    for name, value in said.items():
        about[name] = value
    assert licences.is_accepted(licences.licence_of(about)) is accepted
