"""Write the baseline of release 0.3, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import io

import sqlalchemy as sa
from client import CODE_PATTERN, LINK_PATTERN, ApiClient, Browser
from link_scenario import SIGNERS, LinkScenario, draw_image
from recording import sign_in_as_staff

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.drafting import service as drafting
from portal.drafting.images import prepare_image, store_images
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.sending import service as sending
from portal.sending.sign_on import review
from portal.signoffs import service as signoffs
from portal.signoffs.models import Signoff
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import SignOnRequest

SIGNERS["elm"] = sending.Signer("Elm Readers Trust", "Nora Quill", "nora@elm.example")
SIGNERS["fen"] = sending.Signer("Fen Libraries Network", "Tom Sedge", "tom@fen.example")
WORKS = "title,author,kind,year\n青葉の灯台,青葉 楓,book,2019\nSalt Meadow Almanac,Ann Reedling,book,2021\n"
PUBLISHED_LIST = b"Title,Author\nSalt Meadow Almanac,Ann Reedling\nWinter Locks,Bo Lindwall\n"
RICH_TEXT = """# Use of our members' works

Dear Commissioner,

## Facts

The Members **object** to *this* use (無断利用).^[See Exhibit 1.] See [our notice](https://association.example/n).

1. Stop the use.
2. Publish a report.

![A chart]({image})

Yours sincerely,"""


class Scenario(LinkScenario):
    """Fill an installation at Standard assurance, in which no signer has an account."""

    def check_works(self, letter: drafting.LetterView) -> None:
        """Circulate the draft, collect a works list by link and check it against a published list."""
        db.run(sending.save_signers, self.act_as_staff(), letter_id=letter.id, signers=[SIGNERS["aoba"]])
        staff = sign_in_as_staff(self.app, self.manifest)
        staff.open(f"/drafts/{letter.id}/review").submit(circulate="1")
        signer = self.sign_in_by_link("aoba", "works")
        signer.submit(file=(io.BytesIO(WORKS.encode()), "works.csv")).press("Submit this list")
        staff.open(f"/campaigns/{letter.campaign_id}/works/published-list").submit(
            file=(io.BytesIO(PUBLISHED_LIST), "shelf.csv"),
            name="Open Shelf",
            source="shelf.example",
            published_on="2025-03-04",
        )
        self.run_worker()

    def ask_to_sign(self, key: str, **fields: str) -> str:
        """Confirm a request through the sign-on link and return its ID."""
        signer = SIGNERS[key]
        visitor = Browser(self.app, "en").open(self.manifest["sign_on_link"])
        visitor.submit(
            organisation=signer.company,
            location="Wales",
            name=signer.name,
            title="Chair",
            email=signer.email,
            logo=(io.BytesIO(draw_image("green" if key == "elm" else "maroon")), "logo.png"),
            **fields,
        )
        visitor.submit(email_code=self.read_email(key, CODE_PATTERN))
        query = sa.select(SignOnRequest.id).where(SignOnRequest.email == signer.email)
        return db.fetch(lambda session: session.scalars(query).one())

    def add_supporter(self, letter_id: str, **fields: str) -> str:
        """Open the sign-on link, accept a request and return the sign-off's ID."""
        link = db.run(
            links.open_link, self.act_as_staff(), letter_id=letter_id, eligibility="Open to readers."
        )
        self.manifest["sign_on_link"] = link.path
        request_id = self.ask_to_sign("elm", **fields)
        db.run(review.accept_requests, self.act_as_staff(), letter_id=letter_id, request_ids=[request_id])
        return db.fetch(lambda session: session.scalar(sa.select(Signoff.id).order_by(Signoff.at.desc())))

    def seal(self, vote: signoffs.RoundView) -> letters.IssueView:
        digests = {"revision_digest": vote.revision_digest, "frame_digest": vote.frame_digest}
        issue = db.run(
            issuance.countersign_and_issue,
            self.act_as_staff(),
            round_id=vote.id,
            house=self.installation,
            **digests,
        )
        self.run_worker()
        return issue

    def issue_letter(self) -> None:
        """Publish a letter with an image, an exhibit, a cited list and a supporter."""
        image, png = prepare_image(draw_image("orange"))
        db.run(store_images, self.act_as_staff(), images=[png], files=self.installation.files)
        letter = self.create_letter(
            RICH_TEXT.format(image=f"image:{image.file.removeprefix('sha256:')}:{image.drawn}:240x120")
        )
        still = draw_image("teal")
        self.add_exhibit(letter, "Generated lighthouse", "lighthouse.png", still, still=still)
        self.check_works(letter)
        options = LetterOptions(signatories=SignatoryStyle.logos, cites_list=True)
        vote = self.send(letter.id, ["aoba", "brume"], letter_options=options)
        self.manifest["signoffs"] = {
            "supporter": self.add_supporter(letter.id),
            "abstain": self.answer("brume", decision="abstain"),
            "approve": self.answer("aoba", naming="public"),
        }
        db.run(signoffs.close_round, self.act_as_staff(), round_id=vote.id)
        issue = self.seal(vote)
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest |= {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "issue": issue.id,
            "reference": issue.reference,
        }

    def ask_late_signer(self, signer: str) -> signoffs.RoundView:
        round_id = db.run(
            supplements.get_or_open_round, self.act_as_staff(), letter_id=self.manifest["letter"]
        )
        vote = db.read(signoffs.get_round, self.act_as_staff(), round_id=round_id)
        return self.send(vote.letter_id, [signer])

    def add_supplements(self) -> None:
        """Seal one supplement, and leave another open with an unused link and a pending sign-on request."""
        vote = self.ask_late_signer("chidori")
        link = self.read_email("chidori", LINK_PATTERN)
        self.answer("chidori", naming="public")
        self.manifest["sealed_supplement"] = {"issue": self.seal(vote).id, "link": link}
        self.manifest["open_supplement"] = {
            "round": self.ask_late_signer("dune").id,
            "unused_link": self.read_email("dune", LINK_PATTERN),
            "request": self.ask_to_sign("fen"),
        }

    def deliver(self) -> None:
        email = {"to": ["clerk@harbour.example"], "subject": "Our letter", "note": "The letter is attached."}
        ApiClient(self.app, self.manifest["token"]).send_request(
            "POST", f"/issues/{self.manifest['issue']}/send", json=email
        )

    def fill(self) -> None:
        self.issue_letter()
        self.add_supplements()
        self.create_token()
        self.deliver()
        self.run_worker()
        self.extra_downloads = {
            f"/issues/{self.manifest['sealed_supplement']['issue']}/public/letter.pdf": "supplement.pdf"
        }


if __name__ == "__main__":
    Scenario.main(backup_status=1)  # This release wrongly reports the cited list as a missing file.
