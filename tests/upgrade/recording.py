"""Record an installation as a baseline. This imports nothing from the project."""

import argparse
import json
import shutil
import sys
import tarfile
from abc import ABC, abstractmethod
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pyotp
import time_machine
from client import ApiClient, Browser
from flask import Flask

PASSWORD = "paper kites above the old canal"
BACKUP_PASSPHRASE = "seven herons wait for the morning ferry"


def sign_in_as_staff(app: Flask, manifest: dict[str, Any]) -> Browser:
    staff, browser = manifest["people"]["staff"], Browser(app, "en").open("/sign-in")
    browser.submit(email=staff["email"], password=manifest["password"])
    return browser.submit(code=pyotp.TOTP(staff["totp"]).now())


def download_files(app: Flask, manifest: dict[str, Any], folder: Path, extra: dict[str, str]) -> None:
    """Save what staff can download, and list each file under its URL in the manifest.

    *extra* maps further URLs to file names.
    """
    browser, issue = sign_in_as_staff(app, manifest), f"/issues/{manifest['issue']}"
    names = {
        "/verify/log.vkey": "log.vkey",
        "/verify/seal.pem": "seal.pem",
        f"{issue}/certificate.pdf": "certificate.pdf",
        **extra,
    }
    names[f"/letters/{manifest['reference']}/letter.public.pdf"] = "letter.public.pdf"
    for edition in ("public", "addressee"):
        for name in ("letter.pdf", "record.json", "schedule.csv"):
            names[f"{issue}/{edition}/{name}"] = name.replace(".", f".{edition}.")
    for kind, signoff_id in manifest["signoffs"].items():
        names[f"/signoffs/{signoff_id}/receipt.json"] = f"receipt.{kind}.json"
    folder.mkdir()
    for url, name in names.items():
        (folder / name).write_bytes(browser.download(url))
    # Not listed: the proof is made against the latest checkpoint, so later downloads differ.
    (folder / "letter.tlog-proof").write_bytes(browser.download(f"{issue}/public/proof"))
    manifest["downloads"] = names


API_TREE: dict[str, Any] = {
    "/members": {"/members/{}/seats": {}, "/members/{}/invitations": {}},
    "/campaigns": {
        **{
            f"/campaigns/{{}}{part}": {}
            for part in ("", "/participants", "/claims", "/demands", "/inquiries")
        },
        "/campaigns/{}/exhibits": {"/exhibits/{}/file": {}},
        "/campaigns/{}/submissions": {"/submissions/{}/works": {}},
        "/campaigns/{}/drafts": {
            **{f"/drafts/{{}}{part}": {} for part in ("", "/text", "/comments", "/proposals")},
            "/drafts/{}/revisions": {"/revisions/{}": {}},
        },
        "/campaigns/{}/rounds": {"/rounds/{}/quorum": {}, "/rounds/{}/signoffs": {}},
        "/campaigns/{}/issues": {"/issues/{}/editions/public": {}, "/issues/{}/editions/addressee": {}},
        "/campaigns/{}/deliveries": {"/deliveries/{}": {}},
        "/campaigns/{}/responses": {"/responses/{}": {}},
    },
    **{path: {} for path in ("/association/seats", "/authorities", "/letters", "/log/entries", "/messages")},
}
"""API paths to record; nested paths are read once for the ID of each item of their parent."""
WORKS_PATHS = ("/campaigns/{}/claims", "/campaigns/{}/submissions")


def record_api(api: ApiClient, tree: dict[str, Any], parent_id: str = "") -> dict[str, Any]:
    responses = {}
    for template, children in tree.items():
        path = template.format(parent_id)
        responses[path] = api.read_resource(path)
        for item in responses[path] if children else ():
            absent = () if item.get("collects_works", True) else WORKS_PATHS
            present = {child: nested for child, nested in children.items() if child not in absent}
            responses |= record_api(api, present, item["id"])
    return responses


def run_command(app: Flask, *arguments: str, status: int = 0) -> None:
    result = app.test_cli_runner().invoke(args=["portal", *arguments], catch_exceptions=False)
    assert result.exit_code == status, result.output


def strip_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


class Recorder(ABC):
    """A new installation in *scratch*, with extra settings. Each release's subclass fills it."""

    def __init__(self, scratch: Path, clock: time_machine.Traveller, **environment: str) -> None:
        self.clock, self.snapshot = clock, scratch / "snapshot"
        self.outbox = self.snapshot / "data" / "outbox"
        self.app = self.create_app({"RENSHO_DATA": str(self.snapshot / "data"), **environment})
        run_command(self.app, "init")
        self.installation = self.app.extensions["rensho-installation"]
        self.worker = self.app.extensions["rensho-worker"]()
        self.manifest: dict[str, Any] = {"password": PASSWORD, "people": {}}
        self.extra_downloads: dict[str, str] = {}
        """The file names of further URLs to save."""

    @abstractmethod
    def create_app(self, environment: dict[str, str]) -> Flask: ...

    @abstractmethod
    def fill(self) -> None:
        """Take the scenario's steps, and describe the results in the manifest."""

    @abstractmethod
    def write_receipts(self, folder: Path) -> None: ...

    @abstractmethod
    def close_database(self) -> None: ...

    @classmethod
    def main(cls, *, duration: timedelta = timedelta(hours=6), backup_status: int = 0) -> None:
        """Write the baseline. The clock starts *duration* ago, as each step takes a simulated minute."""
        parser = argparse.ArgumentParser(description=sys.modules[cls.__module__].__doc__)
        parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
        target = parser.parse_args().target.resolve()
        with TemporaryDirectory() as scratch, time_machine.travel(datetime.now(UTC) - duration) as clock:
            recorder = cls(Path(scratch), clock)
            recorder.fill()
            recorder.save(target, backup_status)

    def save(self, target: Path, backup_status: int) -> None:
        """Add receipts, downloads and API responses to the snapshot. Write it, a backup and the manifest."""
        app, manifest, snapshot = self.app, self.manifest, self.snapshot
        self.write_receipts(snapshot / "receipts")
        download_files(app, manifest, snapshot / "downloads", self.extra_downloads)
        responses = record_api(
            ApiClient(app, manifest["token"]), API_TREE | {f"/letters/{manifest['reference']}": {}}
        )
        (snapshot / "api.json").write_text(json.dumps(responses, ensure_ascii=False), "utf-8")

        target.mkdir(parents=True)
        backup, passphrase = target / "backup.rensho", target / "passphrase.txt"
        passphrase.write_text(f"{BACKUP_PASSPHRASE}\n", "utf-8")
        self.close_database()
        for delivered in (snapshot / "data" / "outbox").glob("*.eml"):
            delivered.unlink()
        shutil.rmtree(snapshot / "data" / "template-cache", ignore_errors=True)  # It contains local paths.
        with tarfile.open(target / "snapshot.tar.xz", "w:xz") as archive:
            archive.add(snapshot, arcname=".", filter=strip_owner)
        # After the snapshot, because the database records the backup's absolute path.
        run_command(app, "backup", str(backup), "--keys", str(passphrase), status=backup_status)
        self.close_database()
        manifest["created_at"] = datetime.now(UTC).isoformat()
        (target / "manifest.json").write_text(
            json.dumps(manifest, ensure_ascii=False, indent=1) + "\n", "utf-8"
        )
