"""Messages that the released version stored are shown in the current wording, in both languages."""

import re

import pytest
from babel.messages.pofile import read_po

from portal.core.i18n.messages import load_renamed_messages, message_from_json
from portal.core.i18n.retired import RETIRED_MESSAGES
from tools import translations


def find_placeholders(*texts):
    return set(re.findall(r"%\((\w+)\)", " ".join(texts)))


def test_a_stored_error_is_shown_in_the_current_wording():
    stored = {
        "msgid": "“%(text)s” is no share. Write 50%% or 1/3.",
        "params": {"text": "most"},
        "plural": None,
        "n": None,
    }
    message = message_from_json(stored)
    assert "“most”" in message.render("en")
    assert "is no share" not in message.render("en")
    assert "「most」" in message.render("ja")


@pytest.mark.variation
def test_every_renamed_message_maps_to_translated_message():
    """After rewording a message, update its entries in portal/translations/renamed.json."""
    with translations.catalogue("ja").open("rb") as file:
        japanese = read_po(file)
    targets = [forms[0] for forms in load_renamed_messages().values()]
    assert [target for target in targets if not translations.is_translated(japanese.get(target))] == []


def test_renamed_message_needs_only_stored_parameters():
    for released, forms in load_renamed_messages().items():
        count = {"n"} if len(forms) > 1 else set()
        assert find_placeholders(*forms) <= find_placeholders(released) | count, released


def test_every_retired_message_is_a_target_of_the_rename_table():
    targets = {forms[0] for forms in load_renamed_messages().values()}
    assert {message.msgid for message in RETIRED_MESSAGES} <= targets
