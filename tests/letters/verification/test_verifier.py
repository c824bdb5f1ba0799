"""Genuine letters are accepted; everything else is refused, and the step that saw it is named."""

import io
import json
import random
import subprocess
import zlib
from dataclasses import dataclass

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
from portal.letters.verification.verifier import check_register, verify_bytes, verify_in_subprocess
from tests.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_example_projection,
    make_log_entry,
    make_log_proof,
    make_sealed_letter,
    render_stub_pdf,
)

S = StepName
STAND_IN = "tests.letters.seal_examples:render_stub_pdf"


def verify(
    data, proof=None, *, certificate=None, vkey=LOG.verifier.vkey, render=render_stub_pdf, register=None
):
    return verify_bytes(
        data,
        certificate_pem=get_test_sealer().pem() if certificate is None else certificate,
        log_vkey=vkey,
        proof_text=make_sealed_letter()[3] if proof is None else proof,
        render=render,
        register=register,
    )


def outcomes(verdict):
    return {step.name.value: step.outcome.value for step in verdict.steps}


@pytest.mark.parametrize("edition", EditionKind)
def test_a_genuine_letter_offline(edition):
    data, projection, _, proof = make_sealed_letter(edition)
    verdict = verify(data, proof)
    assert outcomes(verdict) == {
        "register": "not_possible", "signature": "passed", "coverage": "passed", "docmdp": "passed",
        "record": "passed", "log": "passed",
    }  # fmt: skip
    assert verdict.genuine
    facts = verdict.facts
    assert facts["sha256"] == digest_bytes(data)
    assert facts["reference"] == projection["reference"]
    assert facts["total"] == 4
    assert facts["edition"] == edition.value
    assert facts["signed_at"] == "2026-11-21T03:04:05+00:00"
    assert facts["timestamp"] is None
    assert (facts["log_index"], facts["log_size"], facts["log_origin"]) == (1, 3, LOG.name)


def test_every_step_has_a_title():
    assert len({str(get_step_title(name)) for name in StepName}) == 6


# --- changed bytes --------------------------------------------------------------------------------


def test_what_a_forgery_says_of_itself_is_no_fact():
    verdict = verify(make_sealed_letter()[0] + b"\n")
    assert "reference" not in verdict.facts
    assert verdict.facts["claimed"]["reference"] == "FCA-2026-0001"


def places_to_change(data, count):
    """Random places, and the ends of everything."""
    chosen = random.Random(20261121)
    return [0, 5, len(data) - 1, len(data) - 2, *(chosen.randrange(len(data)) for _ in range(count))]


@pytest.mark.parametrize("proof", [True, False], ids=["with proof", "without proof"])
def test_one_byte_changed_anywhere_is_refused(proof):
    data, _, _, text = make_sealed_letter()
    for place in places_to_change(data, 200):
        changed = bytearray(data)
        changed[place] ^= 1 << random.Random(place).randrange(8)
        verdict = verify(bytes(changed), text if proof else "")
        assert not verdict.genuine
        # The signature, its form, or what it covers sees it without any register or log.
        seen = {S.signature, S.coverage} & set(verdict.failed)
        assert seen, (place, [(step.name, str(step.sentence)) for step in verdict.steps])
        assert (S.log in verdict.failed) is proof


@pytest.mark.parametrize("extra", [b"\n", b"x", b"%%EOF\n", b"\x00" * 2000, b"1 0 obj\n<<>>\nendobj\n"])
def test_appended_bytes_are_refused(extra):
    verdict = verify(make_sealed_letter()[0] + extra)
    assert verdict.finding is VerificationStatus.altered
    assert {S.coverage, S.log} <= set(verdict.failed)


@pytest.mark.parametrize("left", [1, 10, 600, 3000, -100])
def test_truncated_files_are_refused(left):
    data = make_sealed_letter()[0]
    verdict = verify(data[:-left])
    assert not verdict.genuine
    assert verdict.failed


def test_bytes_put_in_front_are_refused():
    verdict = verify(b"\n" + make_sealed_letter()[0])
    assert S.signature in verdict.failed


def test_cut_back_to_the_unsealed_letter():
    _, projection, schedule, _ = make_sealed_letter()
    verdict = verify(render_stub_pdf(projection, schedule))
    assert verdict.failed[0] is S.signature
    assert str(verdict.step(S.signature).sentence) == "The file is not signed."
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


def info(writer):
    writer.set_info(
        writer.add_object(generic.DictionaryObject({generic.pdf_name("/Title"): generic.pdf_string("x")}))
    )


@pytest.mark.parametrize("change", [overlay, info])
def test_an_update_after_the_seal_is_refused(change):
    """What other software calls valid: the signed part is untouched, the page is painted over."""
    verdict = verify(append_update(make_sealed_letter()[0], change))
    assert {S.coverage, S.record, S.log} <= set(verdict.failed)
    assert S.signature not in verdict.failed


# --- other signatures -----------------------------------------------------------------------------


def test_sealed_with_another_key():
    _, projection, schedule, _ = make_sealed_letter()
    forged = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer("forger"), reason="Issued", at=AT
    )
    verdict = verify(forged)
    assert verdict.failed == (S.signature, S.log)
    assert "not signed with the association’s certificate" in str(verdict.step(S.signature).sentence)
    assert verdict.finding is VerificationStatus.altered


def test_with_the_forgers_certificate_the_record_does_not_fit():
    _, projection, schedule, _ = make_sealed_letter()
    forged = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer("forger"), reason="Issued", at=AT
    )
    assert verify(forged, certificate=get_test_sealer("forger").pem()).failed == (S.record, S.log)


def test_sealed_again_with_the_same_key_is_not_the_one_issued():
    _, projection, schedule, _ = make_sealed_letter()
    again = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT.replace(day=22)
    )
    verdict = verify(again)
    assert verdict.failed == (S.log,)
    assert "does not match the issued file" in str(verdict.step(S.log).sentence)


def approval(data, who, field="Second"):
    """A signature as other software makes it: no certification, changes allowed."""
    signer = PdfSigner(PdfSignatureMetadata(field_name=field), who.signer, new_field_spec=SigFieldSpec(field))
    output = io.BytesIO()
    signer.sign_pdf(IncrementalPdfFileWriter(io.BytesIO(data)), output=output)
    return output.getvalue()


def test_two_signatures_are_refused():
    _, projection, schedule, _ = make_sealed_letter()
    once = approval(render_stub_pdf(projection, schedule), get_test_sealer("forger"), "First")
    for twice in (
        approval(once, get_test_sealer()),
        once + make_sealed_letter()[0],
        make_sealed_letter()[0] + once,
    ):
        verdict = verify(twice)
        assert verdict.failed[0] is S.signature
        assert "2 signatures" in str(verdict.step(S.signature).sentence)
        assert verdict.step(S.coverage).outcome is StepOutcome.not_possible


def test_a_signature_that_allows_changes_is_refused():
    _, projection, schedule, _ = make_sealed_letter()
    data = approval(render_stub_pdf(projection, schedule), get_test_sealer())
    verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule)))
    assert S.docmdp in verdict.failed
    assert not verdict.genuine


def certified(pdf, *, permissions=MDPPerm.NO_CHANGES, before_signing=lambda _writer: None):
    """The association's own key, used otherwise than the portal uses it."""
    metadata = PdfSignatureMetadata(
        field_name="Seal", certify=True, docmdp_permissions=permissions, subfilter=SigSeedSubFilter.PADES, md_algorithm="sha256"
    )  # fmt: skip
    signer = PdfSigner(metadata, get_test_sealer().signer, new_field_spec=SigFieldSpec("Seal"))
    writer = IncrementalPdfFileWriter(io.BytesIO(pdf))
    writer._update_meta = lambda: None
    before_signing(writer)
    output = io.BytesIO()
    signer.sign_pdf(writer, output=output)
    return output.getvalue()


def test_a_certification_that_allows_filling_in_is_refused():
    projection, schedule = make_example_projection()
    for permissions, failed in (
        (MDPPerm.NO_CHANGES, ()),
        (MDPPerm.FILL_FORMS, (S.docmdp,)),
        (MDPPerm.ANNOTATE, (S.docmdp,)),
    ):
        data = certified(render_stub_pdf(projection, schedule), permissions=permissions)
        assert verify(data, make_log_proof(make_log_entry(data, projection, schedule))).failed == failed


def note_on_the_page(writer):
    annotation = generic.DictionaryObject(
        {generic.pdf_name("/Type"): generic.pdf_name("/Annot"), generic.pdf_name("/Subtype"): generic.pdf_name("/FreeText"),
         generic.pdf_name("/Contents"): generic.pdf_string("We withdraw.")}
    )  # fmt: skip
    writer.register_annotation(writer.root["/Pages"]["/Kids"].raw_get(0), writer.add_object(annotation))


def other_pages(writer):
    writer.root["/PageMode"] = generic.pdf_name("/FullScreen")
    writer.update_root()


@pytest.mark.parametrize("change", [overlay, note_on_the_page, other_pages, info])
def test_a_seal_whose_own_update_changes_the_letter_is_refused(change):
    """Covered by the signature, forbidden by nothing, of the right key, and logged: the pages decide."""
    projection, schedule = make_example_projection()
    data = certified(render_stub_pdf(projection, schedule), before_signing=change)
    verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule)))
    assert verdict.failed == (S.record,), [str(step.sentence) for step in verdict.steps]
    assert "altered during sealing" in str(verdict.step(S.record).sentence)


def test_a_signed_stranger_is_unknown():
    from reportlab.pdfgen.canvas import Canvas

    output = io.BytesIO()
    canvas = Canvas(output, invariant=1)
    canvas.drawString(72, 720, "An invoice")
    canvas.save()
    verdict = verify(seal_pdf(output.getvalue(), get_test_sealer("forger"), reason="x", at=AT))
    assert verdict.finding is VerificationStatus.unknown
    assert {S.signature, S.record, S.log} <= set(verdict.failed)


@pytest.mark.parametrize("data", [b"", b"x", b"%PDF-1.7\n", b"\x00" * 5000, b"PK\x03\x04" + b"\xff" * 100])
def test_what_is_no_pdf_is_unknown(data):
    verdict = verify(data)
    assert verdict.finding is VerificationStatus.unknown
    assert S.signature in verdict.failed


# --- the record -----------------------------------------------------------------------------------


def sealed_with(projection, schedule, pdf):
    data = seal_pdf(pdf, get_test_sealer(), reason="Issued", at=AT)
    return verify(data, make_log_proof(make_log_entry(data, projection, schedule)))


def test_pages_of_one_edition_with_the_record_of_the_other_are_refused():
    """Somebody with the key prints other names than the embedded record, which is the logged one, has."""
    printed, embedded = (
        make_example_projection(EditionKind.addressee),
        make_example_projection(EditionKind.public),
    )
    data = seal_pdf(render_stub_pdf(*printed, embed=embedded), get_test_sealer(), reason="Issued", at=AT)
    verdict = verify(data, make_log_proof(make_log_entry(data, *embedded)))
    assert verdict.failed == (S.record,)
    assert "pages do not match" in str(verdict.step(S.record).sentence)


def test_an_embedded_record_that_was_not_logged_is_refused():
    logged, other = make_example_projection(), make_example_projection(date="2026-11-22")
    data = seal_pdf(render_stub_pdf(*other), get_test_sealer(), reason="Issued", at=AT)
    verdict = verify(data, make_log_proof(make_log_entry(data, *logged)))
    assert verdict.failed == (S.log,)
    assert "does not match the embedded record" in str(verdict.step(S.log).sentence)


def test_a_seal_that_paints_over_the_page_is_refused():
    """A change inside the sealed update: covered by the signature, and still not the letter."""
    projection, schedule = make_example_projection()
    for change in (overlay, info):
        changed = append_update(render_stub_pdf(projection, schedule), change)
        assert sealed_with(projection, schedule, changed).failed == (S.record,)


def test_one_compressed_by_another_zlib_is_the_same_document(monkeypatch):
    projection, schedule = make_example_projection()
    compress = zlib.compress
    with monkeypatch.context() as patched:
        patched.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
        pdf = render_stub_pdf(projection, schedule)
    assert pdf != render_stub_pdf(projection, schedule)
    assert sealed_with(projection, schedule, pdf).genuine
    with monkeypatch.context() as patched:
        patched.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
        other = projection | {"sections": {"en": [{"heading": "Facts?"}]}}
        pdf = render_stub_pdf(other, schedule, embed=(projection, schedule))
    assert sealed_with(projection, schedule, pdf).failed == (S.record,)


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
def test_bad_records_are_refused(change, message):
    projection, schedule = make_example_projection()
    verdict = sealed_with(projection | change, schedule, render_stub_pdf(projection | change, schedule))
    assert verdict.failed[0] is S.record
    assert message in str(verdict.step(S.record).sentence)


def test_a_record_that_breaks_the_layout_is_refused():
    data = make_sealed_letter()[0]

    def breaks(*_):
        raise RuntimeError

    assert "cannot be regenerated" in str(verify(data, render=breaks).step(S.record).sentence)


# --- the log --------------------------------------------------------------------------------------


@dataclass
class Case:
    entry: dict
    message: str


def test_entries_about_something_else_are_refused():
    data, projection, schedule, _ = make_sealed_letter()
    good = json.loads(make_log_entry(data, projection, schedule))["payload"]
    one = good["editions"]["addressee"]
    cases = [
        ({"kind": "letters:letter:reserved"}, "not for an issued letter"),
        ({"payload": good | {"editions": {}}}, "does not match the issued file"),
        ({"payload": good | {"reference": "FCA-2026-0002"}}, "does not match the embedded record"),
        ({"payload": good | {"commitment": "sha256:0"}}, "does not match the embedded record"),
        ({"payload": good | {"rehearsal": True}}, "does not match the embedded record"),
        ({"payload": good | {"editions": {"public": one}}}, "does not match the embedded record"),
        (
            {"payload": good | {"editions": {"addressee": one | {"projection": "sha256:0"}}}},
            "does not match the embedded record",
        ),
        (
            {"payload": good | {"editions": {"addressee": one | {"schedule": "sha256:0"}}}},
            "does not match the embedded record",
        ),
        ({"payload": []}, "cannot be read"),
    ]
    for change, message in cases:
        verdict = verify(data, make_log_proof(make_log_entry(data, projection, schedule, **change)))
        assert verdict.failed == (S.log,)
        assert message in str(verdict.step(S.log).sentence)


def test_another_log_is_refused():
    data, projection, schedule, _ = make_sealed_letter()
    other = Signer(LOG.name, b"\x09" * 32)
    proof = make_log_proof(make_log_entry(data, projection, schedule), other)
    assert verify(data, proof).failed == (S.log,)
    verdict = verify(data, proof, vkey=other.verifier.vkey)
    assert "different log" in str(verdict.step(S.log).sentence)


def test_a_proof_without_its_entry_is_refused():
    data, _, _, proof = make_sealed_letter()
    without = "\n".join(line for line in proof.split("\n") if not line.startswith("extra "))
    assert "does not include the log entry" in str(verify(data, without).step(S.log).sentence)


@pytest.mark.parametrize(
    ("given", "missing"),
    [
        ({"proof": ""}, "log"),
        ({"vkey": ""}, "log"),
        ({"certificate": ""}, "signature"),
        ({"certificate": "junk"}, "signature"),
    ],
)
def test_what_was_not_given_is_said_and_the_answer_is_no(given, missing):
    data, _, _, proof = make_sealed_letter()
    verdict = verify(data, **({"proof": proof} | given))
    assert outcomes(verdict)[missing] == "not_possible"
    assert verdict.finding is VerificationStatus.unknown
    assert not verdict.genuine


# --- the real layout ------------------------------------------------------------------------------


def test_the_real_letter(tmp_path, monkeypatch):
    """With the letter's own layout, also where another zlib compressed it, and in the child's limits."""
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
        assert verdict.genuine, [(step.name, str(step.sentence)) for step in verdict.steps]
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


@dataclass(frozen=True)
class Registered:
    reference: str
    edition: str
    state: str
    end_reason: str | None
    projection: dict


def register_of(data, projection, state="published", reason=None):
    found = Registered(projection["reference"], projection["edition"], state, reason, projection)
    return lambda digest: found if digest == digest_bytes(data) else None


@pytest.mark.parametrize(
    ("state", "finding"),
    [
        ("sealed", "genuine"),
        ("published", "genuine"),
        ("superseded", "superseded"),
        ("withdrawn", "withdrawn"),
    ],
)
def test_the_register_answers_alone(state, finding):
    data, projection, _, proof = make_sealed_letter()
    register = register_of(data, projection, state, "Because.")
    for verdict in (check_register(digest_bytes(data), register), verify(data, proof, register=register)):
        assert verdict.finding.value == finding
        assert verdict.steps[0].outcome is StepOutcome.passed
        assert verdict.facts["reason"] == "Because."
        assert verdict.facts["reference"] == projection["reference"]
    assert check_register(digest_bytes(data + b"x"), register) is None


def test_a_letter_with_a_good_seal_that_was_never_registered():
    data, projection, schedule, _ = make_sealed_letter()
    again = seal_pdf(render_stub_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT)
    proof = make_log_proof(make_log_entry(again, projection, schedule))
    verdict = verify(again, proof, register=register_of(data, projection))
    assert verdict.failed == (S.register,)
    assert verdict.finding is VerificationStatus.altered


def test_a_rehearsal_is_called_one():
    projection, schedule = make_example_projection(rehearsal=True)
    verdict = sealed_with(projection, schedule, render_stub_pdf(projection, schedule))
    assert verdict.genuine
    assert "rehearsal" in str(verdict.sentence)


# --- in a process of its own ----------------------------------------------------------------------


def in_child(path, proof, **more):
    return verify_in_subprocess(
        path,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=proof,
        render=STAND_IN,
        **more,
    )


def test_the_child_says_the_same(tmp_path):
    data, projection, _, proof = make_sealed_letter()
    good, bad = tmp_path / "good.pdf", tmp_path / "bad.pdf"
    good.write_bytes(data)
    bad.write_bytes(data + b"\n")
    assert in_child(good, proof) == verify(data, proof)
    assert in_child(bad, proof) == verify(data + b"\n", proof)
    register = register_of(data, projection)
    assert in_child(good, proof, register=register).steps[0].outcome is StepOutcome.passed
    assert in_child(bad, proof, register=register).failed[0] is S.register


def test_the_child_is_not_given_the_portals_secrets(tmp_path, monkeypatch):
    for name in ("RENSHO_SECRET_KEY", "DATABASE_URL"):
        monkeypatch.setenv(name, "hush")
    given, run = [], subprocess.run
    monkeypatch.setattr(subprocess, "run", lambda *words, **kw: given.append(kw["env"]) or run(*words, **kw))
    data, _, _, proof = make_sealed_letter()
    (tmp_path / "letter.pdf").write_bytes(data)
    assert in_child(tmp_path / "letter.pdf", proof).genuine
    assert "hush" not in given[-1].values()


@pytest.mark.asvs("15.2.2", "16.5.3")
def test_a_child_that_runs_out_of_memory_or_time_is_an_answer(tmp_path):
    data, _, _, proof = make_sealed_letter()
    (tmp_path / "letter.pdf").write_bytes(data)
    for limits in ({"megabytes": 40}, {"seconds": 0}):
        verdict = in_child(tmp_path / "letter.pdf", proof, **limits)
        assert verdict.finding is VerificationStatus.not_checked
        assert verdict.step(S.record).outcome is StepOutcome.not_possible


def bomb():
    """A page tree that bites its tail, a stream that unpacks to 300 MB as its embedded record."""
    packed = zlib.compress(zlib.compress(b"\x00" * (300 << 20), 9), 9)
    parts = [
        b"<< /Type /Catalog /Pages 2 0 R /Names << /EmbeddedFiles << /Names [(record.public.json) 3 0 R (schedule.public.csv) 3 0 R] >> >> >>",
        b"<< /Type /Pages /Kids [2 0 R] /Count 1 >>",
        b"<< /Type /Filespec /F (x) /EF << /F 4 0 R >> >>",
        b"<< /Filter [/FlateDecode /FlateDecode] /Length %d >>\nstream\n%s\nendstream"
        % (len(packed), packed),
    ]
    out, places = bytearray(b"%PDF-1.7\n"), []
    for number, part in enumerate(parts, start=1):
        places.append(len(out))
        out += b"%d 0 obj\n%s\nendobj\n" % (number, part)
    start = len(out)
    out += b"xref\n0 5\n0000000000 65535 f \n" + b"".join(b"%010d 00000 n \n" % place for place in places)
    out += b"trailer\n<< /Size 5 /Root 1 0 R >>\nstartxref\n%d\n%%%%EOF\n" % start
    return bytes(out)


@pytest.mark.asvs("5.2.1", "15.2.2")
def test_a_bomb_does_not_go_off(tmp_path):
    (tmp_path / "bomb.pdf").write_bytes(bomb())
    verdict = in_child(tmp_path / "bomb.pdf", make_sealed_letter()[3], seconds=10, megabytes=400)
    assert verdict.finding is not VerificationStatus.genuine
    assert not verdict.genuine


def test_verdicts_survive_json():
    verdict = verify(make_sealed_letter()[0] + b"\n")
    again = deserialize_verdict(json.loads(json.dumps(serialize_verdict(verdict))))
    assert again == verdict
    assert [step.sentence.render("ja") for step in again.steps]


@pytest.mark.parametrize("edition", EditionKind)
def test_a_letter_with_footnotes_and_computed_names_is_checked_like_any_other(edition):
    blocks = [{"id": "p1", "kind": "paragraph", "text": "We *insist*.^[See Annex A.]"}]
    sections = [{"id": "facts", "heading": "Facts", "blocks": blocks}]
    wanted = {"categories": True, "flagships": [{"member": "m2", "works": []}, {"member": "m4", "works": []}]}
    changes = {"sections": {"en": sections, "ja": sections}, "coalition": wanted}
    projection, schedule = make_example_projection(edition, **changes)
    data = seal_pdf(render_letter_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT)
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    assert verify(data, proof, render=render_letter_pdf).genuine
    assert ("Kissho Kobo" in str(projection)) == (edition is EditionKind.addressee)
