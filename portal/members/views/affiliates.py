"""The page on which staff says which members belong to one group of companies."""

from __future__ import annotations

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import Conflict, FieldError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.members import service as members
from portal.members.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


class SisterForm(Form):
    """A button: which company, and what about it."""


def looked_for(besides: frozenset[str]) -> tuple[str, tuple[members.MemberView, ...]]:
    """What was typed to find another member by, and the members found but for *besides*."""
    text = request.args.get("q", "").strip()[:100]
    found = db.read(members.list_members, current_actor(), search=text) if text else ()
    return text, tuple(one for one in found if one.id not in besides)


@route(bp, "/members/<member_id>/sisters", Permission.member_edit, methods=["GET", "POST"])
def sisters(member_id: str) -> ResponseReturnValue:
    """The sister companies of a member: add one, take one out."""
    act = current_actor()
    view = db.read(members.get_member, act, member_id=member_id)
    form = SisterForm()
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            sentence = _change(member_id)
        except Conflict as error:
            problems = (FieldError("", error.sentence),)
        else:
            return flash_and_redirect(sentence, "members.sisters", member_id=member_id)
    here = db.read(members.sisters, act, member_id=member_id)
    text, found = looked_for(frozenset({member_id, *(one.id for one in here)}))
    page = render_template(
        "members/sisters.html",
        member=view,
        sisters=here,
        text=text,
        found=found,
        form=form,
        problems=problems,
    )
    return page, 422 if request.method == "POST" else 200


def _change(member_id: str) -> LazyMessage:
    act, sister_id = current_actor(), request.form.get("sister", "")
    if request.form.get("do") == "remove":
        db.run(members.remove_sister, act, member_id=sister_id)
        return msg("The company was taken out of the group.")
    db.run(members.add_sister, act, member_id=member_id, sister_id=sister_id)
    return msg("The two are sister companies now.")
