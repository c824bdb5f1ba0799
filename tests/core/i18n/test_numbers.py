"""Quantities in messages are formatted for the reader's locale."""

import pytest
from flask import render_template_string

from portal.core.i18n.messages import msg, msg_plural


@pytest.mark.parametrize(("language", "expected"), [("en", "20,300"), ("ja", "20,300"), ("de", "20.300")])
def test_quantity_in_message_has_locale_digit_grouping(language, expected):
    assert msg_plural("%(n)s kite", "%(n)s kites", 20_300).render(language) == f"{expected} kites"


def test_identifiers_and_text_are_not_grouped():
    message = msg("%(port)s %(line)s %(title)s", port=8000, line=1234, title="2046")
    assert message.render("en") == "8000 1234 2046"


@pytest.mark.variation
def test_templates_group_quantities_and_escape_text(app):
    source = '{{ ngettext("%(num)s kite", "%(num)s kites %(by)s", 2030, by=by) }} {{ _("%(n)s", n=1000) }}'
    with app.test_request_context():
        assert render_template_string(source, by="<b>") == "2,030 kites &lt;b&gt; 1,000"
