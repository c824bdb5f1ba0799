"""Write the baseline of release 0.2, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import io

from client import LINK_PATTERN
from link_scenario import SIGNERS, LinkScenario, draw_image

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.drafting import service as drafting
from portal.letters import service as letters
from portal.members.registry import logos
from portal.ops.settings import changes, seals
from portal.rehearsal import scenario as steps
from portal.sending import service as sending
from portal.signoffs import service as signoffs
from portal.signoffs import signatures
from tests.ops.settings import fakes  # That release's module.

SIGNERS["elm"] = sending.Signer("Elm Street Comics LLC", "Nora Quill", "nora@elm.example")
RICH_TEXT = """# Use of our members' works

Dear Commissioner,

## Facts

The Members **object** to *this* use (無断利用).^[See Exhibit 1.] See [our notice](https://association.example/n).

1. Stop the use.
2. Publish a report.

- Films
- Books

| Year | Works |
|---|---|
| 2025 | 12 |

Yours sincerely,"""
DRAFT_SUBJECT = "Archive opening hours"
REVISED_TEXT = "Please lower the fees."


class Scenario(LinkScenario):
    """Fill an installation at Standard assurance, in which no signer has an account."""

    approvals_needed = 2

    def approve_with_works(self, signer: str, round_id: str) -> str:
        """Open a code session, submit a works list, approve and return the sign-off's ID."""
        browser = self.sign_in_by_link(signer, "works")
        table = "title,kind,year\n青葉の灯台,film,2019\nPaper Moon,film,2021\n".encode()
        browser.submit(file=(io.BytesIO(table), "works.csv"))
        form = browser.page.find_form(action="/confirm$")
        # The "Submit this list" button overrides the form's action.
        browser.open(f"/rounds/{round_id}/works/confirm", method="POST", data=form.values)
        browser.submit(decision="approve", title="Director", naming="public")
        return browser.response.request.path.split("/")[2]

    def issue_letter(self) -> None:
        """Issue a letter with rich text, a logo, a signature image, an exhibit, works and an unnamed signer."""
        files, letter = self.installation.files, self.create_letter(RICH_TEXT)
        signature = signatures.prepare_signature_image(draw_image("navy"))
        db.run(signatures.set_signature_image, self.act_as_staff(), image=signature, files=files)
        still = draw_image("teal")
        self.add_exhibit(letter, "Generated lighthouse", "lighthouse.png", still, still=still)
        options = LetterOptions(
            numbered=True, signatories=SignatoryStyle.logos, contact={"name": "Aoi Kumono"}
        )
        vote = self.send(letter.id, ["aoba", "brume", "chidori", "dune"], letter_options=options)
        logo, member_id = logos.prepare_logo(draw_image("green")), self.find_member("aoba").id
        db.run(logos.set_member_logo, self.act_as_staff(), member_id=member_id, png=logo, files=files)
        self.manifest["signoffs"] = {
            "abstain": self.answer("dune", decision="abstain"),
            "approve": self.approve_with_works("aoba", vote.id),
            "unnamed": self.answer("brume", naming="unnamed"),
        }
        link = self.read_email("aoba", LINK_PATTERN)
        db.run(signoffs.close_round, self.act_as_staff(), round_id=vote.id)
        digests = {"revision_digest": vote.revision_digest, "frame_digest": vote.frame_digest}
        db.run(signoffs.countersign_letter, self.act_as_staff(), round_id=vote.id, **digests)
        issue = steps.issue_letter(self.act_as_staff(), letter.id, self.installation, self.worker)
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest |= {
            "issue": issue.id,
            "reference": issue.reference,
            "issued_link": link,
            "logo_member": member_id,
        }

    def upload_seal(self) -> None:
        """Replace the self-made seal with one that is stored encrypted in the settings."""
        staff, settings = self.act_as_staff(), self.installation.settings
        self.manifest["first_seal"] = self.installation.current().sealer.fingerprint
        seal = seals.check_upload(fakes.make_certificate_file(), fakes.PASSPHRASE, settings, staff.at)
        db.run(changes.save_seal, staff, settings=settings, seal=seal)

    def leave_vote_open(self) -> None:
        """Leave a vote with one approval and one unused link."""
        letter = self.create_letter("# Ferry timetable\n\nDear Commissioner,\n\nPlease keep the night ferry.")
        vote = self.send(letter.id, ["aoba", "brume"])
        self.answer("aoba", naming="public")
        self.manifest["open_vote"] = {
            "campaign": vote.campaign_id,
            "round": vote.id,
            "unused_link": self.read_email("brume", LINK_PATTERN),
        }

    def send_twice(self) -> None:
        """Revise a letter during its vote, which leaves each signer with one request per round."""
        letter = self.create_letter("# Harbour fees\n\nDear Commissioner,\n\nPlease keep the fees.")
        self.send(letter.id, ["chidori", "dune"])
        first_link = self.read_email("chidori", LINK_PATTERN)
        copy = db.read(drafting.get_working_copy, self.act_as_staff(), letter_id=letter.id)["en"]
        db.run(
            drafting.save_texts,
            self.act_as_staff(),
            letter_id=letter.id,
            texts={"en": copy.text.replace("Please keep the fees.", REVISED_TEXT)},
            versions={"en": copy.version},
        )
        vote = self.send(letter.id, ["chidori", "dune"], note="We now ask for lower fees.")
        self.manifest["revised_vote"] = {
            "round": vote.id,
            "member": self.find_member("chidori").id,
            "text": REVISED_TEXT,
            "links": [first_link, self.read_email("chidori", LINK_PATTERN)],
        }

    def leave_draft(self) -> None:
        """Leave an unsent letter whose saved signers are a member and a new company."""
        letter = self.create_letter(f"# {DRAFT_SUBJECT}\n\nDear Commissioner,\n\nPlease open on Sundays.")
        signers = ["dune", "elm"]
        db.run(
            sending.save_signers,
            self.act_as_staff(),
            letter_id=letter.id,
            signers=[SIGNERS[key] for key in signers],
        )
        self.manifest["draft"] = {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "subject": DRAFT_SUBJECT,
            "signers": signers,
        }

    def fill(self) -> None:
        self.issue_letter()
        self.upload_seal()
        self.leave_vote_open()
        self.send_twice()
        self.leave_draft()
        self.create_token()
        self.run_worker()
        self.extra_downloads = {
            "/verify/seal.pem": "uploaded-seal.pem",
            f"/verify/seal.pem?fingerprint={self.manifest['first_seal']}": "seal.pem",
            "/account/signature.png": "signature.png",
            f"/members/{self.manifest['logo_member']}/logo.png": "logo.png",
        }


if __name__ == "__main__":
    Scenario.main()
