"""Two files make one bilingual letter, in which each language keeps its own addressee."""

import html
import io

import pytest

from portal import db
from portal.campaigns.service import load_campaign
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.docx.inside_address import format_inside_address
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.translations import merge_addressee
from tests.support.sending.review_page import click, site  # noqa: F401  # a fixture

HEADS = {
    "ja": "Tidal Data, Inc.\n最高経営責任者 Robin Vale 殿",
    "en": "Ms. Robin Vale\nChief Executive Officer\nTidal Data, Inc.\n4 Quay Road, Exampleton 10001",
}
BODIES = {
    "ja": "海図の利用に関する要望書\n\n拝啓　時下ますますご清栄のこととお慶び申し上げます。\n\n"
    "海図を利用する前に、許諾を得るよう要望します。\n\n敬具",
    "en": "Re: Use of our charts\n\nDear Ms. Vale:\n\nWe ask you to obtain permission first.\n\nSincerely,",
}
PRINTED = {
    "ja": "4 Quay Road, Exampleton 10001\nTidal Data, Inc.\n最高経営責任者\nRobin Vale 殿",
    "en": HEADS["en"],
}
ORDERS = [("ja", "en"), pytest.param("en", "ja", marks=pytest.mark.variation)]


def write_letter(code, head=None):
    return f"{head or HEADS[code]}\n\n{BODIES[code]}"


def as_file(text, name="letter.txt"):
    return io.BytesIO(text.encode()), name


def upload_file(code, **options):
    return as_file(write_letter(code, **options), f"letter-{code}.txt")


@pytest.fixture
def client(site):  # noqa: F811  # the imported fixture
    return site.client(site.scenario.staff)


def start(client, **fields):
    return click(client, client.get("/letters/new"), "Continue", start="upload", **fields)


def confirm(client, parts_page, **fields):
    """Accept the parts page, and return the new letter."""
    label = "Choose signers" if "Choose signers" in parts_page.text else "Continue"
    return db.fetch(
        drafting.load_letter, click(client, parts_page, label, **fields).request.path.split("/")[2]
    )


def read_addresses(letter):
    addressee = db.fetch(load_campaign, letter.campaign_id).addressee
    return {code: format_inside_address(addressee, code) for code in ("ja", "en")}


def replace_text(client, letter, file):
    """Upload a file in the editor and save it. Return the editor as it was before saving."""
    page = click(client, client.get(f"/drafts/{letter.id}/edit"), "Upload file", file=file)
    if "Check the parts" in page.text:
        page = click(client, page, "Continue")
    assert "Draft saved." in click(client, page, "Save").text
    return page.text


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_new_letter_takes_second_file_as_translation(site, client, first, second):  # noqa: F811
    page = start(client, file=upload_file(first), translation_file=upload_file(second))
    assert "許諾を得るよう" in page.text
    assert "obtain permission" in page.text
    letter = confirm(client, page)
    assert (letter.languages, letter.prevails) == ((first, second), first)
    document = db.read(working_copy.parse_working_copy, site.scenario.staff, letter_id=letter.id)
    assert document.subject == {"ja": "海図の利用に関する要望書", "en": "Use of our charts"}
    assert read_addresses(letter) == PRINTED
    assert not letter.brief["notices"]


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_translation_uploaded_in_editor_keeps_other_addressee(client, first, second):
    letter = confirm(client, start(client, file=upload_file(first)))
    click(client, client.get(f"/drafts/{letter.id}/edit"), "Save languages", translation=second)
    page = replace_text(client, letter, upload_file(second))
    assert "<del" not in page  # The placeholder is not compared with the translation.
    assert "were taken out of the text" not in page
    assert read_addresses(letter) == PRINTED


@pytest.mark.variation
def test_each_language_keeps_own_postal_address_through_later_edits(client):
    head = "〒100-0001 例示市港町4番\n" + HEADS["ja"]
    letter = confirm(
        client, start(client, file=upload_file("ja", head=head), translation_file=upload_file("en"))
    )
    japanese = "〒100-0001 例示市港町4番\nTidal Data, Inc.\n最高経営責任者\nRobin Vale 殿"
    moved = HEADS["en"].replace("4 Quay", "9 Dock")
    replace_text(client, letter, upload_file("en", head=moved))
    assert read_addresses(letter) == {"ja": japanese, "en": moved}
    click(client, client.get(f"/campaigns/{letter.campaign_id}/edit"), "Save", address="1 Pier Lane")
    assert read_addresses(letter)["ja"] == japanese


@pytest.mark.variation
@pytest.mark.parametrize(
    ("japanese", "english", "expected"),
    [
        ("例示省\n例示大臣　山田太郎　殿", "Mr. Taro Yamada\nMinister\nMinistry of Examples",
         ("例示省\n例示大臣\n山田太郎 殿", "Mr. Taro Yamada\nMinister\nMinistry of Examples")),
        ("株式会社潮\n法務部\n山田太郎 様", "Mr. Taro Yamada\nUshio Co., Ltd.",
         ("株式会社潮\n法務部 山田太郎 様", "Mr. Taro Yamada\nUshio Co., Ltd.")),
        ("Tidal Data, Inc. 御中", "Ms. Robin Vale\nTidal Data, Inc.",
         ("Tidal Data, Inc. 御中", "Ms. Robin Vale, Tidal Data, Inc.")),
    ],
)  # fmt: skip
def test_neither_language_prints_names_of_other(japanese, english, expected):
    ja, en = (
        detect_addressee(import_text(write_letter(code, head)))
        for code, head in (("ja", japanese), ("en", english))
    )
    for merged in (merge_addressee(ja, en, "en"), merge_addressee(en, ja, "ja")):
        assert (format_inside_address(merged, "ja"), format_inside_address(merged, "en")) == expected


@pytest.mark.variation
def test_typed_recipient_replaces_both_addressees_and_is_reported(client):
    page = start(
        client, file=upload_file("ja"), translation_file=upload_file("en"), addressee="Harbour Board"
    )
    letter = confirm(client, page)
    assert read_addresses(letter) == {"ja": "Harbour Board 御中", "en": "Harbour Board"}
    assert "Ms. Robin Vale" in letter.brief["notices"][0]["examples"]


@pytest.mark.variation
def test_copies_of_translation_only_fill_empty_list():
    en, ja = (detect_addressee(import_text(write_letter(code))) for code in ("en", "ja"))
    ja["cc"] = ["港湾委員会"]
    assert merge_addressee(en, ja, "ja")["cc"] == ["港湾委員会"]
    assert merge_addressee(en | {"cc": ["Harbour Board"]}, ja, "ja")["cc"] == ["Harbour Board"]


@pytest.mark.variation
def test_french_translation_shares_english_addressee_and_reports_its_own(client):
    french = (
        "Madame Robin Vale\nTidal Data SA\n75001 Paris\n\nMadame,\n\nNous vous demandons une autorisation."
    )
    letter = confirm(client, start(client, file=upload_file("en"), translation_file=as_file(french)))
    assert letter.languages == ("en", "fr")
    assert "75001 Paris" in letter.brief["notices"][0]["examples"]
    assert "were taken out of the text" in replace_text(client, letter, as_file(french))
    assert read_addresses(letter)["en"] == HEADS["en"]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("text", "name", "message"),
    [
        (write_letter("en"), "other.txt", "Both files are in English."),
        ("%PDF-1.7", "other.pdf", "A PDF cannot be combined"),
        ("PK\3\4", "other.docx", "damaged"),
        ("Dear Sir", "letter.pages", "Choose a Word (.docx), Markdown (.md) or text (.txt) file."),
    ],
)
def test_unusable_translation_is_rejected_and_first_file_is_kept(client, text, name, message):
    page = start(client, file=upload_file("en"), translation_file=as_file(text, name))
    assert page.status_code == 422
    assert message in html.unescape(page.text)
    assert "Use letter-en.txt" in page.text
    assert f"Use {name}" not in page.text


@pytest.mark.variation
@pytest.mark.parametrize("head", ["Lumen AI, Inc.", "Lumen AI, Inc.\n4 Quay Road, Exampleton 10001", ""])
def test_undated_translation_is_addressed_without_japanese_honorific(client, head):
    translation = as_file(f"{head}\n\n{BODIES['en']}")
    page = start(client, file=upload_file("ja", head="Lumen AI, Inc. 御中"), translation_file=translation)
    addresses = read_addresses(confirm(client, page))
    assert addresses["en"] == (head or "Lumen AI, Inc.")
    assert addresses["ja"].endswith("Lumen AI, Inc. 御中")


@pytest.mark.variation
def test_typed_recipient_has_honorific_only_in_japanese(client):
    page = start(
        client, file=upload_file("ja", head="Tidal Data, Inc. 御中"), translation_file=upload_file("en")
    )
    letter = confirm(client, page, addressee="Lumen AI, Inc. 御中")
    assert read_addresses(letter) == {"ja": "Lumen AI, Inc. 御中", "en": "Lumen AI, Inc."}


@pytest.mark.variation
def test_undated_letter_in_one_file_is_addressed_to_its_only_address(client):
    letter = confirm(client, start(client, file=upload_file("en", head="Lumen AI, Inc.")))
    assert read_addresses(letter)["en"] == "Lumen AI, Inc."
