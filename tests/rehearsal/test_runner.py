"""The ``rehearse`` command: the files that it writes, its output, and what it leaves unchanged."""

import csv
import io
import json
import re
import shutil
import subprocess
import unicodedata
from itertools import groupby
from pathlib import Path
from types import SimpleNamespace

import pytest

from portal import db
from portal.core.digest import canonical_json
from portal.core.errors import Conflict, ValidationError
from portal.letters.pdf.letter import render_letter_pdf
from portal.notifications import mailer
from portal.rehearsal.inputs import EXAMPLE
from tests.rehearsal.files import (
    ALL_FILES,
    EDITIONS,
    IN_ORDER,
    MEMBERS,
    Inputs,
    rehearse,
    verify_offline,
    write_inputs,
)
from tests.support.cli import run_command
from tests.support.pdf.poppler import require_program
from tests.support.verification import verify_bytes

pytestmark = [pytest.mark.usefixtures("verify_in_process"), pytest.mark.integration]


def extract_text(pdf: Path) -> str:
    return subprocess.run(
        [require_program("pdftotext"), pdf, "-"], capture_output=True, text=True, check=True
    ).stdout


def run_pdfsig(pdf: Path) -> str:
    return subprocess.run(
        [require_program("pdfsig"), "-nocert", pdf], capture_output=True, text=True, check=True
    ).stdout


def read_record(out: Path, edition: str) -> dict:
    return json.loads((out / f"record.{edition}.json").read_bytes())


def read_schedule(out: Path, edition: str) -> list[dict]:
    return list(
        csv.DictReader(io.StringIO((out / f"schedule.{edition}.csv").read_bytes().decode(), newline=""))
    )


@pytest.fixture(scope="module")
def completed_run(
    tmp_path_factory: pytest.TempPathFactory,
) -> tuple[Inputs, subprocess.CompletedProcess[str]]:
    """Run the command with all members approving, into a folder that holds files from an earlier run."""
    inputs = write_inputs(tmp_path_factory.mktemp("rehearsal"))
    (inputs.out / "outbox").mkdir(parents=True)
    (inputs.out / "outbox" / "of-an-earlier-run.eml").write_text("old")
    (inputs.out / "letter.public.pdf").write_text("old")
    (inputs.out / "notes.txt").write_text("mine")
    return inputs, run_command(
        inputs.folder / "var", "rehearse", inputs.members, inputs.works, inputs.out, FORCE_COLOR="1"
    )


@pytest.fixture(scope="module")
def out(completed_run) -> Path:
    inputs, run = completed_run
    assert run.returncode == 0, run.stdout + run.stderr
    return inputs.out


@pytest.fixture
def inputs(tmp_path: Path, monkeypatch) -> Inputs:
    # The secret is the seal's passphrase: with a fixed one, the cached seals serve every rehearsal.
    monkeypatch.setattr("portal.rehearsal.runner.secrets", SimpleNamespace(token_hex=lambda n: "5e" * n))
    return write_inputs(tmp_path)


# --- what is written ------------------------------------------------------------------------------


def test_rehearsal_replaces_earlier_output_and_keeps_unrelated_files(out):
    assert {path.name for path in out.iterdir()} == {*ALL_FILES, "notes.txt"}
    assert (out / "notes.txt").read_text() == "mine"
    mails = sorted(path.name for path in (out / "outbox").iterdir())
    assert mails
    assert "of-an-earlier-run.eml" not in mails
    assert all(name.endswith(".eml") for name in mails)


def test_rehearsal_prints_phases_counts_and_times_without_control_characters(completed_run):
    _, run = completed_run
    assert not [c for c in run.stdout + run.stderr if unicodedata.category(c) == "Cc" and c != "\n"]
    lines = run.stdout.splitlines()
    assert "Members and invitations: 4" in lines
    assert "Approvals: 4" in lines
    assert re.search(r"phase.*count.*seconds", run.stdout)
    assert re.search(r"Approvals\W+4\W+\d+\.\d\d", run.stdout)
    assert re.search(r"Public edition of FCA-R-\S+", run.stdout)
    assert "(4 of 4 members named, 6 works): This file is a genuine rehearsal copy." in run.stdout


@pytest.mark.integration
@pytest.mark.parametrize("edition", EDITIONS)
def test_pages_record_seal_and_log_are_all_marked_as_a_rehearsal(out, edition):
    pages = extract_text(out / f"letter.{edition}.pdf").split("\f")[:-1]
    assert len(pages) >= 5
    for number, page in enumerate(pages, 1):
        assert {"REHEARSAL", "予行"} <= set(re.findall(r"REHEARSAL|予行", page)), f"page {number}"
    record = read_record(out, edition)
    assert record["rehearsal"] is True
    assert "-R-" in record["reference"]
    assert record["edition"] == edition
    assert record["log"]["origin"].endswith("/rehearsal")
    assert "REHEARSAL 予行" in read_signature_reason(out / f"letter.{edition}.pdf")
    for name in ("checkpoint", "log.vkey", f"letter.{edition}.tlog-proof"):
        assert "/log/rehearsal" in (out / name).read_text()


def read_signature_reason(pdf: Path) -> str:
    """Return the signature's reason as qpdf, an independent reader, finds it."""
    output = subprocess.run(
        [require_program("qpdf"), "--json=2", "--json-key=qpdf", pdf], capture_output=True, check=True
    ).stdout
    objects = json.loads(output)["qpdf"][1].values()
    (seal,) = [
        item["value"]
        for item in objects
        if isinstance(item.get("value"), dict) and "/ByteRange" in item["value"]
    ]
    return seal["/Reason"]


@pytest.mark.integration
@pytest.mark.parametrize("edition", EDITIONS)
def test_letter_lists_members_in_japanese_and_english_in_the_declared_order(out, edition):
    named = read_record(out, edition)["signatories"]["named"]
    names = {row["slug"]: (row["name_ja"], row["name_en"]) for row in csv.DictReader(io.StringIO(MEMBERS))}
    assert [(signatory["names"]["ja"], signatory["names"]["en"]) for signatory in named] == [
        names[slug] for slug in IN_ORDER
    ]
    text = "".join(extract_text(out / f"letter.{edition}.pdf").split())
    assert all("".join(name.split()) in text for pair in names.values() for name in pair)


@pytest.mark.parametrize("edition", EDITIONS)
def test_shared_work_is_listed_under_each_company(out, edition):
    rows = read_schedule(out, edition)
    assert sorted(row["title"] for row in rows) == sorted(
        [
            "ねこ町郵便局",
            "霧の灯台守",
            "霧の灯台守",
            "髙橋さんの塔",
            "ほうき星の台所",
            "Le Phare aux œufs d'été",
        ]
    )
    owners = [row["owners_en"] for row in rows if row["title"] == "霧の灯台守"]
    assert owners == ["Takahashi Eizo Inc.", "Yoshida Animation Studio"]


@pytest.mark.integration
@pytest.mark.parametrize("edition", EDITIONS)
def test_rehearsal_output_files_match_the_letters_attachments(out, edition):
    pdf = out / f"letter.{edition}.pdf"
    for name in (f"record.{edition}.json", f"schedule.{edition}.csv"):
        result = subprocess.run(
            [require_program("qpdf"), f"--show-attachment={name}", pdf], capture_output=True, check=True
        )
        assert result.stdout == (out / name).read_bytes()
    assert (
        (out / f"letter.{edition}.tlog-proof").read_text().endswith("\n\n" + (out / "checkpoint").read_text())
    )


@pytest.mark.integration
@pytest.mark.parametrize("edition", EDITIONS)
def test_pdfsig_reports_one_valid_signature_over_the_whole_letter(out, edition):
    output = run_pdfsig(out / f"letter.{edition}.pdf")
    assert "Signature is Valid" in output
    assert "Total document signed" in output
    assert output.count("Signature #") == 1


@pytest.mark.parametrize("edition", EDITIONS)
def test_verify_reports_each_edition_as_a_genuine_rehearsal_copy(out, edition, tmp_path):
    result = verify_offline(tmp_path, out / f"letter.{edition}.pdf", out, edition)
    assert result.returncode == 0, result
    assert result.stdout.startswith("This file is a genuine rehearsal copy. It is not an official letter")


def test_the_public_letter_does_not_pass_with_the_proof_of_another_rehearsal(out, inputs, tmp_path):
    assert rehearse(inputs)
    result = verify_offline(tmp_path, out / "letter.public.pdf", inputs.out, "public")
    assert result.returncode == 1
    assert "not the file that was issued" in result.stdout


# --- quorum and invalid input ---------------------------------------------------------------------


def test_rehearsal_below_quorum_issues_no_letter_and_reports_the_shortfall(out, inputs):
    # An earlier run, whose letter must not be taken for this one's.
    shutil.copytree(out, inputs.out, ignore=shutil.ignore_patterns("notes.txt"))
    run = run_command(
        inputs.folder / "var", "rehearse", inputs.members, inputs.works, inputs.out, "--approve", 2
    )
    assert run.returncode == 1
    assert "Quorum not met, so no letter was issued. Still needed:" in run.stderr
    assert re.search(r"Still needed: .*\b1\b", run.stderr), run.stderr
    assert "Traceback" not in run.stderr
    assert "Approvals: 2" in run.stdout
    assert "phase" in run.stdout
    assert not list(inputs.out.rglob("*.*"))


def test_member_that_did_not_approve_is_absent_from_the_record_and_schedule(inputs):
    assert rehearse(inputs, approve=3, quorum="1/2")  # yoshida, takahashi, yamazaki
    for edition in EDITIONS:
        record = read_record(inputs.out, edition)
        assert record["signatories"]["total"] == 3
        assert record["quorum"] == {"verdict": "reached", "tally": {"approved": 3}}
        assert "Éclair" not in (inputs.out / f"record.{edition}.json").read_text()
        assert "œufs" not in (inputs.out / f"schedule.{edition}.csv").read_text()


def test_schedule_does_not_name_a_co_owner_that_did_not_approve(inputs):
    assert rehearse(inputs, approve=1, quorum="1")  # yoshida alone; takahashi owns one of its works too
    rows = read_schedule(inputs.out, "public")
    assert "ねこ町郵便局" in {row["title"] for row in rows}
    assert "Takahashi" not in (inputs.out / "schedule.public.csv").read_text()


RULE_TEMPLATE = '[condition]\nkind = "all"\nof = [{ kind = "share", at_least = "1/2", of = "roll", by = "members" }, { kind = "must_include", members = ["%s"] }]\n'


@pytest.mark.parametrize(
    ("rule", "approve", "reached"),
    [
        ("2/3", 3, True),
        ("75%", 2, False),
        ("3", 3, True),
        ("two thirds", 2, False),
        pytest.param("unanimity", 4, True, marks=pytest.mark.soak),
        ("unanimity", 3, False),
        ('{"kind": "category_at_least", "category": "publishing", "at_least": 1}', 2, False),
    ],
)
def test_quorum_rule_may_be_a_fraction_a_preset_a_number_or_json(inputs, rule, approve, reached):
    if reached:
        assert rehearse(inputs, quorum=rule, approve=approve)
        return
    with pytest.raises(Conflict) as caught:
        rehearse(inputs, quorum=rule, approve=approve)
    assert "Still needed" in str(caught.value)
    assert not inputs.out.exists()


@pytest.mark.parametrize(
    ("kind", "member", "reached"),
    [
        ("toml", "yoshida", True),
        ("toml", "eclair", False),
        pytest.param("json", "yoshida", True, marks=pytest.mark.soak),
        ("json", "eclair", False),
    ],
)
def test_quorum_rule_file_names_members_by_their_code(inputs, kind, member, reached):
    import tomllib

    text = RULE_TEMPLATE % member
    path = inputs.folder / f"rule.{kind}"
    path.write_text(text if kind == "toml" else json.dumps(tomllib.loads(text)))
    if reached:
        assert rehearse(inputs, quorum=str(path), approve=2)
        return
    with pytest.raises(Conflict, match=r"ステュディオ・エクレール・デトワール|Éclair"):
        rehearse(inputs, quorum=str(path), approve=2)


def break_input(inputs: Inputs, case: str) -> dict:
    """Make one input invalid, and return the arguments for `rehearse` that select it."""
    if case == "no members file":
        inputs.members.unlink()
    elif case == "members is a folder":
        inputs.members.unlink()
        inputs.members.mkdir()
    elif case == "members is a picture":
        inputs.members.write_bytes(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR")
    elif case == "a member without a name":
        inputs.members.write_text(MEMBERS.replace("Takahashi Eizo Inc.,髙橋映像株式会社", ","))
    elif case == "a member without a code":
        inputs.members.write_text(MEMBERS.replace("takahashi,", ","))
    elif case == "only the header":
        inputs.members.write_text(MEMBERS.splitlines()[0] + "\n")
    elif case == "no works folder":
        return {"works": inputs.folder / "nowhere"}
    elif case == "a list is missing":
        (inputs.works / "yamazaki.csv").unlink()
    elif case == "a bad share":
        (inputs.works / "yoshida.csv").write_text("題名,英題,種別,持分\n\nねこ町,Cat,テレビ,150%\n")
    elif case == "no title column":
        (inputs.works / "eclair.csv").write_text("a,b\n1,2\n")
    elif case == "a list without works":
        (inputs.works / "eclair.csv").write_text("Title,Kind,Year\n")
    elif case == "a title that no typeface has":
        (inputs.works / "eclair.csv").write_text("Kind,Title\nfilm,A 𠀀 film\n")
    elif case == "a name that no typeface has":
        inputs.members.write_text(MEMBERS.replace("Takahashi Eizo", "Takahashi 𠀀"))
    elif case == "no brief file":
        return {"brief": inputs.folder / "nowhere.toml"}
    elif case in {"the brief is no TOML", "the brief lacks its demands", "no clauses for the law"}:
        text = (EXAMPLE / "brief.toml").read_text()
        text = {
            "the brief is no TOML": text.replace('prevails = "ja"', "prevails = ja"),
            "the brief lacks its demands": re.sub(
                r"\[\[demands\]\].*?(?=\n\[\[(?!demands)|\Z)", "", text, flags=re.DOTALL
            ),
            "no clauses for the law": text.replace('jurisdiction = "jp"', 'jurisdiction = "zz"'),
        }[case]
        (inputs.folder / "brief.toml").write_text(text)
        return {"brief": inputs.folder / "brief.toml"}
    elif case == "no rule file":
        return {"quorum": str(inputs.folder / "nowhere.toml")}
    elif case == "no rule at all":
        return {"quorum": "most of them"}
    elif case == "the rule names a stranger":
        (inputs.folder / "rule.toml").write_text(RULE_TEMPLATE % "nobody")
        return {"quorum": str(inputs.folder / "rule.toml")}
    elif case == "the output is a file":
        inputs.out.write_text("mine")
    else:
        raise AssertionError(case)
    return {}


INVALID_INPUTS = {
    "no members file": ("members.csv", "cannot be read"),
    "members is a folder": ("members.csv", "cannot be read"),
    "members is a picture": ("members.csv", "line 1"),
    "a member without a name": ("members.csv", "line 3", "column"),
    "a member without a code": ("members.csv", "line 3", "code"),
    "only the header": ("members.csv", "no member"),
    "no works folder": ("nowhere", "Folder not found"),
    "a list is missing": ("yamazaki.csv", "No works list found"),
    "a bad share": ("yoshida.csv", "line 3", "column 持分", "150%"),
    "no title column": ("eclair.csv", "No title column found"),
    "a list without works": ("eclair.csv", "line 2", "no data below the header row"),
    "a title that no typeface has": ("eclair.csv", "line 2", "column Title", "U+20000"),
    "a name that no typeface has": ("members.csv", "line 3", "U+20000"),
    "no brief file": ("nowhere.toml", "cannot be read"),
    "the brief is no TOML": ("brief.toml", "line 9", "TOML"),
    "the brief lacks its demands": ("brief.toml", "demands"),
    "no clauses for the law": ("brief.toml", "jurisdiction"),
    "no rule file": ("nowhere.toml", "cannot be read"),
    "no rule at all": ("most of them",),
    "the rule names a stranger": ("rule.toml", "nobody"),
    "the output is a file": ("out", "folder"),
}


@pytest.mark.parametrize(("case", "expected"), INVALID_INPUTS.items())
def test_invalid_input_stops_the_rehearsal_before_anything_runs(inputs, case, expected, monkeypatch):
    arguments = break_input(inputs, case)
    before = {path: path.read_bytes() for path in inputs.folder.rglob("*") if path.is_file()}
    monkeypatch.setattr("portal.rehearsal.runner._create_context", lambda *_: pytest.fail("it ran"))
    with pytest.raises(ValidationError) as caught:
        rehearse(inputs, **arguments)
    text = "\n".join(f"{problem.where}: {problem.message}" for problem in caught.value.problems)
    assert text
    for fragment in expected:
        assert fragment in text
    assert {path: path.read_bytes() for path in inputs.folder.rglob("*") if path.is_file()} == before


def test_invalid_works_list_is_reported_with_file_line_column_and_reason(inputs):
    (inputs.works / "yoshida.csv").write_text("題名,英題,種別,持分\nねこ町,Cat,テレビ,150%\n,,映画,50%\n")
    run = run_command(inputs.folder / "var", "rehearse", inputs.members, inputs.works, inputs.out)
    assert run.returncode == 1
    assert run.stdout == ""
    first, *rest = run.stderr.splitlines()
    assert first == "The works lists are invalid. The rehearsal was not run."
    assert len(rest) == 2
    assert rest[0].startswith(f"  {inputs.works}/yoshida.csv, line 2, column 持分: ")
    assert "150%" in rest[0]
    assert rest[1].startswith(f"  {inputs.works}/yoshida.csv, line 3, column 題名: ")
    assert not inputs.out.exists()


def test_rehearsal_fails_with_the_reason_if_the_letter_cannot_be_rendered(inputs, monkeypatch):
    """An error that the worker would retry later must end a rehearsal."""

    def fail(*_):
        raise ValueError("No typeface here has the character U+20000 of “A film”.")

    monkeypatch.setattr("portal.letters.issuance.service.render_letter_pdf", fail)
    with pytest.raises(Conflict, match=r"The letter could not be created: No typeface .* of “A film”"):
        rehearse(inputs)
    assert not inputs.out.exists()


def test_rehearsal_fails_if_the_sealed_letter_does_not_verify(inputs, monkeypatch, capsys):
    from portal.letters.seal.signer import seal_pdf

    monkeypatch.setattr(
        "portal.letters.issuance.service.seal_pdf", lambda *args, **kw: seal_pdf(*args, **kw) + b"\n"
    )
    assert rehearse(inputs) is False
    assert "not the file that was issued" in capsys.readouterr().out


def test_full_disk_leaves_the_previous_rehearsal_output_unchanged(out, inputs, monkeypatch):
    shutil.copytree(out, inputs.out)
    before = {path: path.read_bytes() for path in inputs.out.rglob("*") if path.is_file()}

    def raise_disk_full(*_args, **_kw):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("portal.rehearsal.output.shutil.copytree", raise_disk_full)
    with pytest.raises(Conflict, match="No space left"):
        rehearse(inputs)
    assert {path: path.read_bytes() for path in inputs.out.rglob("*") if path.is_file()} == before


def test_rehearsal_restores_the_callers_database_and_mailer(inputs, sqlite_database):
    own_mailer = mailer.Mailer(
        backend=None, sender="a@b.example", base_url="http://localhost", secret_key="k" * 32
    )
    mailer.configure_mailer(own_mailer)
    assert rehearse(inputs, order="alphabetical")
    assert db.get_database() is sqlite_database
    assert mailer.get_mailer() is own_mailer
    assert read_record(inputs.out, "public")["order"]["rule"] == "alphabetical"


# --- the real catalogue ---------------------------------------------------------------------------


@pytest.fixture(scope="module")
def catalogue(shared_data: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("catalogue")
    source = shared_data / "catalogue"
    run = run_command(folder / "var", "rehearse", source / "members.csv", source / "works", folder / "out")
    assert run.returncode == 0, run.stdout + run.stderr
    assert "36 of 36 members named, 2,070 works" in run.stdout
    return folder / "out"


SMALL_KANA = str.maketrans("ァィゥェォッャュョヮヵヶ", "アイウエオツヤユヨワカケ")
VOWELS = {
    "ア": "アカサタナハマヤラワ",
    "イ": "イキシチニヒミリ",
    "ウ": "ウクスツヌフムユル",
    "エ": "エケセテネヘメレ",
    "オ": "オコソトノホモヨロヲ",
}


def gojuon_key(reading: str) -> str:
    """A first-level gojūon key: without voicing marks, small kana as large ones, ー as the vowel before it."""
    plain = "".join(
        c
        for c in unicodedata.normalize("NFD", unicodedata.normalize("NFKC", reading))
        if c not in "\u3099\u309a"
    )
    key = ""
    for char in plain.translate(SMALL_KANA):
        if char == "ー":
            key += next(vowel for vowel, row in VOWELS.items() if key[-1] in row)
        elif unicodedata.category(char).startswith("L"):
            key += char
    return key


@pytest.mark.shared("catalogue")
def test_catalogue_letter_names_all_companies_in_both_languages_in_gojuon_order(catalogue, shared_data):
    with (shared_data / "catalogue" / "members.csv").open(encoding="utf-8-sig", newline="") as file:
        rows = list(csv.DictReader(file))
    assert len(rows) == 36
    expected = [
        (row["name_ja"], row["name_en"]) for row in sorted(rows, key=lambda row: gojuon_key(row["name_kana"]))
    ]
    text = "".join(extract_text(catalogue / "letter.addressee.pdf").split())
    for edition in EDITIONS:
        record = read_record(catalogue, edition)
        named = record["signatories"]["named"]
        assert [(signatory["names"]["ja"], signatory["names"]["en"]) for signatory in named] == expected
        assert [signatory["position"] for signatory in named] == list(range(1, 37))
        assert record["signatories"]["total"] == 36
        assert record["order"]["rule"] == "gojuon"
    for ja, en in expected:
        assert "".join(ja.split()) in text
        assert "".join(en.split()) in text


@pytest.mark.shared("catalogue")
def test_catalogue_letter_prints_every_list_whole_with_no_overlap_settled(catalogue, shared_data):
    owners_by_url: dict[str, set[str]] = {}
    row_count = 0
    with (shared_data / "catalogue" / "members.csv").open(encoding="utf-8-sig", newline="") as file:
        names = {row["slug"]: row["name_en"] for row in csv.DictReader(file)}
    for slug, name in names.items():
        with (shared_data / "catalogue" / "works" / f"{slug}.csv").open(
            encoding="utf-8-sig", newline=""
        ) as file:
            for row in csv.DictReader(file):
                row_count += 1
                owners_by_url.setdefault(row["catalogue_url"], set()).add(name)
    assert (row_count, len(owners_by_url), sum(len(owners) == 2 for owners in owners_by_url.values())) == (
        2070,
        2030,
        40,
    )
    for edition in EDITIONS:
        schedule = read_schedule(catalogue, edition)
        assert len(schedule) == 2070
        assert [int(row["number"]) for row in schedule] == list(range(1, 2071))
        runs = [owners for owners, _ in groupby(row["owners_en"] for row in schedule)]
        assert len(runs) == len(set(runs))
        owners = sorted(row["owners_en"] for row in schedule)
        assert owners == sorted(name for owner_names in owners_by_url.values() for name in owner_names)
        record = read_record(catalogue, edition)
        assert record["schedule"]["works"] == 2070
        assert sum(record["schedule"]["by_kind"].values()) == 2070


@pytest.mark.shared("catalogue")
@pytest.mark.parametrize("edition", EDITIONS)
def test_catalogue_letter_is_fully_signed_and_stamped_on_every_page(catalogue, edition):
    pdf = catalogue / f"letter.{edition}.pdf"
    output = run_pdfsig(pdf)
    assert "Signature is Valid" in output
    assert "Total document signed" in output
    pages = extract_text(pdf).split("\f")[:-1]
    assert len(pages) > 50
    assert all("REHEARSAL" in page for page in pages)


@pytest.mark.soak
@pytest.mark.shared("catalogue")
@pytest.mark.parametrize("edition", EDITIONS)
def test_catalogue_letter_verifies_but_a_copy_that_differs_by_one_byte_does_not(catalogue, edition, tmp_path):
    genuine = verify_offline(tmp_path, catalogue / f"letter.{edition}.pdf", catalogue, edition)
    assert genuine.returncode == 0, genuine.stdout + genuine.stderr
    data = (catalogue / f"letter.{edition}.pdf").read_bytes()
    signature_range = [int(n) for n in re.findall(rb"/ByteRange\s*\[\s*0 (\d+) (\d+)", data)[-1]]
    offsets = [round(n * (len(data) - 1) / 14) for n in range(15)]  # the first byte and the last among them
    offsets += [
        signature_range[0] + 1,
        signature_range[0] + 200,
        (signature_range[0] + signature_range[1]) // 2,
        signature_range[1] - 2,
        signature_range[1] - 1,
    ]
    copies = {
        f"byte {offset}": data[:offset] + bytes([data[offset] ^ 1]) + data[offset + 1 :] for offset in offsets
    }
    copies |= {"a byte more": data + b"\n", "a byte less": data[:-1]}
    assert len(copies) >= 22
    rendered: dict[tuple[object, ...], bytes] = {}

    def render(projection, schedule: bytes, pictures) -> bytes:
        """Render each record once: rendering is deterministic, and most copies have the genuine record."""
        key = (canonical_json(dict(projection)), schedule, *(image.digest for image in pictures))
        if key not in rendered:
            rendered[key] = render_letter_pdf(projection, schedule, pictures)
        return rendered[key]

    def is_genuine(changed: bytes) -> bool:
        return verify_bytes(
            changed,
            certificate_pem=(catalogue / "seal.pem").read_text(),
            log_vkey=(catalogue / "log.vkey").read_text(),
            proof_text=(catalogue / f"letter.{edition}.tlog-proof").read_text(),
            render=render,
        ).genuine

    assert is_genuine(data)
    assert not any(changed == data for changed in copies.values())
    assert [case for case, changed in copies.items() if is_genuine(changed)] == []
    for case in ("a byte more", f"byte {signature_range[0] + 200}"):
        (tmp_path / "copy.pdf").write_bytes(copies[case])
        altered = verify_offline(tmp_path, tmp_path / "copy.pdf", catalogue, edition)
        assert altered.returncode == 1
        assert "not the file that was issued" in altered.stdout
