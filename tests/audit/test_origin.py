"""The log's origin is fixed once, even if the portal's URL changes."""

from pathlib import Path

import pytest

from portal.audit.keys import load_or_make_signer, resolve_log_origin
from portal.audit.signed_note import NoteError, sign_checkpoint


def load_key(folder: Path, wanted: str, *, insisted: bool = False):
    seed = folder / "log.seed"
    return load_or_make_signer(seed, resolve_log_origin(seed, wanted, insisted=insisted))


def sign(key) -> None:
    key.save_checkpoint(sign_checkpoint(key.signer, 0, b"\0" * 32))


def test_log_origin_is_unchanged_when_the_portal_url_changes(tmp_path):
    sign(load_key(tmp_path, "localhost:8000/log"))
    moved = load_key(tmp_path, "localhost:8001/log")
    assert moved.origin == "localhost:8000/log"
    assert moved.read_last_checkpoint() is not None


def test_installation_without_an_origin_file_keeps_its_log_origin(tmp_path):
    sign(load_or_make_signer(tmp_path / "log.seed", "old.example/log"))
    assert load_key(tmp_path, "new.example/log").origin == "old.example/log"
    assert (tmp_path / "log.origin").read_text() == "old.example/log\n"


def test_log_origin_can_be_overridden_before_the_first_checkpoint(tmp_path):
    load_key(tmp_path, "localhost:8000/log")
    overridden = load_key(tmp_path, "log.association.example", insisted=True)
    assert overridden.origin == "log.association.example"
    sign(overridden)
    assert load_key(tmp_path, "localhost:8000/log").origin == "log.association.example"
    assert load_key(tmp_path, "log.association.example", insisted=True).origin == "log.association.example"


@pytest.mark.parametrize(
    ("wanted", "insisted"), [("other.example", True), ("localhost:8000/log/rehearsal", False)]
)
def test_origin_that_conflicts_with_a_signed_checkpoint_is_rejected(tmp_path, wanted, insisted):
    sign(load_key(tmp_path, "localhost:8000/log"))
    with pytest.raises(NoteError, match="localhost:8000/log"):
        load_key(tmp_path, wanted, insisted=insisted)
    assert load_key(tmp_path, "localhost:8001/log").read_last_checkpoint() is not None


def test_rehearsal_origin_is_adopted_before_the_first_checkpoint(tmp_path):
    load_key(tmp_path, "localhost:8000/log")
    assert load_key(tmp_path, "localhost:8000/log/rehearsal").origin == "localhost:8000/log/rehearsal"
