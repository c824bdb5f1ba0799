"""The script and commands in docs/verifying.md run as printed, accept a letter and reject forgeries."""

import base64
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.lib.pdf.poppler import require_program
from tests.rehearsal.files import rehearse, write_inputs
from tests.support.servers import ROOT

pytestmark = pytest.mark.integration

DOC = (ROOT / "docs" / "verifying.md").read_text(encoding="utf-8")


@pytest.fixture(scope="module")
def letter(tmp_path_factory: pytest.TempPathFactory) -> Path:
    inputs = write_inputs(tmp_path_factory.mktemp("letter"))
    assert rehearse(inputs)
    (block,) = re.findall(r"^```python\n(.*?)^```$", DOC, re.MULTILINE | re.DOTALL)
    (inputs.out / "check.py").write_text(block, encoding="utf-8")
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
    return subprocess.run(
        [sys.executable, "-I", "check.py", pdf, proof, "log.vkey"],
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


def test_documented_openssl_commands_reject_another_certificate_or_changed_bytes(files, tmp_path):
    for name in ("pdfsig", "openssl"):
        require_program(name)
    (block,) = [
        candidate
        for candidate in re.findall(r"^```sh\n(.*?)^```$", DOC, re.MULTILINE | re.DOTALL)
        if "openssl cms" in candidate
    ]
    other = write_inputs(tmp_path / "other")
    assert rehearse(other)
    (files / "mine.pem").write_text((files / "seal.pem").read_text())
    for forge in (
        lambda: shutil.copy(other.out / "seal.pem", files / "seal.pem"),
        lambda: (
            shutil.copy(files / "mine.pem", files / "seal.pem")
            and replace_bytes(files / "letter.public.pdf", b"%PDF-1.", b"%pDF-1.")
        ),
        lambda: replace_bytes(files / "letter.public.pdf", b"%pDF-1.", b"%PDF-1.") or append_one_byte(files),
    ):
        forge()
        result = subprocess.run(["sh", "-euc", block], cwd=files, capture_output=True, text=True, check=False)
        assert result.returncode != 0


def test_documented_shell_commands_verify_a_genuine_letter(files):
    for name in ("pdfsig", "qpdf", "openssl", "sha256sum"):
        require_program(name)
    blocks = re.findall(r"^```sh\n(.*?)^```$", DOC, re.MULTILINE | re.DOTALL)
    assert "rensho verify --offline" in blocks[0]
    others = [block for block in blocks if not block.startswith("rensho ")]
    outputs = [run_shell(block, files) for block in others]
    assert len(outputs) == 6
    seal, fingerprints, cms_output, _attachments, schedule, entry = outputs
    assert "Signature is Valid" in seal
    assert "Total document signed" in seal
    digits = [
        re.sub(r"[^0-9a-f]", "", line.lower().split("=")[-1].removeprefix("sha256:"))
        for line in fingerprints.splitlines()[-2:]
    ]
    assert digits[0] == digits[1]
    assert len(digits[0]) == 64
    assert re.search(r"(CMS )?Verification successful", cms_output)
    assert schedule.split()[0] == schedule.split()[-1].removeprefix("sha256:")
    assert f'"file":"sha256:{entry.splitlines()[-1].split()[0].rpartition("}")[2]}"' in entry
