"""Every runtime dependency has a licence that has been reviewed and accepted."""

from email.message import Message
from importlib.metadata import metadata

import pytest

from tools import licences


@pytest.mark.variation
def test_every_runtime_dependency_has_an_accepted_licence():
    by_package = {name: licences.licence_of(metadata(name)) for name in licences.list_pinned_packages()}
    assert len(by_package) > 50
    assert {name: licence for name, licence in by_package.items() if not licences.is_accepted(licence)} == {}


@pytest.mark.variation
def test_licences_page_matches_pinned_packages():
    assert licences.TABLE.read_text("utf-8") == licences.render_licences_page(), "run: make licences"


@pytest.mark.parametrize(
    ("fields", "accepted"),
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
def test_package_licence_is_accepted_only_if_known_and_allowed(fields, accepted):
    package = Message()
    package["Name"] = "some-package"
    for name, value in fields.items():
        package[name] = value
    assert licences.is_accepted(licences.licence_of(package)) is accepted
