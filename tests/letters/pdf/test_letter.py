"""The letter PDF contains everything that was approved, and nothing that its edition hides."""

import hashlib
import io
import json
import re
import subprocess
import sys

import pytest
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.config.settings import ROOT
from portal.core.digest import canonical_json
from portal.letters.pdf.letter import render_letter_pdf
from portal.lib.pdf.text.characters import MissingGlyphError, UnprintableTextError
from tests.support.letters.form_records import strip_headers_and_footers
from tests.support.pdf.examples import (
    MEMBERS,
    make_projection,
    make_sample_letter,
    make_schedule_csv,
    make_work_rows,
)
from tests.support.pdf.poppler import check_with_qpdf, extract_pdf_pages, extract_pdf_text, strip_whitespace


def render_sample(**options):
    return render_letter_pdf(*make_sample_letter(**options))


def iter_printed_strings(record):
    """Yield every string of the record that must appear in the PDF."""
    for language in record["languages"]:
        yield record["subject"][language]
        for section in record["sections"][language]:
            yield section["heading"]
            yield from (block["text"] for block in section["blocks"])
    for exhibit in record["exhibits"]:
        yield from (exhibit["url"], exhibit["sha256"].removeprefix("sha256:"))
        yield from (exhibit[key][language] for key in ("title", "note") for language in record["languages"])
    for officer in record["countersignatures"]:
        yield from (officer[key][language] for key in ("names", "title") for language in record["languages"])
    yield record["verify_url"]


@pytest.mark.integration
@pytest.mark.parametrize("languages", [("en",), ("ja",), ("en", "ja"), ("ja", "en")])
def test_pdf_contains_all_approved_text_unchanged(languages, tmp_path):
    record, schedule = make_sample_letter(languages=languages)
    pdf = render_letter_pdf(record, schedule)
    check_with_qpdf(pdf, tmp_path)
    # -raw: in the order of drawing, so that columns are not mixed
    body = "".join(
        page.split("\n", 1)[-1] if number else page
        for number, page in enumerate(extract_pdf_pages(pdf, "-raw"))
    )
    pdf_text = strip_whitespace(strip_headers_and_footers(body))
    for text in iter_printed_strings(record):
        for line in text.split("\n"):
            assert strip_whitespace(line) in pdf_text, line


@pytest.mark.integration
def test_member_names_are_printed_in_both_scripts_and_in_order():
    pdf_text = strip_whitespace(extract_pdf_text(render_sample(languages=("en",)), "-raw"))
    entries = [f"{n}{english}{japanese}" for n, (japanese, english, _) in enumerate(MEMBERS, 1)]
    positions = [pdf_text.index(strip_whitespace(entry)) for entry in entries]
    assert positions == sorted(positions)


@pytest.mark.integration
@pytest.mark.parametrize(
    "name", ["株式会社", "髙橋", "山﨑", "𠮷田", "Café", "One <Two> & Sons LLC", "ナイト〈夜〉"]
)
def test_rare_kanji_accents_and_brackets_are_printed_intact(name):
    assert name in extract_pdf_text(render_sample())


@pytest.mark.integration
def test_schedule_lists_every_work_and_the_total():
    record, schedule = make_sample_letter(each=9)
    pdf_text = strip_whitespace(extract_pdf_text(render_letter_pdf(record, schedule), "-raw"))
    for row in make_work_rows([(english, japanese) for japanese, english, _ in MEMBERS], 9):
        assert pdf_text.count(strip_whitespace(f"{row[0]}{row[3]}")) >= 1
    assert "109works" in pdf_text
    assert "Seven Lanterns — 七つの灯籠".replace(" ", "") in pdf_text


@pytest.mark.integration
def test_an_unnamed_member_counts_and_appears_nowhere():
    shown, hidden = MEMBERS[:9], MEMBERS[9:]
    rows = make_schedule_csv(make_work_rows([(english, japanese) for japanese, english, _ in shown], 2))
    pdf = render_letter_pdf(make_projection(members=shown, total=12, schedule=rows, edition="public"), rows)
    text = extract_pdf_text(pdf)
    assert "Signatories (12, including 3 not named here)" in " ".join(text.split())
    assert "賛同会員（12者、うち3者は名称非掲載）" in strip_whitespace(text)
    streams = decompress_pdf(pdf)
    for japanese, english, _ in hidden:
        assert english.encode() not in streams
        assert japanese.encode() not in streams
        assert english not in text


@pytest.mark.integration
def test_an_approval_that_staff_recorded_is_marked_only_before_layout_9(tmp_path):
    record = make_projection(schedule=make_schedule_csv([]))
    record["signatories"]["named"][2]["recorded"] = True
    plain = render_letter_pdf(record, make_schedule_csv([]))
    pdf = render_letter_pdf({**record, "layout": 8}, make_schedule_csv([]))
    check_with_qpdf(pdf, tmp_path)
    pdf_text = extract_pdf_text(pdf)
    assert f"{MEMBERS[2][1]} *" in pdf_text
    assert pdf_text.count("*") == 4  # The mark and its note, in both languages.
    assert "recorded by our staff" in " ".join(pdf_text.split())
    assert "当団体の事務局が記録" in pdf_text
    assert "*" not in extract_pdf_text(plain)


def decompress_pdf(pdf):
    """Return the file's bytes followed by its decompressed streams."""
    reader = PdfFileReader(io.BytesIO(pdf))
    out = [pdf]
    for reference in reader.xrefs.explicit_refs_in_revision(0):
        obj = reader.get_object(reference)
        if hasattr(obj, "data"):
            out.append(obj.data)
    return b"".join(out)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("named", "total", "expected"),
    [
        (12, 12, "Signatories (12)"),
        (1, 1, "Signatories (1)"),
        (11, 12, "Signatories (12, including 1 not named here)"),
        (0, 12, "Signatories (12, not named here)"),
    ],
)
def test_signatory_heading_counts_named_and_unnamed_members(named, total, expected):
    record = make_projection(members=MEMBERS[:named], total=total, schedule=make_schedule_csv([]))
    assert expected in extract_pdf_text(render_letter_pdf(record, make_schedule_csv([])))


@pytest.mark.integration
def test_demands_stay_with_their_numbers_and_deadlines():
    for fill in range(0, 30, 3):
        record, schedule = make_sample_letter(languages=("en",))
        record["sections"]["en"][0]["blocks"][0]["text"] += " And more of it." * fill
        for page in extract_pdf_pages(render_letter_pdf(record, schedule), "-layout"):
            for number, text in ((1, "Stop generating"), (2, "Disclose whether"), (3, "Enter into talks")):
                if text in page:
                    line = next(line for line in page.split("\n") if text in line)
                    assert line.split()[0] == f"{number}."
            assert page.count("Deadline: 18 December 2026") == ("Stop generating" in page) + (
                "Disclose whether" in page
            )


@pytest.mark.integration
def test_no_heading_is_left_at_the_bottom_of_a_page():
    headings = {"Who we are", "What has happened", "The law", "What we ask", "Reservation and talks"}
    for fill in range(0, 60, 2):
        record, schedule = make_sample_letter(languages=("en",))
        record["sections"]["en"][0]["blocks"][0]["text"] += " And more of it." * fill
        for page in extract_pdf_pages(render_letter_pdf(record, schedule), "-layout"):
            lines = [line.strip() for line in page.split("\n") if line.strip()]
            body = [line for line in lines if not line.startswith("Recipient edition")]
            assert body[-1] not in headings
            assert body[-1] != "We therefore ask your company:"


@pytest.mark.integration
def test_every_page_shows_page_number_and_reference():
    pages = extract_pdf_pages(render_sample())
    for number, page in enumerate(pages, 1):
        assert f"Page {number} of {len(pages)}" in page or f"{number} / {len(pages)} ページ" in page
        assert "FCA-2026-0001" in page


@pytest.mark.integration
def test_bilingual_letter_repeats_the_addressee_and_states_the_prevailing_language():
    pages = extract_pdf_pages(render_sample(languages=("ja", "en")))
    english = next(page for page in pages if "Re:" in page and "Who we are" in page)
    assert "Example Motion Labs, Inc." in english
    text = strip_whitespace("".join(pages))
    assert strip_whitespace("相違がある場合は、日本語の正文が優先します。") in text
    assert strip_whitespace("the Japanese text prevails.") in text
    assert "prevails" not in extract_pdf_text(render_sample(languages=("en",)))


@pytest.mark.integration
def test_rehearsal_is_marked_on_every_page_and_in_the_metadata():
    pdf = render_sample(rehearsal=True)
    for page in extract_pdf_pages(pdf):
        assert "予行 / REHEARSAL" in page
        assert "This is not a letter" in page
    assert "REHEARSAL" in PdfFileReader(io.BytesIO(pdf)).trailer["/Info"]["/Title"]
    assert "REHEARSAL" not in extract_pdf_text(render_sample())


@pytest.mark.integration
def test_rehearsal_watermark_does_not_interrupt_the_extracted_text():
    plain, stamped = (
        strip_whitespace(extract_pdf_text(render_sample(rehearsal=flag, languages=("en",)), "-raw"))
        for flag in (False, True)
    )
    for paragraph in (
        "We write on behalf of the companies and associations named",
        "Nothing in this letter is a waiver",
    ):
        assert strip_whitespace(paragraph) in plain
        assert strip_whitespace(paragraph) in stamped


@pytest.mark.integration
@pytest.mark.parametrize(
    ("seal", "expected"),
    [
        (
            {"self_made": True, "timestamped": False},
            ["issued by us", "recorded in our log"],
        ),
        ({"self_made": False, "timestamped": True}, ["carries a third party’s timestamp"]),
    ],
)
def test_layout_8_states_whether_the_seal_is_self_made_or_timestamped(seal, expected):
    record, schedule = make_sample_letter(languages=("en",))
    record["seal"] |= seal
    record["layout"] = 8
    last = strip_whitespace(extract_pdf_pages(render_letter_pdf(record, schedule))[-1])
    for phrase in expected:
        assert strip_whitespace(phrase) in last
    assert ("issuedbyus" in last) == seal["self_made"]


@pytest.mark.integration
@pytest.mark.parametrize(("layout", "expected"), [(7, "(self-made,"), (8, "CN=Seal,O=Rensho")])
def test_self_made_certificate_is_identified_by_its_own_subject_from_layout_8(layout, expected):
    record, schedule = make_sample_letter(languages=("en",))
    record["seal"] |= {"self_made": True, "subject": "CN=Seal,O=Rensho"}
    pdf = render_letter_pdf({**record, "layout": layout}, schedule)
    assert expected in strip_whitespace(extract_pdf_pages(pdf)[-1])


@pytest.mark.variation
def test_record_and_schedule_are_embedded_unchanged():
    record, schedule = make_sample_letter(edition="public")
    root = PdfFileReader(io.BytesIO(render_letter_pdf(record, schedule))).root
    names = root["/Names"]["/EmbeddedFiles"]["/Names"]
    assert [names[0], names[2]] == ["record.public.json", "schedule.public.csv"]
    assert names[1]["/EF"]["/F"].data == canonical_json(record)
    assert json.loads(names[1]["/EF"]["/F"].data) == record
    assert names[3]["/EF"]["/F"].data == schedule


@pytest.mark.integration
def test_pdf_bytes_are_identical_across_processes():
    code = (
        "import hashlib; from tests.support.pdf.examples import make_sample_letter; from portal.letters.pdf.letter import render_letter_pdf;"
        "print(hashlib.sha256(render_letter_pdf(*make_sample_letter(rehearsal=True))).hexdigest())"
    )
    digests = set()
    for seed, epoch in (("0", "1"), ("4242", "1795219200")):
        env = {"PYTHONHASHSEED": seed, "SOURCE_DATE_EPOCH": epoch, "TZ": "Asia/Tokyo", "PATH": ""}
        result = subprocess.run(
            [sys.executable, "-c", code],
            capture_output=True,
            text=True,
            check=True,
            env=env,
            cwd=ROOT,
        )
        digests.add(result.stdout.strip())
    assert digests == {hashlib.sha256(render_sample(rehearsal=True)).hexdigest()}


@pytest.mark.variation
def test_changed_projection_changes_the_pdf_bytes():
    record, schedule = make_sample_letter()
    first = render_letter_pdf(record, schedule)
    record["signatories"]["named"][0]["names"]["en"] += "."
    assert render_letter_pdf(record, schedule) != first


MARKUP = '<b>A</b> & <img src="/etc/passwd"/> {x} %s (\\) ]]>'


@pytest.mark.integration
@pytest.mark.asvs("1.1.2", "1.3.5")
def test_markup_in_names_and_text_is_printed_literally():
    record, schedule = make_sample_letter(languages=("en",))
    record["signatories"]["named"][0]["names"] = {"en": MARKUP, "ja": MARKUP}
    record["sections"]["en"][0]["blocks"][0]["text"] = MARKUP
    record["addressee"]["names"]["en"] = MARKUP
    assert (
        strip_whitespace(extract_pdf_text(render_letter_pdf(record, schedule))).count(
            strip_whitespace(MARKUP)
        )
        >= 3
    )


@pytest.mark.parametrize(
    ("bad", "kind"),
    [
        ("Acme 𠀀 Inc.", MissingGlyphError),
        ("Acme \u202e.cnI", UnprintableTextError),
        ("Acme\0Inc.", UnprintableTextError),
    ],
)
@pytest.mark.parametrize(
    "where", ["member", "text", "addressee", "title", "association", "officer", "exhibit"]
)
def test_unprintable_text_raises_an_error_that_quotes_it(where, bad, kind):
    record, schedule = make_sample_letter()
    if where == "member":
        record["signatories"]["named"][3]["names"]["en"] = bad
    elif where == "text":
        record["sections"]["ja"][1]["blocks"][0]["text"] = bad
    elif where in {"addressee", "association"}:
        record[where]["names"]["en"] = bad
    elif where == "officer":
        record["countersignatures"][0]["names"]["en"] = bad
    elif where == "exhibit":
        record["exhibits"][0]["title"]["en"] = bad
    else:
        schedule = make_schedule_csv([["1", "Aoba", "あおば", bad, "", "", "tv", "1999", ""]])
    with pytest.raises(kind) as caught:
        render_letter_pdf(record, schedule)
    assert bad in caught.value.text


@pytest.mark.integration
def test_very_long_names_are_wrapped_and_complete():
    long_name = "株式会社" + "とても長い名称の架空の映像製作委員会" * 12
    record, schedule = make_sample_letter()
    record["signatories"]["named"][0]["names"] = {
        "ja": long_name,
        "en": "Very Long Fictional Name " * 20 + "Inc.",
    }
    record["addressee"]["names"]["en"] = "Extraordinarily Long Addressee Name " * 9 + "LLC"
    record["association"]["names"]["ja"] = "とても長い名称の架空の団体の連合会" * 4
    record["delivery"]["en"] = "By courier and by every other means known to the secretariat, " * 4
    assert strip_whitespace(long_name) in strip_whitespace(
        extract_pdf_text(render_letter_pdf(record, schedule), "-raw")
    )


@pytest.mark.integration
def test_letter_renders_with_optional_record_fields_empty():
    record = make_projection(languages=("en",), schedule=make_schedule_csv([]), exhibits=0)
    record["addressee"] = {
        "names": {"en": "Example Motion Labs, Inc."},
        "office": None,
        "person": None,
        "address": {},
    }
    record["countersignatures"] = []
    text = extract_pdf_text(render_letter_pdf(record, make_schedule_csv([])))
    assert "No work is listed by title." in text
    assert "Annex B" not in text


def test_unknown_layout_or_malformed_schedule_is_rejected():
    record, schedule = make_sample_letter()
    with pytest.raises(ValueError, match="version 99"):
        render_letter_pdf(record | {"layout": 99}, schedule)
    with pytest.raises(ValueError, match="schedule"):
        render_letter_pdf(record, b"a,b\r\n1,2\r\n")


@pytest.mark.shared("catalogue")
def test_real_member_names_and_titles_can_be_extracted_from_the_pdf(shared_data):
    import csv

    members = list(csv.DictReader((shared_data / "catalogue/members.csv").open(encoding="utf-8")))
    rows = []
    for member in members:
        with (shared_data / f"catalogue/works/{member['slug']}.csv").open(encoding="utf-8") as file:
            for work in csv.DictReader(file):
                titles = [work["title"], work["title_japanese"], work["title_english"]]
                rows.append(
                    [
                        str(len(rows) + 1),
                        member["name_en"],
                        member["name_ja"],
                        *titles,
                        "tv",
                        work["aired_from"][:4],
                        "",
                    ]
                )
    schedule = make_schedule_csv(rows)
    named = [(member["name_ja"], member["name_en"], member["category"]) for member in members]
    pdf_text = strip_whitespace(
        extract_pdf_text(
            render_letter_pdf(make_projection(members=named, schedule=schedule, rehearsal=True), schedule),
            "-raw",
        )
    )
    for japanese, english, _ in named:
        assert strip_whitespace(japanese) in pdf_text
        assert strip_whitespace(english) in pdf_text
    # A one-line title is extracted intact. A wrapped one is interleaved with adjacent columns.
    intact = sum(strip_whitespace(title) in pdf_text for row in rows for title in row[3:5])
    assert intact > 0.97 * sum(len(row[3:5]) for row in rows)


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_justified_lines_are_extracted_without_extra_spaces(language):
    """Justification must not widen a gap so far that a PDF reader takes it for a space."""
    record, schedule = make_sample_letter(languages=(language,))
    headings = {section["heading"] for section in record["sections"][language]}
    text = "\n".join(block["text"] for section in record["sections"][language] for block in section["blocks"])
    for line in extract_pdf_text(render_letter_pdf(record, schedule), "-raw").split("\n"):
        line_text = re.sub(r"^\d\. ?", "", line)  # the number of a demand
        if line_text and line_text not in headings and line_text not in record["subject"][language]:
            text = text.replace(line_text, "", 1)
    assert text.strip() == ""


MARKED = (
    "We write for *all of our* members.^[Named overleaf, *see there*.] A star: \\* and a note^[The second.]."
)


def make_letter_with_footnotes(**changes):
    record, schedule = make_sample_letter(**changes)
    for language in record["languages"]:
        record["sections"][language][0]["blocks"][0]["text"] = MARKED
        record["sections"][language][4]["blocks"][0]["text"] = "Stop.^[At once.]"
    return record, schedule


@pytest.mark.integration
def test_emphasis_and_footnotes_are_rendered_in_reading_order(tmp_path):
    pdf = render_letter_pdf(*make_letter_with_footnotes())
    check_with_qpdf(pdf, tmp_path)
    assert pdf == render_letter_pdf(*make_letter_with_footnotes())
    first, second, *_ = extract_pdf_pages(pdf, "-raw")
    assert "We write for all of our members.¹ A star: * and a note²." in first
    assert first.index("note²") < first.index("The law") < first.index("¹ Named overleaf, see there.")
    assert first.index("¹ Named") < first.index("² The second.")
    assert "Stop.³" in second  # numbered through the letter, at the foot of their own page
    assert second.index("Stop.³") < second.index("³ At once.")
    japanese = next(page for page in extract_pdf_pages(pdf, "-raw") if "差出人" in page)
    assert "¹ Named overleaf" in japanese  # numbering restarts for each language


@pytest.mark.integration
def test_coalition_sentence_ends_the_first_section():
    record, schedule = make_sample_letter()
    record["coalition"] = {
        "total": 12,
        "named": 12,
        "categories": [{"en": "games", "ja": "ゲーム"}],
        "flagships": [
            {
                "names": {"en": "Aoba *Animation*", "ja": "あおば"},
                "works": [{"title": "硝子の港", "titles": {}}],
            }
        ],
    }
    text = strip_whitespace(extract_pdf_text(render_letter_pdf(record, schedule), "-raw"))
    expected = "approved by 12 members of the association, among them Aoba *Animation* (“硝子の港”). They work in games."
    assert (
        text.index("HarbourofGlass") < text.index(strip_whitespace(expected)) < text.index("Whathashappened")
    )
    assert strip_whitespace("本書は、あおば（『硝子の港』）を含む12会員が承認しました。") in text
