"""A sample letter that shows how the current letterhead prints."""

from sqlalchemy.orm import Session

from portal.core.i18n.messages import msg
from portal.core.letter.frame import Frame
from portal.document.document import Block, BlockKind, Document, Section
from portal.letters.issuance.approval import DraftTerms
from portal.members.registry.paper import get_paper
from portal.members.registry.service import get_association
from portal.signoffs.rounds.frame import FORMAT, build_consent_texts, describe_association


def build_sample_letter(session: Session) -> tuple[DraftTerms, Document]:
    """Return the terms and text of a sample in the association's language. No access check."""
    association = get_association(session)
    language = association.language
    block = Block("text", BlockKind.paragraph, msg("The text of your letter goes here.").render(language))
    document = Document(
        languages=(language,),
        prevails=language,
        subject={language: msg("Sample letter").render(language)},
        sections={language: (Section("body", "", (block,)),)},
    )
    frame: Frame = {
        "format": FORMAT,
        "association": describe_association(session, document.languages),
        "addressee": {
            "names": {language: msg("Recipient").render(language)},
            "office": None,
            "person": None,
            "address": {},
        },
        "delivery": {},
        "order": str(association.order_rule),
        "paper": get_paper(session),
        "exhibits": [],
    }
    terms = DraftTerms(
        campaign_id="",
        revision_id="",
        revision_number=1,
        revision_digest=document.digest,
        subject=document.subject,
        frame=frame,
        consent_texts=build_consent_texts(frame),
        deadline=None,
    )
    return terms, document
