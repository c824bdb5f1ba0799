"""``rensho rehearse``: run a whole campaign from files, in a temporary installation."""

from __future__ import annotations

import sys
from pathlib import Path

import click

from portal.cli.base import exit_with_error, get_terminal_language, group
from portal.core.errors import PortalError


@group.command("rehearse", with_appcontext=False)
@click.argument("members", type=click.Path(path_type=Path))
@click.argument("works", type=click.Path(path_type=Path))
@click.argument("out", type=click.Path(path_type=Path))
@click.option(
    "--brief", type=click.Path(path_type=Path), help="the letter's facts (default: the shipped example)"
)
@click.option(
    "--quorum",
    default="2/3",
    show_default=True,
    help="a fraction, a preset's name, or a rule file (TOML, JSON)",
)
@click.option("--approve", type=click.IntRange(min=0), help="only the first N members approve (default: all)")
@click.option(
    "--order",
    default="gojuon",
    show_default=True,
    type=click.Choice(["gojuon", "alphabetical", "category", "associations_first"]),
)
def rehearse(
    members: Path, works: Path, out: Path, brief: Path | None, quorum: str, approve: int | None, order: str
) -> None:
    """Rehearse a whole campaign from files.

    Reads the table MEMBERS and the folder of works lists WORKS, and writes both editions of the letter,
    marked as a rehearsal, to the folder OUT.
    """
    from portal.rehearsal import runner
    from portal.worker import make_worker

    try:
        is_genuine = runner.run_rehearsal(
            members,
            works,
            out,
            brief=brief,
            quorum_rule=quorum,
            approve=approve,
            order=order,
            make_worker=make_worker,
            language=get_terminal_language(),
        )
    except PortalError as error:
        exit_with_error(error)
    sys.exit(0 if is_genuine else 1)
