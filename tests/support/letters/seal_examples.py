"""A small sealed letter with its two embedded files and a log proof, for seal and verification tests."""

import io
from datetime import UTC, datetime
from functools import lru_cache
from pathlib import Path
from tempfile import mkdtemp

from reportlab import rl_config
from reportlab.pdfbase import pdfdoc
from reportlab.pdfgen.canvas import Canvas

from portal.audit import merkle
from portal.audit.signed_note import Signer, TlogProof, sign_checkpoint
from portal.core.digest import canonical_json, digest_bytes
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind, build_full_record
from portal.letters.seal.signer import load_sealer, make_self_made_ca, seal_pdf
from tests.support.letters.record_examples import SALT, SIGNATORIES, WORKS, make_letter_content

AT = datetime(2026, 11, 21, 3, 4, 5, tzinfo=UTC)


class _Stream(pdfdoc.PDFStream):
    def __init__(self, data):
        dictionary = pdfdoc.PDFDictionary({"Type": pdfdoc.PDFName("EmbeddedFile")})
        super().__init__(dictionary, data, [pdfdoc.PDFZCompress])


def render_stub_pdf(projection, schedule, _pictures=(), _get_file=None, *, embed=None):
    """Render a deterministic stub of the letter, with one page per section.

    The projection and schedule are embedded, or the pair *embed* if it is given.
    """
    record, rows = embed or (projection, schedule)
    before, rl_config.useA85 = rl_config.useA85, 0
    try:
        output = io.BytesIO()
        canvas = Canvas(output, invariant=1, pageCompression=1, lang="en")
        canvas.setTitle(projection["reference"])
        for section in projection["sections"]["en"]:
            canvas.drawString(72, 720, section["heading"])
            for line, signatory in enumerate(projection["signatories"]["named"]):
                canvas.drawString(72, 690 - 14 * line, signatory["names"]["en"])
            canvas.showPage()
        names = []
        for name, data in (
            (f"record.{record['edition']}.json", canonical_json(record)),
            (f"schedule.{record['edition']}.csv", rows),
        ):
            stream = canvas._doc.Reference(_Stream(data))
            spec = pdfdoc.PDFDictionary(
                {
                    "Type": pdfdoc.PDFName("Filespec"),
                    "F": pdfdoc.PDFString(name),
                    "UF": pdfdoc.PDFString(name),
                    "EF": pdfdoc.PDFDictionary({"F": stream}),
                }
            )
            names += [pdfdoc.PDFString(name), canvas._doc.Reference(spec)]
        tree = pdfdoc.PDFDictionary({"Names": pdfdoc.PDFArray(names)})
        canvas._doc.Catalog.Names = pdfdoc.PDFDictionary({"EmbeddedFiles": tree})
        canvas._doc.Catalog.__NoDefault__ = [*canvas._doc.Catalog.__NoDefault__, "Names"]
        canvas.save()
        return output.getvalue()
    finally:
        rl_config.useA85 = before


@lru_cache
def get_test_sealer(which="association"):
    folder = Path(mkdtemp(prefix=f"seal-{which}-"))
    return load_sealer(
        make_self_made_ca(folder, "Fictional Creators Association", passphrase="open", at=AT), "open"
    )


LOG = Signer("log.association.example", b"\x07" * 32)


def make_example_projection(edition=EditionKind.addressee, **changes):
    """Return a projection and its schedule that name the example seal and log."""
    defaults = {
        "log": {"origin": LOG.name, "vkey": LOG.verifier.vkey},
        "seal": make_seal_facts(timestamped=False),
    }
    full = build_full_record(make_letter_content(4, **(defaults | changes)), SIGNATORIES, WORKS, salt=SALT)
    return project_record(full, edition, WORKS)


def make_log_entry(data, projection, schedule, *others, **changes):
    """Return the log entry for a sealed edition, and for any *others* as (PDF, projection, schedule)."""
    payload = {
        "reference": projection["reference"],
        "rehearsal": projection["rehearsal"],
        "revision": projection["revision"]["digest"],
        "commitment": projection["commitment"],
        "editions": {
            record["edition"]: {
                "file": digest_bytes(pdf),
                "projection": digest_bytes(canonical_json(record)),
                "schedule": digest_bytes(rows),
            }
            for pdf, record, rows in ((data, projection, schedule), *others)
        },
    }
    return canonical_json(
        {"v": 1, "kind": "letters:letter:issued", "subject": "i", "payload": payload} | changes
    )


def make_log_proof(entry, signer=LOG):
    """Return a proof of *entry* in a log with three entries."""
    return make_log_proofs([b"before", entry, b"after"], signer)[1]


@lru_cache
def make_sealed_letter(edition=EditionKind.addressee):
    """Return (sealed PDF, projection, schedule, proof)."""
    projection, schedule = make_example_projection(edition)
    data = seal_pdf(render_stub_pdf(projection, schedule), get_test_sealer(), reason="Issued", at=AT)
    return data, projection, schedule, make_log_proof(make_log_entry(data, projection, schedule))


def make_seal_facts(*, timestamped: bool) -> dict[str, object]:
    """Return the record's ``seal`` section."""
    test_sealer = get_test_sealer()
    return {
        "subject": test_sealer.subject,
        "fingerprint": test_sealer.fingerprint,
        "self_made": True,
        "timestamped": timestamped,
    }


def make_log_proofs(entries: list[bytes], signer: Signer = LOG) -> list[str]:
    """Return a proof for each entry, from one log that holds them in this order."""
    nodes: dict[tuple[int, int], bytes] = {}

    def read(level: int, index: int) -> bytes:
        return nodes[level, index]

    for size, entry in enumerate(entries):
        for level, index, value in merkle.append_leaf(size, merkle.leaf_hash(entry), read):
            nodes[level, index] = value
    size = len(entries)
    note = sign_checkpoint(signer, size, merkle.compute_root(size, read))
    return [
        TlogProof(index, tuple(merkle.prove_inclusion(index, size, read)), note, entry).text()
        for index, entry in enumerate(entries)
    ]
