"""The pictures of a campaign with their words, each with the table behind it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime

from babel.dates import format_skeleton
from flask_babel import gettext, ngettext

from portal.campaigns.service import STAGE_WORDS
from portal.core.i18n.dates import locale_of, localised, write_day
from portal.core.i18n.messages import LazyMessage
from portal.dashboard.stats import CategoryLine, Figures, Vote
from portal.letters.timeline import Happening
from portal.lib.charts import bars, maps, timelines
from portal.lib.charts.bars import Meter, Stack
from portal.lib.charts.shapes import ChartLabels, Picture
from portal.lib.charts.timelines import Approvals, Event, Rung, Words
from portal.signoffs.quorum.evaluation import Condition, Tally
from portal.web.components.charts import ChartFigure, drawings, one_drawing, table
from portal.web.context import language
from portal.web.jinja.filters import category, country, style
from portal.works.stats import WorksFigures
from portal.works.views import charts


def every(found: Figures, now: datetime) -> dict[str, ChartFigure]:
    """All pictures of a campaign by name, in the order of the page."""
    shown = (
        quorum(found.vote),
        approvals(found.vote, now),
        participation(found.categories),
        charts.kinds_and_years(found.works),
        places(found.works, found.bases),
        stages(found),
        happenings(found.happenings),
    )
    return {one.name: one for one in shown}


def quorum(vote: Vote | None) -> ChartFigure:
    """Each condition: what there is, what is needed, what is still possible."""
    given = _meters(vote.verdict.conditions, vote.best.conditions) if vote else []
    title = gettext("Quorum")
    words = ". ".join(f"{one.label}: {one.shown}" for one in given)
    said = ChartLabels("quorum", title, words)
    return ChartFigure(
        "quorum",
        title,
        drawings(
            lambda width: bars.meters(
                given,
                said=said,
                have=gettext("now"),
                possible=gettext("if all who are left approve"),
                need=gettext("needed, or the most allowed"),
                width=width,
            )
        )
        if given
        else (),
        table(
            [gettext("Condition"), gettext("Now"), gettext("Needed or allowed"), gettext("Possible")],
            [(one.label, one.have, one.need, one.possible) for one in given],
        ),
        gettext("No vote has been opened yet."),
    )


def _meters(now: Sequence[Condition], best: Sequence[Condition], depth: int = 0) -> list[Meter]:
    """The conditions with the parts of each below it, set in."""
    found = []
    for one, other in zip(now, best, strict=True):
        more = one.have > one.need and one.kind != "declines_at_most"
        said = gettext("%(have)s (%(need)s needed)") if more else gettext("%(have)s of %(need)s")
        shown = said % {"have": one.have, "need": one.need}
        label = one.sentence.render(language())
        found.append(Meter(label, one.have, one.need, other.have, shown, depth))
        found += _meters(one.parts, other.parts, depth + 1)
    return found


def approvals(vote: Vote | None, now: datetime) -> ChartFigure:
    """Approvals over time against deadline and quorum."""
    title = gettext("Approvals over time")
    head = [gettext("Time"), gettext("Approvals")]
    nothing = gettext("No vote has been opened yet.")
    if vote is None:
        return ChartFigure("approvals", title, (), table(head, ()), nothing)
    tally, round_ = vote.verdict.tally, vote.round
    needed = next((one.need for one in vote.verdict.conditions if one.kind in {"count", "share"}), None)
    standing = vote.approvals[-1][1] if vote.approvals else 0
    given = Approvals(
        acts=vote.approvals,
        opened=localised(round_.opened_at, style()),
        deadline=round_.deadline,
        until=max(min(now, round_.closed_at or now), round_.opened_at),
        needed=needed,
        roll=tally.roll,
    )
    words = Words(
        approvals=ngettext("%(num)s approval", "%(num)s approvals", standing),
        quorum=gettext("quorum %(n)s", n=needed),
        deadline=gettext("deadline %(date)s", date=_day(round_.deadline)),
        day=_day,
    )
    sentence = gettext("%(have)s of %(roll)s members approve.", have=standing, roll=tally.roll)
    said = ChartLabels("approvals", title, f"{sentence} {words.deadline}.")
    draw = _drawn(given, said, words)
    return ChartFigure("approvals", title, drawings(draw), table(head, vote.approvals), nothing)


def _drawn(given: Approvals, said: ChartLabels, words: Words) -> Callable[[float], Picture]:
    return lambda width: timelines.signoffs_over_time(given, said=said, words=words, width=width)


def _day(at: datetime) -> str:
    """A day without its year, in the reader's zone: "Nov 24", "11月24日"."""
    return str(format_skeleton("MMMd", localised(at, style()), locale=locale_of(language())))


def _date(at: datetime) -> str:
    return write_day(localised(at, style()).date(), style())


def _answers() -> tuple[str, str, str, str]:
    return gettext("approve"), gettext("other answers"), gettext("no answer yet"), gettext("not taking part")


def participation(lines: Sequence[CategoryLine]) -> ChartFigure:
    """Who approves, by category."""
    title = gettext("Participation by category")
    names = _answers()
    stacks = [Stack(category(line.category), line.parts) for line in lines]
    words = "; ".join(f"{one.label}: {_listed(names, one.parts)}" for one in stacks)
    said = ChartLabels("participation", title, words)
    return ChartFigure(
        "participation",
        title,
        drawings(lambda width: bars.stacked(stacks, said=said, names=names, width=width)) if lines else (),
        table(
            [gettext("Category"), *names, gettext("Members")],
            [(one.label, *one.parts, one.total) for one in stacks],
        ),
        gettext("No member has been asked yet."),
    )


def _listed(names: Sequence[str], parts: Sequence[int]) -> str:
    return ", ".join(f"{name} {part}" for name, part in zip(names, parts, strict=True) if part)


def standing(tally: Tally) -> ChartFigure:
    """What a member may see of a vote that shows its count: how many approve, and no more."""
    title = gettext("How the vote stands")
    names = _answers()[:3]
    parts = (tally.approved + tally.held, tally.declined + tally.abstained, tally.unanswered)
    stacks = [Stack(gettext("Members"), parts)]
    said = ChartLabels("standing", title, _listed(names, parts))
    return ChartFigure(
        "standing",
        title,
        drawings(lambda width: bars.stacked(stacks, said=said, names=names, width=width)),
        table([*names, gettext("Members")], [(*parts, tally.roll)]),
        "",
    )


def places(found: WorksFigures, bases: Mapping[str, int]) -> ChartFigure:
    """Where works claim rights, and where members are based."""
    title = gettext("Territories")
    rows = [
        (country(code), found.territories.get(code, 0), bases.get(code, 0))
        for code in {*found.territories, *bases}
    ]
    rows.sort(key=lambda row: (-row[1], -row[2], row[0]))
    most = ", ".join(f"{name} {n}" for name, n, _ in rows[:10] if n)
    said = ChartLabels("territories", title, gettext("Works by territory: %(list)s", list=most or "0"))
    return ChartFigure(
        "territories",
        title,
        one_drawing(maps.territories(found.territories, bases, said=said)) if rows else (),
        table(
            [gettext("Territory"), gettext("Works"), gettext("Members")],
            [*rows, (gettext("worldwide"), found.worldwide, 0), (gettext("not said"), found.silent, 0)],
        ),
        gettext("No works have been given yet."),
        _beside_the_map(found, bases),
    )


def _beside_the_map(found: WorksFigures, bases: Mapping[str, int]) -> str:
    """What the map means, and what is not on it."""
    worldwide, silent = found.worldwide, found.silent
    missing = sum(not maps.is_drawn(code) for code in {*found.territories, *bases})
    notes = [
        gettext("A number says for how many works rights are claimed there; a ring, that members are there."),
        ngettext("%(num)s work is claimed worldwide.", "%(num)s works are claimed worldwide.", worldwide),
        ngettext("%(num)s work names no territory.", "%(num)s works name no territory.", silent),
        ngettext("%(num)s territory is not drawn.", "%(num)s territories are not drawn.", missing),
    ]
    said = [note for note, n in zip(notes, (1, worldwide, silent, missing), strict=True) if n]
    return ("" if language() == "ja" else " ").join(said)


def stages(found: Figures) -> ChartFigure:
    """The ladder of a dispute: where it is, and when it got there."""
    title = gettext("Stages")
    rungs = [
        Rung(
            word.render(language()),
            _date(found.reached[stage]) if stage in found.reached else "",
            stage == found.campaign.stage,
        )
        for stage, word in STAGE_WORDS.items()
    ]
    here = next((one.label for one in rungs if one.here), "")
    said = ChartLabels("stages", title, gettext("The campaign is at: %(stage)s.", stage=here))
    rows: list[tuple[str, str | datetime, str]] = [
        (rung.label, found.reached.get(stage, "–"), gettext("here") if rung.here else "")
        for rung, stage in zip(rungs, STAGE_WORDS, strict=True)
    ]
    return ChartFigure(
        "stages",
        title,
        drawings(lambda width: timelines.ladder(rungs, said=said, width=width)),
        table([gettext("Stage"), gettext("Reached"), gettext("Now")], rows),
        "",
    )


def happenings(found: Sequence[Happening]) -> ChartFigure:
    """What happened when; what happened alike on one day stands once in the picture."""
    title = gettext("Timeline")
    events: list[Event] = []
    for one in found:
        when, text = _date(one.at), one.what.render(language())
        if not any((other.when, other.text) == (when, text) for other in events):
            events.append(Event(one.at, when, text))
    said = ChartLabels("timeline", title, ". ".join(f"{one.when}: {one.text}" for one in events))
    return ChartFigure(
        "timeline",
        title,
        drawings(lambda width: timelines.timeline(events, said=said, width=width)),
        table([gettext("Time"), gettext("What happened")], [(one.at, _text(one.what)) for one in found]),
        "",
    )


def _text(sentence: LazyMessage) -> str:
    return sentence.render(language())
