"""Two files make one bilingual letter, in which each language keeps its own addressee."""

import html
import io

import pytest

from portal import db
from portal.campaigns.service import load_campaign
from portal.core.letter.address_blocks import list_block_lines, list_copies
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.docx.inside_address import format_copies
from portal.members.registry.service import get_association
from tests.support.drafting.word_editor import WordSimulator
from tests.support.scenarios.office import LINES
from tests.support.sending.staff_pages import enter_signers
from tests.support.signing import click

HEADS = {
    "ja": "Tidal Data, Inc.\n最高経営責任者 Robin Vale 殿",
    "en": "Ms. Robin Vale\nChief Executive Officer\nTidal Data, Inc.\n4 Quay Road, Exampleton 10001",
}
BODIES = {
    "ja": "海図の利用に関する要望書\n\n拝啓　時下ますますご清栄のこととお慶び申し上げます。\n\n"
    "海図を利用する前に、許諾を得るよう要望します。\n\n敬具",
    "en": "Re: Use of our charts\n\nDear Ms. Vale:\n\nWe ask you to obtain permission first.\n\nSincerely,",
}
ORDERS = [("ja", "en"), pytest.param("en", "ja", marks=pytest.mark.variation)]


def write_letter(code, head=None):
    return f"{head or HEADS[code]}\n\n{BODIES[code]}"


def as_file(text, name="letter.txt"):
    return io.BytesIO(text.encode()), name


def upload_file(code, **options):
    return as_file(write_letter(code, **options), f"letter-{code}.txt")


@pytest.fixture
def client(office_site):
    return office_site.client(office_site.scenario.staff)


def start(client, **fields):
    return click(
        client, client.get("/letters/new"), "Continue", **{"start": "upload", "check_parts": "y", **fields}
    )


def confirm(client, parts_page, **fields):
    """Accept the parts page, and return the new letter."""
    label = "Choose signers" if "Choose signers" in parts_page.text else "Continue"
    return db.fetch(
        drafting.load_letter, click(client, parts_page, label, **fields).request.path.split("/")[2]
    )


def read_addresses(letter):
    addressee = db.fetch(load_campaign, letter.campaign_id).addressee
    copies = {code: format_copies(list_copies(addressee, code)).splitlines() for code in ("ja", "en")}
    return {code: "\n".join([*list_block_lines(addressee, code), *copies[code]]) for code in copies}


def read_blocks(letter):
    blocks = db.fetch(load_campaign, letter.campaign_id).addressee["blocks"]
    return {code: "\n".join(block["lines"]) for code, block in blocks.items()}


def replace_text(client, letter, file):
    """Upload a file in the editor and save it. Return the editor as it was before saving."""
    page = click(client, client.get(f"/drafts/{letter.id}/edit"), "Upload file", file=file)
    if "Check the parts" in page.text:
        page = click(client, page, "Continue")
    assert "Draft saved." in click(client, page, "Save").text
    return page.text


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_new_letter_takes_second_file_as_translation(office_site, client, first, second):
    page = start(client, file=upload_file(first), translation_file=upload_file(second))
    assert "許諾を得るよう" in page.text
    assert "obtain permission" in page.text
    letter = confirm(client, page)
    assert (letter.languages, letter.prevails) == ((first, second), first)
    document = db.read(working_copy.parse_working_copy, office_site.scenario.staff, letter_id=letter.id)
    assert document.subject == {"ja": "海図の利用に関する要望書", "en": "Use of our charts"}
    assert read_addresses(letter) == HEADS
    assert not letter.brief["notices"]


def test_two_files_without_a_question_go_straight_to_signers(client):
    page = start(client, file=upload_file("ja"), translation_file=upload_file("en"), check_parts="")
    assert page.request.path.endswith("/signers")
    assert read_addresses(db.fetch(drafting.load_letter, page.request.path.split("/")[2])) == HEADS


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_last_line_is_the_sender_if_the_other_file_ends_with_the_association(
    office_site, client, first, second
):
    own = db.fetch(get_association).names["en"]
    endings = {"en": ("Sincerely,", own), "ja": ("敬具", "一般社団法人海図出版協会")}
    files = [as_file(write_letter(code).replace(*endings[code])) for code in (first, second)]
    page = start(client, file=files[0], translation_file=files[1])
    assert "Keep this line?" not in page.text
    texts = db.read(
        working_copy.get_working_copy, office_site.scenario.staff, letter_id=confirm(client, page).id
    )
    assert "海図出版協会" not in texts["ja"].text


def test_last_line_is_asked_about_if_the_other_file_is_not_signed(client):
    translation = as_file(write_letter("ja").replace("敬具", "一般社団法人海図出版協会"))
    assert "Keep this line?" in start(client, file=upload_file("en"), translation_file=translation).text


def test_translation_without_a_subject_is_asked_for_one(client):
    translation = as_file("Dear Ms. Vale:\n\nWe ask you to obtain permission first.")
    page = start(client, file=upload_file("ja"), translation_file=translation, check_parts="")
    assert "No subject was found." in page.text


@pytest.mark.parametrize(("first", "second"), ORDERS)
def test_translation_uploaded_in_editor_keeps_other_addressee(client, first, second):
    letter = confirm(client, start(client, file=upload_file(first)))
    click(client, client.get(f"/drafts/{letter.id}/edit"), "Save languages", translation=second)
    page = replace_text(client, letter, upload_file(second))
    assert "<del" not in page  # The placeholder is not compared with the translation.
    assert "were taken out of the text" not in page
    assert read_addresses(letter) == HEADS


@pytest.mark.variation
def test_each_language_keeps_own_postal_address_through_later_edits(client):
    head = "〒100-0001 例示市港町4番\n" + HEADS["ja"]
    letter = confirm(
        client, start(client, file=upload_file("ja", head=head), translation_file=upload_file("en"))
    )
    moved = HEADS["en"].replace("4 Quay", "9 Dock")
    replace_text(client, letter, upload_file("en", head=moved))
    assert read_addresses(letter) == {"ja": head, "en": moved}


@pytest.mark.variation
def test_each_language_keeps_own_further_recipients_and_copies(client):
    heads = {
        "ja": "運河大臣 見本 花子 殿\n河川大臣 架空 次郎 殿",
        "en": "Ms Hanako Mihon\nMinister for Canals\n\nMr Jiro Kaku\nMinister for Rivers",
    }
    ja, en = (
        as_file(f"{write_letter(code, heads[code])}\n\n{copies}")
        for code, copies in (("ja", "写し：港湾委員会"), ("en", "Cc: Harbour Board"))
    )
    letter = confirm(client, start(client, file=ja, translation_file=en))
    assert read_addresses(letter) == {
        "ja": f"{heads['ja']}\ncc: 港湾委員会",
        "en": f"{heads['en']}\ncc: Harbour Board",
    }


@pytest.mark.variation
@pytest.mark.parametrize(
    ("typed", "expected"), [("Harbour Board", HEADS | {"en": "Harbour Board"}), ("Tidal Data, Inc.", HEADS)]
)
def test_typed_recipient_replaces_only_the_first_files_address(client, typed, expected):
    page = start(client, file=upload_file("en"), translation_file=upload_file("ja"), addressee=typed)
    assert read_blocks(confirm(client, page)) == expected


@pytest.mark.variation
def test_block_follows_its_language(client):
    french = "Madame Robin Vale\nTidal Data SA\n75001 Paris"
    translation = as_file(
        f"{french}\n\nObjet : Nos cartes\n\nMadame,\n\nNous vous demandons une autorisation."
    )
    letter = confirm(client, start(client, file=upload_file("en"), translation_file=translation))
    assert read_blocks(letter) == {"en": HEADS["en"], "fr": french}
    click(client, client.get(f"/drafts/{letter.id}/edit"), "Save languages", language_fr="it")
    assert read_blocks(letter) == {"en": HEADS["en"], "it": french}


def test_review_asks_once_before_printing_the_other_languages_address(client):
    letter = confirm(client, start(client, file=upload_file("en"), translation_file=as_file(BODIES["ja"])))
    page = click(client, client.get(enter_signers(client, letter.id, lines=LINES)), "Send for signature")
    assert "Choose the address to print in each language." in page.text
    assert read_blocks(letter) == {"en": HEADS["en"]}
    page = click(client, page, "Print the English address")
    assert "has no address" not in page.text
    assert read_blocks(letter) == {"en": HEADS["en"], "ja": HEADS["en"]}
    assert "/rounds/" in click(client, page, "Send for signature").request.path


@pytest.mark.variation
def test_returned_word_file_changes_only_its_own_lines_and_language(client):
    letter = confirm(client, start(client, file=upload_file("ja"), translation_file=upload_file("en")))
    editor = f"/drafts/{letter.id}/edit"
    word = WordSimulator(click(client, client.get(editor), "Download Word file").data)
    click(client, client.get(editor), "Save", block_en=HEADS["en"].replace("4 Quay", "9 Dock"))
    for node in word.find("Chief Executive Officer").iter("{*}t"):
        node.text = node.text.replace("Chief Executive Officer", "President")
    replace_text(client, letter, (io.BytesIO(word.save()), "letter.docx"))
    english = "Ms. Robin Vale\nPresident\nTidal Data, Inc.\n9 Dock Road, Exampleton 10001"
    assert read_blocks(letter) == {"ja": HEADS["ja"], "en": english}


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
@pytest.mark.parametrize("head", ["Lumen AI, Inc.", "Lumen AI, Inc.\n4 Quay Road, Exampleton 10001"])
def test_undated_translation_is_addressed_without_japanese_honorific(client, head):
    page = start(
        client,
        file=upload_file("ja", head="Lumen AI, Inc. 御中"),
        translation_file=upload_file("en", head=head),
    )
    assert read_addresses(confirm(client, page)) == {"ja": "Lumen AI, Inc. 御中", "en": head}


@pytest.mark.variation
def test_undated_letter_in_one_file_is_addressed_to_its_only_address(client):
    letter = confirm(client, start(client, file=upload_file("en", head="Lumen AI, Inc.")))
    assert read_addresses(letter)["en"] == "Lumen AI, Inc."
