"""``rensho verify`` and ``rensho verify-receipt``. Offline checks neither need nor create an installation."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import click

from portal.cli.base import (
    get_terminal_language,
    group,
    load_installation,
    require_database,
    require_readable,
)


@group.command("verify", with_appcontext=False)
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--offline", is_flag=True, help="do not use this installation's register")
@click.option("--key", type=click.Path(path_type=Path), help="the log's verifier key (log.vkey)")
@click.option("--cert", type=click.Path(path_type=Path), help="the seal's certificate (seal.pem)")
@click.option("--proof", type=click.Path(path_type=Path), help="the letter's log proof (….tlog-proof)")
@click.option("--json", "as_json", is_flag=True, help="print the verdict as JSON")
def verify(
    file: Path, offline: bool, key: Path | None, cert: Path | None, proof: Path | None, as_json: bool
) -> None:
    """Check that a letter is genuine.

    The exit status is 0 only if it is.
    """
    from portal.letters.verification import service as verification

    require_readable(file, key, cert, proof)
    evidence = {"vkey": _read_text(key), "certificate": _read_text(cert), "proof": _read_text(proof)}
    if offline:
        result = verification.check_file_offline(file, **evidence)
    else:
        installation = load_installation()
        require_database()
        result = verification.check_file(file, house=installation, offline=False, **evidence)
    language = get_terminal_language()
    if as_json:
        click.echo(json.dumps(result.as_json(language), ensure_ascii=False, indent=1))
    else:
        for line in result.lines(language):
            click.echo(line)
    sys.exit(0 if result.genuine else 1)


@group.command("verify-receipt", with_appcontext=False)
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--key", type=click.Path(path_type=Path), help="the log's verifier key (log.vkey)")
def verify_receipt(file: Path, key: Path | None) -> None:
    """Check that a receipt is in the log.

    FILE is the receipt's PDF, or its JSON with proof. The exit status is 0 only if the log holds this answer.

    Needs no database. Without --key, this installation's current log key is used. A retired key may be
    compromised, so a receipt signed with one needs --key.
    """
    from portal.signoffs.receipts import pdf_verification, verification

    require_readable(file, key)
    data = file.read_bytes()
    is_pdf = data.startswith(b"%PDF-")
    document = _parse_json_object(_extract_receipt(data) if is_pdf else data)
    vkey = (_read_text(key) or "") if key else load_installation().log_key.vkey
    result = (
        pdf_verification.verify_receipt_pdf(data, document, vkey)
        if is_pdf
        else verification.verify_proof_document(document, vkey)
    )
    for line in result.lines(get_terminal_language()):
        click.echo(line)
    sys.exit(0 if result.holds else 1)


def _extract_receipt(pdf: bytes) -> bytes:
    """Return the JSON file embedded in a receipt's PDF, or empty bytes if there is none."""
    from portal.letters.verification.pdf_reader import SealedPdf, UnreadablePdfError
    from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME

    try:
        return SealedPdf(pdf).embedded_files().get(PROOF_ATTACHMENT_NAME, b"")
    except UnreadablePdfError:
        return b""


def _parse_json_object(data: bytes) -> dict[str, Any]:
    """Parse a JSON object. Anything else gives an empty one, which the verification steps then report."""
    try:
        value = json.loads(data)
    except (ValueError, RecursionError):
        return {}
    return value if isinstance(value, dict) else {}


def _read_text(path: Path | None) -> str | None:
    """Read a key, certificate or proof. Invalid bytes are replaced, so the verification steps report them."""
    return None if path is None else path.read_bytes().decode("utf-8", "replace").strip("\ufeff")
