"""A verification that cannot finish is reported as not checked, neither genuine nor altered."""

import errno
import json
import subprocess
from functools import partial
from io import BytesIO
from unittest.mock import MagicMock

import pytest

from portal.letters.verification import pdf_reader, service
from portal.letters.verification.limits import GENEROUS_LIMITS
from portal.letters.verification.verdict import StepOutcome, Verdict, VerificationStatus
from portal.letters.verification.verifier import start_sandbox
from portal.rehearsal import output
from portal.rehearsal.edition_verifier import EditionVerifier
from tests.support.cli import run_command
from tests.support.client import Browser
from tests.support.installations import open_test_installation
from tests.support.issuing import issued
from tests.support.letters.seal_examples import make_sealed_letter
from tests.support.verification import register_of, verify, verify_in_sandbox

pytestmark = pytest.mark.usefixtures("real_sandbox")

KILLED = subprocess.CalledProcessError(-9, "sandbox")


def fail(error, *_args, **_options):
    raise error


@pytest.fixture
def file(tmp_path):
    (tmp_path / "letter.pdf").write_bytes(make_sealed_letter()[0])
    return tmp_path / "letter.pdf"


@pytest.fixture
def killed(monkeypatch):
    """Make every subprocess fail as if it had been killed."""
    monkeypatch.setattr(subprocess, "run", partial(fail, KILLED))


def assert_not_checked(verdict):
    assert verdict.finding is VerificationStatus.not_checked
    assert {step.outcome for step in verdict.steps} == {StepOutcome.not_possible}
    assert set(verdict.facts) == {"sha256", "size"}


@pytest.mark.parametrize(
    "error", [KILLED, subprocess.TimeoutExpired("sandbox", 1), OSError(errno.EAGAIN, "")]
)
@pytest.mark.parametrize("registered", [True, False])
def test_a_dead_subprocess_gives_no_verdict(file, monkeypatch, error, registered):
    data, projection, _, proof = make_sealed_letter()
    monkeypatch.setattr(subprocess, "run", partial(fail, error))
    assert_not_checked(
        verify_in_sandbox(file, proof, register=register_of(data if registered else b"", projection))
    )


@pytest.mark.integration
def test_system_error_while_rendering_is_not_reported_as_an_alteration():
    data, _, _, proof = make_sealed_letter()
    wrapped = ValueError()
    wrapped.__cause__ = MemoryError()
    for error in (MemoryError(), ImportError(), OSError(errno.ENOMEM, ""), wrapped):
        with pytest.raises(type(error)):  # It ends the sandbox, so the file counts as not checked.
            verify(data, proof, render=partial(fail, error))
    for error in (ValueError(), OSError("broken image")):
        assert verify(data, proof, render=partial(fail, error)).finding is VerificationStatus.altered


def test_memory_error_while_parsing_is_not_reported_as_an_alteration(monkeypatch):
    data, _, _, proof = make_sealed_letter()
    monkeypatch.setattr(pdf_reader, "PdfFileReader", partial(fail, MemoryError()))
    with pytest.raises(MemoryError):  # It ends the sandbox, so the file counts as not checked.
        verify(data, proof)


@pytest.mark.usefixtures("killed")
def test_verify_command_exits_with_3_if_the_file_could_not_be_checked(file):
    result = run_command(file.parent, "verify", "--offline", "--json", file)
    report = json.loads(result.stdout)
    assert (result.returncode, report["finding"], report["genuine"]) == (3, "not_checked", False)


def test_verify_receipt_command_exits_with_3_if_the_file_could_not_be_checked(file, monkeypatch):
    monkeypatch.setattr(pdf_reader, "PdfFileReader", partial(fail, MemoryError()))
    assert run_command(file.parent, "verify-receipt", file).returncode == 3


def test_verify_page_gives_no_verdict_if_the_file_could_not_be_checked(app, monkeypatch):
    monkeypatch.setattr(subprocess, "run", partial(fail, KILLED))
    page = Browser(app, "en").open("/verify").submit(file=(BytesIO(b"%PDF-1.7"), "letter.pdf")).text
    result = page.partition("Result")[2].partition("Verify a file")[0]
    assert "could not be verified" in result
    assert [
        word
        for word in ("genuine", "original", "not in the association’s register", "Passed")
        if word in result
    ] == []


@pytest.mark.integration  # `make test` relaxes these limits.
def test_upload_check_has_a_short_timeout_and_offline_check_a_long_one(file, monkeypatch, app):
    timeouts = []
    monkeypatch.setattr(subprocess, "run", lambda *_, timeout, **__: timeouts.append(timeout) or fail(KILLED))
    service.check_file_offline(file, certificate=None, vkey=None, proof=None)
    service.check_upload(b"%PDF-", installation=app.extensions["rensho-installation"])
    assert timeouts[0] >= 600
    assert timeouts[1] <= 20


@pytest.mark.integration
def test_a_registered_file_is_retried_with_generous_limits(database, scenario, tmp_path, monkeypatch):
    installation, limits = open_test_installation(tmp_path / "installation"), []
    (tmp_path / "letter").write_bytes(
        installation.files.get(issued(scenario, installation, 1).editions[0].file_digest)
    )
    unfinished = Verdict(VerificationStatus.not_checked, ())
    monkeypatch.setattr(
        service,
        "verify_in_subprocess",
        lambda _path, **options: limits.append(options["seconds"]) or unfinished,
    )
    assert service.check_file(tmp_path / "letter", installation=installation).entry is None
    assert limits == [20, GENEROUS_LIMITS.seconds]


def test_a_rehearsal_checks_its_output_without_the_short_limits(tmp_path, monkeypatch):
    requests = []
    monkeypatch.setattr(
        subprocess, "run", lambda *_, **options: requests.append(json.loads(options["input"])) or fail(KILLED)
    )
    files, report = dict.fromkeys(output.list_output_names(), b"{}"), MagicMock()
    with EditionVerifier() as verifier, verifier.verify(report, files, tmp_path / "copies"):
        pass
    with pytest.raises(service.NotCheckedError):
        verifier.print_verdicts(report, files)
    assert [request["seconds"] for request in requests] == [GENEROUS_LIMITS.seconds] * 2


def test_a_sandbox_that_died_while_waiting_gives_no_verdict(file):
    with start_sandbox() as sandbox:
        sandbox.kill()
        result = service.check_file_offline(file, certificate=None, vkey=None, proof=None, sandbox=sandbox)
    assert not result.verdict.finished


def test_unused_sandbox_is_killed_on_exit():
    with start_sandbox() as sandbox:
        pass
    assert sandbox.returncode == -9
