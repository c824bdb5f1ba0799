"""A campaign without works lists, from the invitation to the issued letter."""

import email
import email.policy
import io
import re
import zipfile
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.correspondence.escalation import mandates
from portal.correspondence.escalation import service as escalation
from portal.identity.people.service import choose_language
from portal.letters import service as letters
from portal.letters.pdf.labels import label
from portal.letters.verification import service as verification
from portal.rehearsal.scenario import SEALING_DELAY, seal_letter
from portal.signoffs.corrections.service import _collect_protected_names
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import close_round
from portal.worker import make_worker
from tests.campaigns.own_letter import ADDRESSEE, start_own_letter
from tests.support import crawl
from tests.support.app import client_of, create_test_app
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenario import CONSENTS, build_scenario

FORBIDDEN = re.compile(
    r".{0,40}(\bworks\b|\ba work\b|schedule|(?<!対象)著作物|\bAI\b|copyright).{0,40}", re.IGNORECASE
)
"""An exhibit has a "Related work" (対象著作物) in any campaign."""
RANDOM_TOKEN = re.compile(r"[A-Za-z0-9+/]{42,}=*|[A-Za-z0-9_-]{22,}")
"""A hash, signature or link's secret, which can spell a short word by chance."""
CAMPAIGN_PAGES = ("campaigns.", "status.index", "status.export", "reports.index", "status.who_signed", "signoffs.", "letters.", "correspondence.", "evidence.", "works.")  # fmt: skip


def read_text(name: str, data: bytes) -> str:
    if name.endswith("pdf"):
        return extract_pdf_text(data)
    if name.endswith("zip"):
        archive = zipfile.ZipFile(io.BytesIO(data))
        return "\n".join(f"{path} {read_text(path, archive.read(path))}" for path in archive.namelist())
    if name.endswith("html"):
        return text_of(page(data.decode()))
    return data.decode() if name.endswith(("csv", "txt", "plain")) else ""


@pytest.mark.integration
@pytest.mark.usefixtures("verify_in_process")
@pytest.mark.parametrize(("language", "interface"), [("de", "en"), ("ja", "ja")])
def test_campaign_without_works_lists_never_mentions_works_in_pages_files_or_emails(
    tmp_path, sqlite_database, monkeypatch, language, interface
):
    app = create_test_app(tmp_path)
    installation, now = app.extensions["rensho-installation"], datetime.now(UTC)
    scenario, worker = build_scenario(2, officers=1, at=now), make_worker(installation)
    worker.drain(now)
    earlier_mail = set(installation.settings.outbox_dir.glob("*.eml"))
    start_own_letter(scenario, language)
    home, texts = f"/campaigns/{scenario.campaign_id}", {}
    signatory = scenario.signatories[scenario.member_ids[0]]
    for actor in (scenario.staff, signatory):
        db.run(choose_language, actor, language=interface)
    staff, signer = client_of(app, scenario.staff), client_of(app, signatory)
    urls, resolve = app.url_map.bind("localhost"), crawl.resolve_local_url

    def follow(base, href):
        """Follow links within the campaign, except to the form with the setting and the brief's exhibits."""
        path = resolve(base, href).partition("?")[0]
        is_wanted = path and urls.test(path) and urls.match(path)[0].startswith(CAMPAIGN_PAGES)
        return path if is_wanted and path not in {f"{home}/edit", f"{home}/exhibits/several"} else ""

    def read(client, *paths, crawls=False):
        responses = (
            crawl.crawl(client, list(paths), alike_pages=1).answers
            if crawls
            else {path: client.get(path) for path in paths}
        )
        for path, response in responses.items():
            assert response.status_code in {200, 303}, path
            if response.status_code == 200:
                texts[path] = texts.get(path, "") + read_text(response.mimetype, response.data)

    monkeypatch.setattr(crawl, "resolve_local_url", follow)
    review = f"/drafts/{scenario.letter_id}/review"
    read(staff, review)
    vote = f"/rounds/{scenario.open(deadline=now + timedelta(days=7)).id}"
    read(signer, f"{vote}/sign")
    read(staff, vote, crawls=True)
    assert "Dr. Erika Muster" in db.read(
        lambda session, _actor: _collect_protected_names(session, scenario.round), scenario.staff
    )
    receipt = scenario.sign(0, consents={key: value for key, value in CONSENTS.items() if key != "listing"})
    assert verify_receipt(receipt.document)
    assert "listing" not in scenario.sign(1).signoff.act["consents"], "a consent that nobody asked for"
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    read(staff, vote, f"{vote}/draft/public")
    scenario.countersign()
    issue = seal_letter(scenario.staff, scenario.letter_id, installation)
    worker.drain(scenario.staff.at + SEALING_DELAY)
    db.run(letters.publish_issue, scenario.staff, issue_id=issue.id)
    read(staff, f"/issues/{issue.id}", f"{home}/next", crawls=True)
    read(signer, f"/issues/{issue.id}", f"{vote}/sign", crawls=True)
    assert f"/issues/{issue.id}/prepared/statement" in texts
    for client, path, form_url in (
        (staff, f"/issues/{issue.id}/bundle", f"/issues/{issue.id}"),
        (staff, f"{home}/tables", vote),
    ):
        task = submit(client, path, on=form_url).location
        worker.drain(datetime.now(UTC))
        read(client, f"{task}/file")
    read(staff, f"{vote}?details=1")
    for path in set(installation.settings.outbox_dir.glob("*.eml")) - earlier_mail:
        texts[path.name] = (
            email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
            .get_body(("plain",))
            .get_content()
        )

    prose = {name: RANDOM_TOKEN.sub("", text) for name, text in texts.items()}
    assert {name: match[0] for name, text in prose.items() if (match := FORBIDDEN.search(text))} == {}
    for path in (review, f"{vote}/sign", f"{vote}?details=1", f"/issues/{issue.id}"):
        assert all(line in texts[path] for line in ADDRESSEE["recipients"] + ADDRESSEE["cc"]), path
    certificate = texts[f"/issues/{issue.id}/certificate.pdf"].partition("\f")[0]
    assert label("internal", language) in certificate, "the first page is marked as internal too"
    pdf = tmp_path / "letter.pdf"
    pdf.write_bytes(installation.files.get(issue.editions[0].file_digest))
    proof = db.read(lambda session, _actor: verification.get_log_proof(session, issue.id), scenario.staff)
    assert verification.check_file(pdf, installation=installation).genuine
    assert verification.check_file_offline(
        pdf, certificate=installation.sealer.pem(), vkey=installation.log_key.vkey, proof=proof
    ).genuine
    assert staff.get(f"/issues/{issue.id}/public/schedule.csv").status_code == 404
    assert signer.get(f"{home}/works").status_code == staff.get(f"{home}/works/claims").status_code == 409
    arguments = {"issue_id": issue.id, "today": now.date()}
    due = now.date() + timedelta(days=9)
    follow_up = db.run(escalation.start_follow_up_letter, scenario.staff, deadline=due, **arguments)
    assert issue.reference in staff.get(f"/drafts/{follow_up.id}/edit").text
    with pytest.raises(Conflict, match="are not collected"):
        db.read(escalation.build_escalation_draft, scenario.staff, purpose="terms", **arguments)
    with pytest.raises(Conflict, match="are not collected"):
        db.run(mandates.set_mandate, signatory, campaign_id=scenario.campaign_id, given=True)
