"""Genuine letters are accepted. Anything else is rejected, and the verdict names the step that failed."""

import io
import json
import random
import subprocess
import zlib

import pytest
from pyhanko.pdf_utils import generic
from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.sign.fields import MDPPerm, SigFieldSpec, SigSeedSubFilter
from pyhanko.sign.signers import PdfSignatureMetadata, PdfSigner

from portal.audit.signed_note import Signer
from portal.core.digest import digest_bytes
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.schema import EditionKind
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import (
    StepName,
    StepOutcome,
    VerificationStatus,
    deserialize_verdict,
    get_step_title,
    serialize_verdict,
)
from portal.letters.verification.verifier import check_register, verify_in_subprocess
from tests.support.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_example_projection,
    make_log_entry,
    make_log_proof,
    make_sealed_letter,
    render_stub_pdf,
)
from tests.support.tiers import sample_size
from tests.support.verification import register_of, verify, verify_in_sandbox

S = StepName


def outcomes(verdict):
    return {step.name.value: step.outcome.value for step in verdict.steps}


@pytest.mark.variation
@pytest.mark.parametrize("edition", EditionKind)
def test_genuine_letter_verifies_offline_and_reports_its_facts(edition):
    data, projection, _, proof = make_sealed_letter(edition)
    verdict = verify(data, proof)
    assert outcomes(verdict) == {
        "register": "not_possible",
        "signature": "passed",
        "coverage": "passed",
        "docmdp": "passed",
        "record": "passed",
        "log": "passed",
    }
    assert verdict.genuine
    facts = verdict.facts
    assert facts["sha256"] == digest_bytes(data)
    assert facts["reference"] == projection["reference"]
    assert facts["total"] == 4
    assert facts["edition"] == edition.value
    assert facts["signed_at"] == "2026-11-21T03:04:05+00:00"
    assert facts["timestamp"] is None
    assert (facts["log_index"], facts["log_size"], facts["log_origin"]) == (1, 3, LOG.name)


def test_only_an_intact_seal_is_reported_as_lacking_just_its_proof():
    data = make_sealed_letter()[0]
    for verdict in (verify(data, ""), verify(data, vkey=None)):
        assert verdict.finding == "unknown"
        assert ".tlog-proof file from the sender" in str(verdict.message)
    for verdict in (verify(data + b"\n", ""), verify(data, "", certificate="")):
        assert "has not been altered" not in str(verdict.message)


def test_every_verification_step_has_a_distinct_title():
    assert len({str(get_step_title(name)) for name in StepName}) == 6


# --- changed bytes --------------------------------------------------------------------------------


def test_reference_of_an_altered_file_is_reported_only_as_claimed():
    verdict = verify(make_sealed_letter()[0] + b"\n")
    assert "reference" not in verdict.facts
    assert verdict.facts["claimed"]["reference"] == "FCA-2026-0001"


def sample_offsets(data, count):
    """Return random byte offsets, plus offsets at both ends of the file."""
    rng = random.Random(20261121)
    return [0, 5, len(data) - 1, len(data) - 2, *(rng.randrange(len(data)) for _ in range(count))]


@pytest.mark.integration
@pytest.mark.parametrize("proof", [True, False], ids=["with proof", "without proof"])
def test_letter_with_any_byte_changed_fails_verification(proof):
    data, _, _, proof_text = make_sealed_letter()
    for offset in sample_offsets(data, sample_size(200)):
        changed = bytearray(data)
        changed[offset] ^= 1 << random.Random(offset).randrange(8)
        verdict = verify(bytes(changed), proof_text if proof else "")
        assert not verdict.genuine
        # The signature or coverage step detects the change without the register or the log.
        seal_failures = {S.signature, S.coverage} & set(verdict.failed)
        assert seal_failures, (offset, [(step.name, str(step.message)) for step in verdict.steps])
        assert (S.log in verdict.failed) is proof


@pytest.mark.parametrize("extra", [b"\n", b"x", b"%%EOF\n", b"\x00" * 2000, b"1 0 obj\n<<>>\nendobj\n"])
def test_letter_with_appended_bytes_fails_verification(extra):
    verdict = verify(make_sealed_letter()[0] + extra)
    assert verdict.finding is VerificationStatus.altered
    assert {S.coverage, S.log} <= set(verdict.failed)


@pytest.mark.parametrize("left", [1, 10, 600, 3000, -100])
def test_truncated_letter_fails_verification(left):
    data = make_sealed_letter()[0]
    verdict = verify(data[:-left])
    assert not verdict.genuine
    assert verdict.failed


def test_letter_with_prepended_bytes_fails_the_signature_step():
    verdict = verify(b"\n" + make_sealed_letter()[0])
    assert S.signature in verdict.failed


def test_letter_with_its_seal_removed_is_reported_as_altered():
    _, projection, schedule, _ = make_sealed_letter()
    verdict = verify(render_stub_pdf(projection, schedule))
    assert verdict.failed[0] is S.signature
    assert str(verdict.step(S.signature).message) == "The file is not signed."
    assert verdict.finding is VerificationStatus.altered


def append_update(data, change):
    writer = IncrementalPdfFileWriter(io.BytesIO(data))
    change(writer)
    output = io.BytesIO()
    writer.write(output)
    return output.getvalue()


def overlay(writer):
    stream = generic.StreamObject(stream_data=b"q 1 1 1 rg 0 0 600 400 re f Q")
    writer.add_stream_to_page(0, writer.add_object(stream))


def replace_info(writer):
    writer.set_info(
        writer.add_object(generic.DictionaryObject({generic.pdf_name("/Title"): generic.pdf_string("x")}))
    )


@pytest.mark.parametrize("change", [overlay, replace_info])
def test_incremental_update_after_the_seal_fails_verification(change):
    """Other software reports this as valid: the signed bytes are intact, but the page is painted over."""
    verdict = verify(append_update(make_sealed_letter()[0], change))
    assert {S.coverage, S.record, S.log} <= set(verdict.failed)
    assert S.signature not in verdict.failed


# --- other signatures -----------------------------------------------------------------------------


@pytest.mark.variation
def test_letter_sealed_with_another_key_is_reported_as_altered():
    _, projection, schedule, _ = make_sealed_letter()
    forged = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer("forger"), reason="Issued", at=AT
    )
    verdict = verify(forged)
    assert verdict.failed == (S.signature, S.log)
    assert "not signed with the association’s certificate" in str(verdict.step(S.signature).message)
    assert verdict.finding is VerificationStatus.altered


@pytest.mark.variation
def test_trusting_the_forgers_certificate_still_fails_the_record_and_log_steps():
    _, projection, schedule, _ = make_sealed_letter()
    forged = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer("forger"), reason="Issued", at=AT
    )
    assert verify(forged, certificate=get_test_sealer("forger").pem()).failed == (S.record, S.log)


@pytest.mark.variation
def test_letter_resealed_with_the_same_key_fails_the_log_step():
    _, projection, schedule, _ = make_sealed_letter()
    resealed = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT.replace(day=22)
    )
    verdict = verify(resealed)
    assert verdict.failed == (S.log,)
    assert "does not match the issued file" in str(verdict.step(S.log).message)


def add_approval_signature(data, sealer, field="Second"):
    """Add an approval signature, as other software does: no certification, and changes allowed."""
    signer = PdfSigner(
        PdfSignatureMetadata(field_name=field), sealer.signer, new_field_spec=SigFieldSpec(field)
    )
    output = io.BytesIO()
    signer.sign_pdf(IncrementalPdfFileWriter(io.BytesIO(data)), output=output)
    return output.getvalue()


@pytest.mark.variation
def test_file_with_two_signatures_fails_verification():
    _, projection, schedule, _ = make_sealed_letter()
    once = add_approval_signature(render_stub_pdf(projection, schedule), get_test_sealer("forger"), "First")
    for twice in (
        add_approval_signature(once, get_test_sealer()),
        once + make_sealed_letter()[0],
        make_sealed_letter()[0] + once,
    ):
        verdict = verify(twice)
        assert verdict.failed[0] is S.signature
        assert "2 signatures" in str(verdict.step(S.signature).message)
        assert verdict.step(S.coverage).outcome is StepOutcome.not_possible


def test_signature_without_certification_fails_the_docmdp_step():
    _, projection, schedule, _ = make_sealed_letter()
    data = add_approval_signature(render_stub_pdf(projection, schedule), get_test_sealer())
    verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule)))
    assert S.docmdp in verdict.failed
    assert not verdict.genuine


def certify(pdf, *, permissions=MDPPerm.NO_CHANGES, before_signing=lambda _writer: None):
    """Certify with the association's key, but with options that the portal does not use."""
    metadata = PdfSignatureMetadata(
        field_name="Seal",
        certify=True,
        docmdp_permissions=permissions,
        subfilter=SigSeedSubFilter.PADES,
        md_algorithm="sha256",
    )
    signer = PdfSigner(metadata, get_test_sealer().signer, new_field_spec=SigFieldSpec("Seal"))
    writer = IncrementalPdfFileWriter(io.BytesIO(pdf))
    writer._update_meta = lambda: None
    before_signing(writer)
    output = io.BytesIO()
    signer.sign_pdf(writer, output=output)
    return output.getvalue()


@pytest.mark.variation
def test_certification_allowing_forms_or_annotations_fails_the_docmdp_step():
    projection, schedule = make_example_projection()
    for permissions, failed in (
        (MDPPerm.NO_CHANGES, ()),
        (MDPPerm.FILL_FORMS, (S.docmdp,)),
        (MDPPerm.ANNOTATE, (S.docmdp,)),
    ):
        data = certify(render_stub_pdf(projection, schedule), permissions=permissions)
        assert verify(data, make_log_proof(make_log_entry(data, projection, schedule))).failed == failed


def add_annotation(writer):
    annotation = generic.DictionaryObject(
        {
            generic.pdf_name("/Type"): generic.pdf_name("/Annot"),
            generic.pdf_name("/Subtype"): generic.pdf_name("/FreeText"),
            generic.pdf_name("/Contents"): generic.pdf_string("We withdraw."),
        }
    )
    writer.register_annotation(writer.root["/Pages"]["/Kids"].raw_get(0), writer.add_object(annotation))


def change_page_mode(writer):
    writer.root["/PageMode"] = generic.pdf_name("/FullScreen")
    writer.update_root()


@pytest.mark.variation
@pytest.mark.parametrize("change", [overlay, add_annotation, change_page_mode, replace_info])
def test_content_changed_in_the_seals_own_update_fails_the_record_step(change):
    """The change is signed with the right key, permitted and logged. Only the page comparison detects it."""
    projection, schedule = make_example_projection()
    data = certify(render_stub_pdf(projection, schedule), before_signing=change)
    verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule)))
    assert verdict.failed == (S.record,), [str(step.message) for step in verdict.steps]
    assert "altered during sealing" in str(verdict.step(S.record).message)


def test_unrelated_signed_pdf_is_reported_as_unknown():
    from reportlab.pdfgen.canvas import Canvas

    output = io.BytesIO()
    canvas = Canvas(output, invariant=1)
    canvas.drawString(72, 720, "An invoice")
    canvas.save()
    verdict = verify(seal_pdf(output.getvalue(), get_test_sealer("forger"), reason="x", at=AT))
    assert verdict.finding is VerificationStatus.unknown
    assert {S.signature, S.record, S.log} <= set(verdict.failed)


@pytest.mark.parametrize("data", [b"", b"x", b"%PDF-1.7\n", b"\x00" * 5000, b"PK\x03\x04" + b"\xff" * 100])
def test_non_pdf_file_is_reported_as_unknown(data):
    verdict = verify(data)
    assert verdict.finding is VerificationStatus.unknown
    assert S.signature in verdict.failed


# --- the record -----------------------------------------------------------------------------------


def seal_and_verify(projection, schedule, pdf):
    data = seal_pdf(pdf, get_test_sealer(), reason="Issued", at=AT)
    return verify(data, make_log_proof(make_log_entry(data, projection, schedule)))


@pytest.mark.variation
def test_pages_that_differ_from_the_embedded_record_fail_the_record_step():
    """Someone with the key prints names that differ from the embedded, logged record."""
    printed, embedded = (
        make_example_projection(EditionKind.addressee),
        make_example_projection(EditionKind.public),
    )
    data = seal_pdf(render_stub_pdf(*printed, embed=embedded), get_test_sealer(), reason="Issued", at=AT)
    verdict = verify(data, make_log_proof(make_log_entry(data, *embedded)))
    assert verdict.failed == (S.record,)
    assert "pages do not match" in str(verdict.step(S.record).message)


@pytest.mark.variation
def test_embedded_record_that_was_not_logged_fails_the_log_step():
    logged, other = make_example_projection(), make_example_projection(date="2026-11-22")
    data = seal_pdf(render_stub_pdf(*other), get_test_sealer(), reason="Issued", at=AT)
    verdict = verify(data, make_log_proof(make_log_entry(data, *logged)))
    assert verdict.failed == (S.log,)
    assert "does not match the embedded record" in str(verdict.step(S.log).message)


@pytest.mark.variation
def test_content_changed_before_sealing_fails_the_record_step():
    """The signature covers the change, but the pages no longer match the record."""
    projection, schedule = make_example_projection()
    for change in (overlay, replace_info):
        changed = append_update(render_stub_pdf(projection, schedule), change)
        assert seal_and_verify(projection, schedule, changed).failed == (S.record,)


@pytest.mark.variation
def test_page_comparison_ignores_differences_in_zlib_compression(monkeypatch):
    projection, schedule = make_example_projection()
    compress = zlib.compress
    with monkeypatch.context() as patched:
        patched.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
        pdf = render_stub_pdf(projection, schedule)
    assert pdf != render_stub_pdf(projection, schedule)
    assert seal_and_verify(projection, schedule, pdf).genuine
    with monkeypatch.context() as patched:
        patched.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
        other = projection | {"sections": {"en": [{"heading": "Facts?"}]}}
        pdf = render_stub_pdf(other, schedule, embed=(projection, schedule))
    assert seal_and_verify(projection, schedule, pdf).failed == (S.record,)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("change", "message"),
    [
        (
            {"schedule": {"digest": "sha256:0", "rows": 4, "works": 4, "by_kind": {}}},
            "schedule of works does not match",
        ),
        ({"seal": {"fingerprint": "sha256:0", "timestamped": False}}, "different seal certificate"),
        ({"kind": "full"}, "record or schedule of works is missing"),
        ({"format": "other/1"}, "record or schedule of works is missing"),
        ({"association": None}, "record or schedule of works is missing"),
        ({"seal": None}, "cannot be read"),
    ],
)
def test_invalid_embedded_record_fails_the_record_step(change, message):
    projection, schedule = make_example_projection()
    verdict = seal_and_verify(projection | change, schedule, render_stub_pdf(projection | change, schedule))
    assert verdict.failed[0] is S.record
    assert message in str(verdict.step(S.record).message)


def test_rendering_error_is_reported_in_the_record_step():
    data = make_sealed_letter()[0]

    def fail_to_render(*_):
        raise RuntimeError

    assert "cannot be regenerated" in str(verify(data, render=fail_to_render).step(S.record).message)


# --- the log --------------------------------------------------------------------------------------


@pytest.mark.variation
def test_log_entry_that_does_not_match_the_letter_fails_the_log_step():
    data, projection, schedule, _ = make_sealed_letter()
    valid = json.loads(make_log_entry(data, projection, schedule))["payload"]
    edition = valid["editions"]["addressee"]
    cases = [
        ({"kind": "letters:letter:reserved"}, "not for an issued letter"),
        ({"payload": valid | {"editions": {}}}, "does not match the issued file"),
        ({"payload": valid | {"reference": "FCA-2026-0002"}}, "does not match the embedded record"),
        ({"payload": valid | {"commitment": "sha256:0"}}, "does not match the embedded record"),
        ({"payload": valid | {"rehearsal": True}}, "does not match the embedded record"),
        ({"payload": valid | {"editions": {"public": edition}}}, "does not match the embedded record"),
        (
            {"payload": valid | {"editions": {"addressee": edition | {"projection": "sha256:0"}}}},
            "does not match the embedded record",
        ),
        (
            {"payload": valid | {"editions": {"addressee": edition | {"schedule": "sha256:0"}}}},
            "does not match the embedded record",
        ),
        ({"payload": []}, "cannot be read"),
    ]
    for change, message in cases:
        verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule, **change)))
        assert verdict.failed == (S.log,)
        assert message in str(verdict.step(S.log).message)


def test_proof_from_another_log_fails_the_log_step():
    data, projection, schedule, _ = make_sealed_letter()
    other = Signer(LOG.name, b"\x09" * 32)
    proof = make_log_proof(make_log_entry(data, projection, schedule), other)
    assert verify(data, proof).failed == (S.log,)
    verdict = verify(data, proof, vkey=other.verifier.vkey)
    assert "different log" in str(verdict.step(S.log).message)


def test_proof_without_its_log_entry_is_rejected():
    data, _, _, proof = make_sealed_letter()
    stripped = "\n".join(line for line in proof.split("\n") if not line.startswith("extra "))
    assert "does not include the log entry" in str(verify(data, stripped).step(S.log).message)


@pytest.mark.parametrize(
    ("given", "missing"),
    [
        ({"proof": ""}, "log"),
        ({"vkey": ""}, "log"),
        ({"certificate": ""}, "signature"),
        ({"certificate": "junk"}, "signature"),
    ],
)
def test_missing_proof_key_or_certificate_gives_an_unknown_verdict(given, missing):
    data, _, _, proof = make_sealed_letter()
    verdict = verify(data, **({"proof": proof} | given))
    assert outcomes(verdict)[missing] == "not_possible"
    assert verdict.finding is VerificationStatus.unknown
    assert not verdict.genuine


# --- the real layout ------------------------------------------------------------------------------


@pytest.mark.integration
@pytest.mark.usefixtures("real_sandbox")
def test_letter_with_the_real_layout_verifies_in_process_and_in_the_sandbox(tmp_path, monkeypatch):
    """Also covers a different zlib compression and the sandbox's resource limits."""
    from portal.letters.pdf.letter import render_letter_pdf

    projection, schedule = make_example_projection()
    pdf = render_letter_pdf(projection, schedule)
    compress = zlib.compress
    with monkeypatch.context() as patched:
        patched.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
        other = render_letter_pdf(projection, schedule)
    assert other != pdf
    for unsealed in (pdf, other):
        data = seal_pdf(unsealed, get_test_sealer(), reason="Issued", at=AT)
        proof = make_log_proof(make_log_entry(data, projection, schedule))
        verdict = verify(data, proof, render=None)
        assert verdict.genuine, [(step.name, str(step.message)) for step in verdict.steps]
    (tmp_path / "letter.pdf").write_bytes(data)
    verdict = verify_in_subprocess(
        tmp_path / "letter.pdf",
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=proof,
    )
    assert verdict.genuine
    printed = render_letter_pdf(make_example_projection(subject={"en": "Another", "ja": "別"})[0], schedule)
    data = seal_pdf(printed, get_test_sealer(), reason="Issued", at=AT)
    assert verify(data, make_log_proof(make_log_entry(data, projection, schedule)), render=None).failed == (
        S.log,
    )


# --- the register ---------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("state", "finding"),
    [
        ("sealed", "genuine"),
        ("published", "genuine"),
        ("superseded", "superseded"),
        ("withdrawn", "withdrawn"),
    ],
)
def test_register_lookup_reports_the_letters_state_and_reason(state, finding):
    data, projection, _, proof = make_sealed_letter()
    register = register_of(data, projection, state, "Because.")
    for verdict in (check_register(digest_bytes(data), register), verify(data, proof, register=register)):
        assert verdict.finding.value == finding
        assert verdict.steps[0].outcome is StepOutcome.passed
        assert verdict.facts["reason"] == "Because."
        assert verdict.facts["reference"] == projection["reference"]
    assert check_register(digest_bytes(data + b"x"), register) is None


def test_validly_sealed_but_unregistered_letter_is_reported_as_altered():
    data, projection, schedule, _ = make_sealed_letter()
    resealed = seal_pdf(render_stub_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT)
    proof = make_log_proof(make_log_entry(resealed, projection, schedule))
    verdict = verify(resealed, proof, register=register_of(data, projection))
    assert verdict.failed == (S.register,)
    assert verdict.finding is VerificationStatus.altered


@pytest.mark.variation
def test_verdict_identifies_a_rehearsal_letter():
    projection, schedule = make_example_projection(rehearsal=True)
    verdict = seal_and_verify(projection, schedule, render_stub_pdf(projection, schedule))
    assert verdict.genuine
    assert "rehearsal" in str(verdict.message)


# --- in the sandbox -------------------------------------------------------------------------------


@pytest.mark.integration
def test_sandbox_returns_the_same_verdict_as_in_process_verification(tmp_path):
    data, projection, _, proof = make_sealed_letter()
    good, bad = tmp_path / "good.pdf", tmp_path / "bad.pdf"
    good.write_bytes(data)
    bad.write_bytes(data + b"\n")
    assert verify_in_sandbox(good, proof) == verify(data, proof)
    assert verify_in_sandbox(bad, proof) == verify(data + b"\n", proof)
    register = register_of(data, projection)
    assert verify_in_sandbox(good, proof, register=register).steps[0].outcome is StepOutcome.passed
    assert verify_in_sandbox(bad, proof, register=register).failed[0] is S.register


@pytest.mark.integration
@pytest.mark.usefixtures("real_sandbox")
def test_sandbox_environment_has_no_portal_secrets(tmp_path, monkeypatch):
    for name in ("RENSHO_SECRET_KEY", "DATABASE_URL"):
        monkeypatch.setenv(name, "hush")
    envs, run = [], subprocess.run
    monkeypatch.setattr(subprocess, "run", lambda *args, **kw: envs.append(kw["env"]) or run(*args, **kw))
    data, _, _, proof = make_sealed_letter()
    (tmp_path / "letter.pdf").write_bytes(data)
    assert verify_in_sandbox(tmp_path / "letter.pdf", proof).genuine
    assert "hush" not in envs[-1].values()


@pytest.mark.variation
@pytest.mark.asvs("15.2.2", "16.5.3")
@pytest.mark.usefixtures("real_sandbox")
def test_sandbox_out_of_memory_or_time_is_reported_as_not_checked(tmp_path):
    data, _, _, proof = make_sealed_letter()
    (tmp_path / "letter.pdf").write_bytes(data)
    for limits in ({"megabytes": 40}, {"seconds": 0}):
        verdict = verify_in_sandbox(tmp_path / "letter.pdf", proof, **limits)
        assert verdict.finding is VerificationStatus.not_checked
        assert verdict.step(S.record).outcome is StepOutcome.not_possible


def make_bomb():
    """Return a PDF with a cyclic page tree and an embedded record that decompresses to 300 MB."""
    packed = zlib.compress(zlib.compress(b"\x00" * (300 << 20), 9), 9)
    parts = [
        b"<< /Type /Catalog /Pages 2 0 R /Names << /EmbeddedFiles << /Names [(record.public.json) 3 0 R (schedule.public.csv) 3 0 R] >> >> >>",
        b"<< /Type /Pages /Kids [2 0 R] /Count 1 >>",
        b"<< /Type /Filespec /F (x) /EF << /F 4 0 R >> >>",
        b"<< /Filter [/FlateDecode /FlateDecode] /Length %d >>\nstream\n%s\nendstream"
        % (len(packed), packed),
    ]
    out, offsets = bytearray(b"%PDF-1.7\n"), []
    for number, part in enumerate(parts, start=1):
        offsets.append(len(out))
        out += b"%d 0 obj\n%s\nendobj\n" % (number, part)
    start = len(out)
    out += b"xref\n0 5\n0000000000 65535 f \n" + b"".join(b"%010d 00000 n \n" % offset for offset in offsets)
    out += b"trailer\n<< /Size 5 /Root 1 0 R >>\nstartxref\n%d\n%%%%EOF\n" % start
    return bytes(out)


@pytest.mark.integration
@pytest.mark.asvs("5.2.1", "15.2.2")
@pytest.mark.usefixtures("real_sandbox")
def test_decompression_bomb_is_not_reported_as_genuine(tmp_path):
    (tmp_path / "bomb.pdf").write_bytes(make_bomb())
    verdict = verify_in_sandbox(tmp_path / "bomb.pdf", make_sealed_letter()[3], seconds=10, megabytes=400)
    assert verdict.finding is not VerificationStatus.genuine
    assert not verdict.genuine


def test_verdict_round_trips_through_json():
    verdict = verify(make_sealed_letter()[0] + b"\n")
    restored = deserialize_verdict(json.loads(json.dumps(serialize_verdict(verdict))))
    assert restored == verdict
    assert [step.message.render("ja") for step in restored.steps]


@pytest.mark.variation
@pytest.mark.parametrize("edition", EditionKind)
def test_letter_with_footnotes_and_a_coalition_sentence_verifies(edition):
    blocks = [{"id": "p1", "kind": "paragraph", "text": "We *insist*.^[See Annex A.]"}]
    sections = [{"id": "facts", "heading": "Facts", "blocks": blocks}]
    option = {"categories": True, "flagships": [{"member": "m2", "works": []}, {"member": "m4", "works": []}]}
    changes = {"sections": {"en": sections, "ja": sections}, "coalition": option}
    projection, schedule = make_example_projection(edition, **changes)
    data = seal_pdf(render_letter_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT)
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    assert verify(data, proof, render=render_letter_pdf).genuine
    assert ("Kissho Kobo" in str(projection)) == (edition is EditionKind.addressee)
