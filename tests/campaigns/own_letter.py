"""A campaign without works lists, whose letter has one language, no demands and no template."""

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.document.document import Block, BlockKind, Document, Section
from portal.drafting import service as drafting
from portal.rehearsal.scenario import start_campaign

ADDRESSEE = {
    "names": {"ja": "経済産業省"},
    "recipients": ["Bundesministerium der Finanzen", "Dr. Erika Muster"],
    "cc": ["Ausschuss für Kultur", "文化庁"],
}
TEXTS = {
    "de": ("Einfuhrzoll auf Druckpapier", "Anliegen", "Wir bitten Sie, den Zoll zu verschieben."),
    "ja": ("印刷用紙の関税について", "要望", "関税の導入の延期をお願いいたします。"),
}


def start_own_letter(scenario, language, addressee=ADDRESSEE):
    """Point *scenario* at a new campaign that all its members have joined, with a published letter."""
    subject, heading, text = TEXTS[language]
    sections = (Section("body", heading, (Block("p1", BlockKind.paragraph, text),)),)
    document = Document(
        languages=(language,), prevails=language, subject={language: subject}, sections={language: sections}
    )
    scenario.campaign_id = start_campaign(
        scenario.staff, {"en": "Paper duty"}, addressee, scenario.member_ids, "gojuon", collects_works=False
    ).id
    for member_id, actor in scenario.signatories.items():
        db.run(answer_invitation, actor, campaign_id=scenario.campaign_id, member_id=member_id, join=True)
    scenario.letter_id = db.run(
        drafting.add_letter,
        scenario.staff,
        scenario.campaign_id,
        {"title": {language: subject}},
        document,
        origins={},
    ).id
    scenario.submissions.clear()
    scenario.publish()
