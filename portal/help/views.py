"""Help: how things are done, the words, who may do what, the printable guides. Open to everybody."""

from __future__ import annotations

from typing import Any

from flask import Blueprint, render_template
from flask.typing import ResponseReturnValue
from flask_babel import gettext

from portal.help import glossary, guide_builder, markdown, permission_labels
from portal.members import service as members
from portal.web.access import public
from portal.web.context import language

bp = Blueprint("help", __name__)


@public(bp, "/help")
def index() -> ResponseReturnValue:
    """What each kind of reader does here, and answers to what is asked often."""
    text = markdown.load("help", language())
    numbered = [(f"{n}. {one.title}", one) for n, one in enumerate(text.sections, 1)]
    return render_template("desk/help.html", sections=numbered, guides=_guides())


@public(bp, "/help/words")
def words() -> ResponseReturnValue:
    """The words of the portal, in the order of the reader's language."""
    return render_template("desk/words.html", groups=glossary.grouped(glossary.words(language())))


@public(bp, "/help/roles")
def roles() -> ResponseReturnValue:
    """Who may do what, as `POLICY` has it. No secret: a company should know who may do what with its data."""
    parts = [
        (
            "members",
            gettext("In a member company"),
            permission_labels.MEMBERS,
            permission_labels.powers(permission_labels.MEMBERS),
        ),
        (
            "staff",
            gettext("In the association"),
            permission_labels.STAFF,
            permission_labels.powers(permission_labels.STAFF),
        ),
    ]
    return render_template("desk/roles.html", parts=parts, names=members.ROLE_WORDS)


def _guides() -> list[dict[str, Any]]:
    """The guides in the reader's language: title, file and size in bytes."""
    found = []
    for guide in guide_builder.GUIDES:
        there = markdown.languages(f"guide-{guide}")
        code = language() if language() in there else there[0]
        name = guide_builder.file_name(guide, code)
        size = (guide_builder.FOLDER / name).stat().st_size
        title = markdown.load(f"guide-{guide}", code).title
        found.append({"title": title, "file": f"guides/{name}", "kilobytes": round(size / 1000), "id": guide})
    return found


@bp.app_template_global()
def glossary_word(id_: str) -> glossary.Word:
    """A word of the glossary in the page's language, for ``ui.word``."""
    return glossary.word(id_, language())


@bp.app_template_global()
def guide_file(guide: str) -> str:
    """The static file of a guide in the page's language, for links to it."""
    return str(next(one["file"] for one in _guides() if one["id"] == guide))
