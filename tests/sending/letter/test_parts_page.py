"""The page on which staff label the parts of an imported letter, and the resulting draft."""

import io
import json
import re

import pytest
from PIL import Image

from portal import db
from portal.document.blocks import build_sections
from portal.document.document import Block, BlockKind
from portal.document.plain_text import ParsedText
from portal.drafting import working_copy
from portal.drafting.images import prepare_image
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.reader import ImportedLetter, import_text
from portal.drafting.imports.service import set_subject
from portal.drafting.prosemirror import EditorMode, source_to_json
from portal.members.registry.service import get_association
from portal.sending.drafts import create_letter
from tests.support.drafting.letters import FINISHED
from tests.support.scenarios.office import LETTER


def list_offered_companies(user):
    return re.findall(r'name="company-\d+" value="(.*?)"', user.client.get(user.response.location).text)


def upload(text):
    return io.BytesIO(text.encode()), "towpaths.txt"


@pytest.mark.variation
def test_plain_letter_with_typed_recipient_skips_parts_page(author):
    assert author.start(303, text=LETTER, addressee="Ministry").response.location.endswith("/signers")


@pytest.mark.variation
@pytest.mark.parametrize("start", ["paste", "upload"])
def test_relabelled_parts_update_letter_text_and_fields_not_edited_by_user(author, office, start):
    author.start(start=start, text=FINISHED, file=upload(FINISHED))
    assert [author.fields[name] for name in ("addressee", "subject")] == [
        "Canal Authority\n7 Lock Street",
        "Towpath closures",
    ]
    assert len(office.column("SELECT id FROM campaign")) == 1
    addressee, text = author.submit(part_1="reference", part_2="copy", subject="Moorings").read_letter()
    assert addressee["address"] == {"en": ["7 Lock Street"]}
    assert addressee["cc"] == ["CONFIDENTIAL", "Clerk of the Waterways Board"]
    assert text.startswith("# Moorings {.re}\n\n4 May 2026 {.reference}")
    assert list_offered_companies(author) == ["Heron Barges Ltd", "Lapsed Locks Ltd"]
    assert "Tom Weir" not in author.client.get(author.response.location.replace("signers", "edit")).text


@pytest.mark.variation
def test_menus_are_collapsed_unless_a_label_is_being_corrected(author):
    opened = r"<details open>\s*<summary>Change the parts"
    assert not re.search(opened, author.start(text=FINISHED).page)
    assert "<s>4 May 2026</s>" in author.page
    assert re.search(opened, author.submit(200, update="1").page)
    assert re.search(opened, author.submit(422, part_1="closing").page)
    assert not re.search(opened, author.submit(422, part_1="date", subject="").page)


@pytest.mark.variation
def test_typed_recipient_overrides_detected_recipient_and_postal_address(author):
    addressee, _text = author.start(text=FINISHED, addressee="Ministry").submit().read_letter()
    assert (addressee["names"], addressee["address"]) == ({"en": "Ministry"}, {"en": []})


@pytest.mark.variation
def test_typed_name_that_the_letter_has_keeps_its_address(author):
    addressee, _text = author.start(text=FINISHED, addressee="Canal Authority").submit().read_letter()
    assert addressee["address"] == {"en": ["7 Lock Street"]}


@pytest.mark.integration
def test_text_without_recipient_becomes_statement_after_notice_or_cleared_field(author):
    assert "issued as a statement" in author.start(text=LETTER).page
    assert "issued as a statement" not in author.start(text=FINISHED).page
    assert "issued as a statement" in author.submit(200, part_3="letterhead", part_4="letterhead").page
    assert author.submit().read_letter()[0]["names"] == {}
    assert author.start(text=FINISHED).submit(addressee="").read_letter()[0]["names"] == {}


def test_organisation_below_a_person_becomes_the_recipient(author):
    text = FINISHED.replace("Canal Authority", "Ms Ann Reed\nChief Executive\nCanal Authority")
    addressee, _ = author.start(text=text).submit().read_letter()
    actual = [addressee[key]["en"] for key in ("person", "office", "names", "address")]
    assert actual == ["Ms Ann Reed", "Chief Executive", "Canal Authority", ["7 Lock Street"]]
    assert author.start(text=text).submit(addressee="").read_letter()[0]["person"] is None


@pytest.mark.variation
def test_association_is_not_offered_as_its_own_signer(author):
    name = db.read(lambda session, _: get_association(session), author.staff).names["en"]
    author.start(text=FINISHED.replace("Lapsed Locks Ltd", f"Lapsed Locks Ltd\n{name}")).submit()
    companies = list_offered_companies(author)
    assert ("Lapsed Locks Ltd" in companies, name in companies) == (True, False)


@pytest.mark.variation
def test_missing_subject_must_be_entered_on_parts_page(author):
    author.start(start="upload", file=upload("Dear Sir,\n\nPlease wait."), addressee="Ministry")
    assert "Enter a subject" in author.submit(422).page
    assert author.submit(subject="Delay").read_letter()[1].startswith("# Delay {.unprinted}\n")


@pytest.mark.variation
@pytest.mark.parametrize(("label", "error"), [("closing", "cannot be labelled"), ("x", "Select a label")])
def test_impossible_label_is_rejected_and_other_input_is_kept(author, label, error):
    author.start(text=FINISHED).submit(422, part_1=label, part_2="body", subject="Moorings")
    assert error in author.page
    assert (author.fields["part_2"], author.fields["subject"]) == ("body", "Moorings")
    assert author.submit(part_1="date").read_letter()[0]["names"] == {"en": "Canal Authority"}


@pytest.mark.variation
def test_back_keeps_the_editors_text_but_no_detected_value(author):
    document = json.dumps(source_to_json(FINISHED.replace("barges", "**barges**"), EditorMode.body))
    author.start(text_document=document).submit(200, back="1")
    assert (author.fields["addressee"], author.fields["from_editor"]) == ("", "1")
    assert "run **barges** on" in author.submit(200).submit().read_letter()[1]


@pytest.mark.variation
def test_expired_upload_must_be_chosen_again(author):
    author.start(start="upload", file=upload(FINISHED)).submit(422, staged_file=f"sha256:{'0' * 64}")
    assert "Upload it again." in author.page


@pytest.mark.variation
def test_file_imported_into_existing_draft_is_reviewed_on_parts_page(author, office):
    author.start(path=f"/drafts/{office.letter.id}/edit", file=upload(FINISHED), **{"import": "review"})
    text = author.submit(200, part_1="reference").fields["text_en"]
    assert ("4 May 2026 {.reference}" in text, "Tom Weir" in text) == (True, False)


@pytest.mark.variation
def test_copy_without_a_recipient_keeps_the_earlier_one(author, office):
    assert author.start(303, start="copy", copy=office.letter.id).read_letter()[0]["names"] == {
        "en": "Ministry"
    }
    assert "Enter the letter’s recipient." in author.start(422, start="template").page


def test_imported_images_are_stored_with_the_draft(app, office):
    Image.new("RGB", (40, 20), "navy").save(png := io.BytesIO(), "PNG")
    image, data = prepare_image(png.getvalue())
    text = ParsedText("Map", build_sections([Block("", BlockKind.image, "The canal", image=image)]))
    files, imported = (
        app.extensions["rensho-installation"].files,
        ImportedLetter({"en": text}, images={image.file: data}),
    )
    letter = db.run(create_letter, office.staff, addressee={"names": {}}, imported=imported, files=files)
    assert db.read(working_copy.parse_working_copy, office.staff, letter_id=letter.id).subject == {
        "en": "Map"
    }
    assert files.get(image.file) == data


@pytest.mark.parametrize(
    ("head", "name", "address", "others"),
    [
        ("Canal Authority\n7 Lock Street\n\nRiver Board\n2 Weir Road", "Canal Authority", ["7 Lock Street"], ["River Board, 2 Weir Road"]),
        ("Ms Ann Reed\nCommittee Chair\n7 Board Street", "Ms Ann Reed", ["Committee Chair", "7 Board Street"], []),
        ("Ms Ann Reed\nCanal Board\n\nMr Tom Weir\nRiver Board", "Canal Board", [], ["Mr Tom Weir, River Board"]),
        ("The Hon Ann Reed MP\nMinister for Canals\nParliament House\nCANBERRA ACT 2600", "The Hon Ann Reed MP", ["Minister for Canals", "Parliament House", "CANBERRA ACT 2600"], []),
        ("Mr Tom Weir\nChief Executive Officer\nCanal Post\nGPO Box 1777", "Canal Post", ["GPO Box 1777"], []),
        ("Mr Tom Weir\nDirector\nCanal House\n7 Lock Street", "Mr Tom Weir", ["Director", "Canal House", "7 Lock Street"], []),
        ("見本運河株式会社\n代表取締役 見本 太郎 様", "見本運河株式会社", [], []),
        ("運河庁長官\n見本 太郎 殿\n河川庁 御中", "見本 太郎 殿", ["運河庁長官"], ["河川庁 御中"]),
    ],
)  # fmt: skip
def test_inside_address_is_split_into_name_address_and_further_recipients(head, name, address, others):
    addressee = detect_addressee(import_text(f"{head}\n\n{LETTER.replace('# ', 'Re: ')}"))
    assert ([*addressee["names"].values()], *addressee["address"].values(), addressee["recipients"]) == (
        [name],
        address,
        others,
    )


def test_blocks_are_joined_and_split_and_keep_their_labels(author):
    author.start(text="Re: Locks\n\nDear Sir,\n\nPlease wait.\n\nWe are late. Do call.\n\nWe can meet.")
    author.submit(200, update="3:13", part_5="enclosure").submit(200, update="3:0")
    assert "do not match the text" in author.submit(422, update="9:0").page
    text = re.sub(r" ?\{#.*?\}", "", author.submit().read_letter()[1])
    assert "Please wait. We are late.\n\nDo call.\n\nWe can meet. {.enclosure}" in text


@pytest.mark.variation
@pytest.mark.parametrize("label", ["body", "signature"])
def test_review_does_not_repeat_a_doubt_about_a_kept_or_relabelled_line(author, label):
    assert "Keep this line?" in author.start(text="Re: Locks\n\nPlease wait for us.\n\nBargefolk").page
    signers = author.submit(part_3=label).response.location
    review = author.client.get(signers.replace("signers", "review") + "?sign_on=1")
    assert review.status_code == 200
    assert "wrong part of the letter" not in review.text


def test_review_does_not_repeat_an_accepted_subject(author):
    text = "Towpaths And Their Many Uses\n\n4 May 2026\n\nPlease wait for us."
    assert "Is this the subject?" in author.start(text=text).page
    review = author.client.get(author.submit().response.location.replace("signers", "review") + "?sign_on=1")
    assert review.status_code == 200
    assert "wrong part of the letter" not in review.text


def paste(user, notices, status=200, **fields):
    document = json.dumps(source_to_json(FINISHED, EditorMode.body))
    return user.start(status, text_document=document, paste_notices=notices, **fields)


@pytest.mark.variation
def test_paste_notices_reach_parts_page_and_review_but_not_the_letter(author):
    parts = paste(author, f"comments=<b>Settle%00&image=&hidden_text={'x' * 400}").page
    token = author.fields["csrf_token"]
    assert "Settle" not in author.submit(200, back="1").submit(200).submit().read_letter()[1]
    author.client.post(
        author.response.location,
        data={"csrf_token": token, "lines": "Acme, Ann Lee, ann@acme.example", "continue": "1"},
    )
    review = author.client.get(author.response.location.replace("signers", "review")).text
    for page in (parts, review):
        assert "Comments were removed." in page
        assert "Images and drawings were removed." in page
    assert "<q>&lt;b&gt;Settle</q>" in review
    assert f"<q>{'x' * 300}…</q>" in review


@pytest.mark.variation
@pytest.mark.parametrize("notices", ["unknown=x", "image=&" * 5_001], ids=["unknown", "too many"])
def test_invalid_paste_notices_are_rejected_and_the_text_is_kept(author, notices):
    assert "when pasting could not be read" in paste(author, notices, 422).page
    assert "barges" in author.submit().read_letter()[1]


@pytest.mark.variation
def test_paste_notices_do_not_apply_to_an_upload(author):
    paste(author, "comments=Settle", start="upload", file=upload(FINISHED))
    assert "Comments were removed." not in author.page


@pytest.mark.parametrize(
    ("body", "kept"),
    [
        (["Keep the fees.", "We can meet."], 1),
        (["We can meet.", "Keep the fees."], 2),
        (["Keep the fees."], 1),
    ],
)
def test_typed_subject_replaces_first_paragraph_with_same_words(body, kept):
    imported = set_subject(import_text("\n\n".join(body)), "Keep the Fees.")
    (section,) = imported.texts["en"].sections
    assert [block.text for block in section.blocks] == body[-kept:]
