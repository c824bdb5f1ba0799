"""Add the views from which a case's choices and secrets are read."""

from alembic import op

revision = "0091"
down_revision = "0090"
branch_labels = None
depends_on = None

_VIEWS = {
    "case_choice": """
    SELECT letter.campaign_id, signoff.member_id, round.letter_id, round.number, signoff.sequence,
        signoff.consents,
        CASE WHEN EXISTS (
            SELECT 1 FROM signoff later
            WHERE later.round_id = signoff.round_id AND later.member_id = signoff.member_id
                AND later.sequence = signoff.sequence + 1
                AND later.act LIKE '%"voided":{"digest":"' || signoff.digest || '"%'
        ) THEN 'voided' ELSE 'signature' END AS kind,
        signoff.at
    FROM signoff JOIN round ON round.id = signoff.round_id JOIN letter ON letter.id = round.letter_id
    WHERE signoff.consents IS NOT NULL
    UNION ALL
    SELECT issue.campaign_id, entry.member_id, issue.letter_id, 0, notice.number,
        '{"naming":"addressee"}', 'removal', notice.at
    FROM letter_notice notice JOIN letter_issue issue ON issue.id = notice.issue_id
        JOIN roll_entry entry ON entry.round_id = issue.round_id
    WHERE notice.kind = 'unnaming' AND notice.members LIKE '%' || entry.member_id || '%'
    """,
    "case_signer_request": """
    SELECT letter.campaign_id, signer.member_id AS owner_id, request.id AS request_id, request.member_id,
        request.naming, request.confirmed_at
    FROM sign_on_request request JOIN letter ON letter.id = request.letter_id
        JOIN signature_request signer ON signer.email_key = request.email_key
        LEFT JOIN member ON member.id = request.member_id
    WHERE request.confirmed_at IS NOT NULL AND NOT signer.for_works
        AND (request.member_id IS NULL OR (member.is_supporter AND member.id <> signer.member_id))
        AND (signer.revoked_at IS NULL OR signer.revoked_at >= request.confirmed_at)
    UNION ALL
    SELECT campaign_id, owner_id, request_id, member_id, naming, confirmed_at FROM retained_choice
    """,
    "case_list": """
    SELECT campaign_id, member_id, id, number AS version, FALSE AS is_draft FROM works_submission
    UNION ALL
    SELECT campaign_id, member_id, id, version, TRUE FROM works_list WHERE state = 'draft'
    """,
    "case_title": """
    SELECT submission_id AS list_id, consent, title, title_ja, title_en FROM works_submitted_row
    UNION ALL
    SELECT list_id, coalesce(works_row.consent, works_list.consent), title, title_ja, title_en
    FROM works_row JOIN works_list ON works_list.id = works_row.list_id
    """,
    "case_offer": """
    SELECT offer.campaign_id, offer.member_id, offer.texts, exhibit.work
    FROM exhibit_offer offer LEFT JOIN exhibit ON exhibit.id = offer.exhibit_id
    WHERE offer.sha256 IS NOT NULL
    """,
    "case_text": """
    SELECT letter.campaign_id, revision.document, issue.sealed_at IS NOT NULL AS is_sealed
    FROM round JOIN letter ON letter.id = round.letter_id JOIN revision ON revision.id = round.revision_id
        LEFT JOIN letter_issue issue ON issue.round_id = round.id
    WHERE round.number = (SELECT max(number) FROM round sibling WHERE sibling.letter_id = letter.id)
    """,
}


def upgrade() -> None:
    for name, query in _VIEWS.items():
        op.execute(f"CREATE VIEW {name} AS {query}")


def downgrade() -> None:
    for name in _VIEWS:
        op.execute(f"DROP VIEW {name}")
