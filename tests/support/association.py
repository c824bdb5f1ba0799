"""Give an installation its association."""

from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.members.registry.service import set_association
from portal.rehearsal.inputs import load_example_association


def create_association() -> None:
    example = load_example_association()["association"]
    db.run(
        set_association,
        system_actor(datetime.now(UTC)),
        names=example["names"],
        code=example["code"],
        address=example["address"],
        contact=example["contact"],
    )
