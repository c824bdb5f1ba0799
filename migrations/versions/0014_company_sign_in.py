"""Add companies' identity providers and linked accounts."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0014"
down_revision = "0013"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "oidc_provider",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7; part of the redirect address"),
        sa.Column("member_id", sa.String(32), nullable=True, comment="whose people it lets in; null: the association's"),
        sa.Column("name", sa.String(200), nullable=False, comment="how its people know it"),
        sa.Column("issuer", sa.String(500), nullable=False, comment="as its ID tokens say it; never changed"),
        sa.Column("client_id", sa.String(300), nullable=False, comment="what it calls the portal"),
        sa.Column("secret", sa.LargeBinary(), nullable=False, comment="client secret, encrypted (Fernet)"),
        sa.Column("domains", Json(), nullable=False, comment="list of mail domains that it speaks for, as A-labels"),
        sa.Column("max_age", sa.Integer(), nullable=True, comment="seconds since its person signed in there; null: not asked"),
        sa.Column("created_by", sa.String(32), nullable=True, comment="who entered it"),
        sa.Column("created_at", Instant(), nullable=False, comment="entered at"),
        sa.Column("disabled_at", Instant(), nullable=True, comment="since when it lets nobody in"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_oidc_provider_member_id")),
        sa.ForeignKeyConstraint(["created_by"], ["person.id"], name=op.f("fk_oidc_provider_created_by")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_oidc_provider")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_oidc_provider_member_id"), "oidc_provider", ["member_id"])
    op.create_table(
        "oidc_identity",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7"),
        sa.Column("provider_id", sa.String(32), nullable=False, comment="through which it was linked, and signs in"),
        sa.Column("issuer", sa.String(500), nullable=False, comment="iss of its ID tokens"),
        sa.Column("subject", sa.String(255), nullable=False, comment="sub of its ID tokens"),
        sa.Column("person_id", sa.String(32), nullable=False, comment="who it is"),
        sa.Column("created_at", Instant(), nullable=False, comment="linked at"),
        sa.Column("last_used_at", Instant(), nullable=False, comment="last signed in with"),
        sa.ForeignKeyConstraint(["provider_id"], ["oidc_provider.id"], name=op.f("fk_oidc_identity_provider_id")),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_oidc_identity_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_oidc_identity")),
        sa.UniqueConstraint("issuer", "subject", name=op.f("uq_oidc_identity_issuer_subject")),
        sa.UniqueConstraint("provider_id", "person_id", name=op.f("uq_oidc_identity_provider_id_person_id")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_oidc_identity_person_id"), "oidc_identity", ["person_id"])


def downgrade() -> None:
    # Sessions begun with a provider go with it: what they rest on is no more.
    op.execute("""DELETE FROM session WHERE factors LIKE '%"kind":"oidc"%'""")
    op.drop_table("oidc_identity")
    op.drop_table("oidc_provider")
