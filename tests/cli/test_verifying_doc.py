"""docs/check_proof.py and the commands in docs/verifying.md accept a letter and reject forgeries."""

import base64
import io
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pikepdf
import pytest
from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.sign import fields, signers

from tests.rehearsal.files import rehearse, write_inputs
from tests.support.pdf.poppler import require_program
from tests.support.servers import ROOT

pytestmark = pytest.mark.integration

DOC = (ROOT / "docs" / "verifying.md").read_text(encoding="utf-8")
SECTIONS = dict(part.split("\n", 1) for part in re.split(r"(?m)^##+ ", DOC))


@pytest.fixture(scope="module")
def letter(tmp_path_factory: pytest.TempPathFactory) -> Path:
    inputs = write_inputs(tmp_path_factory.mktemp("letter"))
    assert rehearse(inputs)
    shutil.copy(ROOT / "docs" / "check_proof.py", inputs.out)
    return inputs.out


@pytest.fixture
def files(letter: Path, tmp_path: Path) -> Path:
    """Return a copy of the letter's files that a test may change."""
    shutil.copytree(letter, tmp_path / "files")
    return tmp_path / "files"


def run_script(
    folder: Path, pdf: str = "letter.public.pdf", proof: str = "letter.public.tlog-proof"
) -> subprocess.CompletedProcess:
    # -I hides this folder's modules and the project's: the script must not depend on Rensho.
    # -O removes assertions, on which it must not depend either.
    return subprocess.run(
        [sys.executable, "-I", "-O", "check_proof.py", pdf, proof, "log.vkey"],
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize("edition", ["addressee", "public"])
def test_documented_verification_script_accepts_both_editions(letter, edition):
    result = run_script(letter, f"letter.{edition}.pdf", f"letter.{edition}.tlog-proof")
    assert result.returncode == 0, result.stderr
    assert re.fullmatch(
        rf"YES: entry \d+ of \S+/log/rehearsal is about this file: FCA-R-\d+-0001, {edition} edition, "
        r"a rehearsal and no letter\.\n",
        result.stdout,
    )


def test_documented_verification_script_accepts_a_checkpoint_signed_by_two_log_keys(files):
    path = files / "letter.public.tlog-proof"
    name = (files / "log.vkey").read_text().split("+")[0]
    path.write_text(f"{path.read_text()}— {name} {base64.b64encode(bytes(68)).decode()}\n")
    assert run_script(files).stdout.startswith("YES:")


def replace_bytes(path: Path, old: bytes, new: bytes) -> None:
    data = path.read_bytes()
    assert data.count(old) >= 1
    path.write_bytes(data.replace(old, new, 1))


def replace_root_hash(folder: Path) -> None:
    lines = (folder / "letter.public.tlog-proof").read_text().split("\n\n")
    header, text = lines[0], lines[1].split("\n")
    text[2] = base64.b64encode(b"\0" * 32).decode()
    (folder / "letter.public.tlog-proof").write_text("\n\n".join([header, "\n".join(text), lines[2]]))


def replace_log_key(folder: Path) -> None:
    """Substitute a key that did not sign, with the same name and a valid key ID."""
    from hashlib import sha256

    name = (folder / "log.vkey").read_text().split("+")[0]
    key = b"\x01" + bytes.fromhex(
        "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
    )  # RFC 8032, test 1
    key_id = sha256(name.encode() + b"\n" + key).digest()[:4].hex()
    (folder / "log.vkey").write_text(f"{name}+{key_id}+{base64.b64encode(key).decode()}\n")


def forge_log_entry(folder: Path) -> None:
    """Make the log entry claim the digest of a file that was never issued."""
    from hashlib import sha256

    path = folder / "letter.public.tlog-proof"
    text = path.read_text()
    entry = base64.b64decode(re.search(r"^extra (.+)$", text, re.MULTILINE)[1])
    real = sha256((folder / "letter.public.pdf").read_bytes()).hexdigest().encode()
    (folder / "letter.public.pdf").write_bytes(b"%PDF-1.7 forged")
    forged = entry.replace(real, sha256(b"%PDF-1.7 forged").hexdigest().encode())
    assert forged != entry
    path.write_text(text.replace(base64.b64encode(entry).decode(), base64.b64encode(forged).decode()))


def replace_sibling_hash(folder: Path) -> None:
    path = folder / "letter.public.tlog-proof"
    lines = path.read_text().split("\n")
    lines[3] = base64.b64encode(b"\1" * 32).decode()
    path.write_text("\n".join(lines))


def change_one_byte(folder: Path) -> None:
    replace_bytes(folder / "letter.public.pdf", b"%PDF-1.", b"%pDF-1.")


def append_one_byte(folder: Path) -> None:
    path = folder / "letter.public.pdf"
    path.write_bytes(path.read_bytes() + b"\n")


def change_entry_index(folder: Path) -> None:
    path = folder / "letter.public.tlog-proof"
    path.write_text(re.sub(r"^index \d+$", "index 3", path.read_text(), flags=re.MULTILINE))


def shorten_proof_path(folder: Path) -> None:
    path = folder / "letter.public.tlog-proof"
    lines = path.read_text().split("\n")
    del lines[3]
    path.write_text("\n".join(lines))


FORGERIES = [
    replace_root_hash,
    replace_log_key,
    forge_log_entry,
    replace_sibling_hash,
    change_one_byte,
    append_one_byte,
    change_entry_index,
    shorten_proof_path,
]


@pytest.mark.parametrize("forge", FORGERIES, ids=lambda function: function.__name__)
def test_documented_verification_script_rejects_a_forged_letter_or_proof(files, forge):
    forge(files)
    result = run_script(files)
    assert result.returncode != 0
    assert "YES" not in result.stdout


def run_shell(block: str, folder: Path) -> str:
    result = subprocess.run(["sh", "-euc", block], cwd=folder, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{block}\n{result.stdout}{result.stderr}"
    return result.stdout + result.stderr


def reseal(folder: Path) -> None:
    """Hide part of page 1, then seal with a new key under the certificate's own name and serial number."""
    run_shell(
        "openssl genrsa -out forger.key 2048; openssl x509 -in seal.pem -signkey forger.key -out forger.pem",
        folder,
    )
    path, altered = folder / "letter.public.pdf", io.BytesIO()
    data = path.read_bytes()
    with pikepdf.open(io.BytesIO(data[: data.index(b"%%EOF") + 6])) as pdf:
        pdf.pages[0].contents_add(b"q 1 g 60 420 500 180 re f Q")
        pdf.save(altered)
    options = signers.PdfSignatureMetadata("Seal", certify=True, docmdp_permissions=fields.MDPPerm.NO_CHANGES)
    signer = signers.SimpleSigner.load(folder / "forger.key", folder / "forger.pem")
    path.write_bytes(signers.sign_pdf(IncrementalPdfFileWriter(altered), options, signer).getvalue())


def hide_content_in_signature_gap(folder: Path) -> None:
    """Keep the signed bytes, and declare everything after them to be the signature."""
    path = folder / "letter.public.pdf"
    signed = (folder / "signed.bin").read_bytes()
    data = signed + path.read_bytes().replace(b"%PDF-1.", b"%pDF-1.")
    byte_range = b"%%/ByteRange [0 %d %d 0]" % (len(signed), len(data) + 60)
    path.write_bytes(data + byte_range.ljust(60))


def passes_section(title: str, folder: Path) -> bool:
    """Run a section's commands as if pasted into a shell, which continues after an error."""
    commands = "".join(re.findall(r"(?ms)^```sh\n(.*?)^```$", SECTIONS[title]))
    script = f'rensho() {{ PYTHONPATH="{ROOT}" "{sys.executable}" -m portal "$@"; }}\n{commands}'
    return subprocess.run(["sh", "-c", script], cwd=folder, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("forge", [change_one_byte, append_one_byte, hide_content_in_signature_gap])
def test_documented_openssl_commands_reject_changed_bytes(files, forge):
    require_program("openssl")
    assert passes_section("OpenSSL", files)
    forge(files)
    assert not passes_section("OpenSSL", files)


def test_every_documented_method_rejects_a_resealed_letter_or_says_that_it_cannot(files):
    for name in ("pdfsig", "openssl"):
        require_program(name)
    conclusive = [
        title
        for title, text in SECTIONS.items()
        if "letter.public.pdf" in text and "```sh" in text and "cannot show who sealed" not in text
    ]
    assert {"With Rensho", "OpenSSL"} <= set(conclusive)
    assert [title for title in conclusive if not passes_section(title, files)] == []
    reseal(files)
    assert "Signature is Valid" in run_shell("pdfsig letter.public.pdf", files)
    assert [title for title in conclusive if passes_section(title, files)] == []
    assert run_script(files).stderr.startswith("NO:")
    for title in ("Adobe Acrobat", "Finished PDFs"):
        assert "cannot show who sealed" in SECTIONS[title]


def test_documented_shell_commands_verify_a_genuine_letter(files):
    for name in ("pdfsig", "qpdf", "openssl", "sha256sum"):
        require_program(name)
    blocks = re.findall(r"^```sh\n(.*?)^```$", DOC, re.MULTILINE | re.DOTALL)
    assert "rensho verify --offline" in blocks[0]
    others = [block for block in blocks if not block.startswith("rensho ")]
    outputs = [run_shell(block, files) for block in others]
    assert len(outputs) == 5
    seal, cms_output, _attachments, schedule, entry = outputs
    assert "Signature is Valid" in seal
    assert "Total document signed" in seal
    assert re.search(r"(CMS )?Verification successful", cms_output)
    assert schedule.split()[0] == schedule.split()[-1].removeprefix("sha256:")
    assert f'"file":"sha256:{entry.splitlines()[-1].split()[0].rpartition("}")[2]}"' in entry
