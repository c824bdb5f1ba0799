"""Build a campaign's charts, each with its labels and data table."""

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
    """Return all of a campaign's charts by name, in page order."""
    figures = (
        quorum(found.vote),
        approvals(found.vote, now),
        participation(found.categories),
        charts.kinds_and_years(found.works),
        places(found.works, found.bases),
        stages(found),
        happenings(found.happenings),
    )
    return {figure.name: figure for figure in figures}


def quorum(vote: Vote | None) -> ChartFigure:
    """Chart each quorum condition: the current, required and best possible value."""
    meters = _meters(vote.verdict.conditions, vote.best.conditions) if vote else []
    title = gettext("Quorum")
    description = ". ".join(f"{meter.label}: {meter.shown}" for meter in meters)
    labels = ChartLabels("quorum", title, description)
    return ChartFigure(
        "quorum",
        title,
        drawings(
            lambda width: bars.meters(
                meters,
                said=labels,
                have=gettext("now"),
                possible=gettext("if all who are left approve"),
                need=gettext("needed, or the most allowed"),
                width=width,
            )
        )
        if meters
        else (),
        table(
            [gettext("Condition"), gettext("Now"), gettext("Needed or allowed"), gettext("Possible")],
            [(meter.label, meter.have, meter.need, meter.possible) for meter in meters],
        ),
        gettext("No vote has been opened yet."),
    )


def _meters(now: Sequence[Condition], best: Sequence[Condition], depth: int = 0) -> list[Meter]:
    """Flatten the conditions into meters, with each one's parts indented below it."""
    meters = []
    for condition, best_case in zip(now, best, strict=True):
        more = condition.have > condition.need and condition.kind != "declines_at_most"
        template = gettext("%(have)s (%(need)s needed)") if more else gettext("%(have)s of %(need)s")
        text = template % {"have": condition.have, "need": condition.need}
        label = condition.sentence.render(language())
        meters.append(Meter(label, condition.have, condition.need, best_case.have, text, depth))
        meters += _meters(condition.parts, best_case.parts, depth + 1)
    return meters


def approvals(vote: Vote | None, now: datetime) -> ChartFigure:
    """Chart the approvals over time, with the deadline and the quorum."""
    title = gettext("Approvals over time")
    head = [gettext("Time"), gettext("Approvals")]
    nothing = gettext("No vote has been opened yet.")
    if vote is None:
        return ChartFigure("approvals", title, (), table(head, ()), nothing)
    tally, round_ = vote.verdict.tally, vote.round
    needed = next(
        (condition.need for condition in vote.verdict.conditions if condition.kind in {"count", "share"}),
        None,
    )
    count = vote.approvals[-1][1] if vote.approvals else 0
    series = Approvals(
        acts=vote.approvals,
        opened=localised(round_.opened_at, style()),
        deadline=round_.deadline,
        until=max(min(now, round_.closed_at or now), round_.opened_at),
        needed=needed,
        roll=tally.roll,
    )
    captions = Words(
        approvals=ngettext("%(num)s approval", "%(num)s approvals", count),
        quorum=gettext("quorum %(n)s", n=needed),
        deadline=gettext("deadline %(date)s", date=_day(round_.deadline)),
        day=_day,
    )
    sentence = gettext("%(have)s of %(roll)s members approve.", have=count, roll=tally.roll)
    labels = ChartLabels("approvals", title, f"{sentence} {captions.deadline}.")
    draw = _drawn(series, labels, captions)
    return ChartFigure("approvals", title, drawings(draw), table(head, vote.approvals), nothing)


def _drawn(series: Approvals, said: ChartLabels, words: Words) -> Callable[[float], Picture]:
    return lambda width: timelines.signoffs_over_time(series, said=said, words=words, width=width)


def _day(at: datetime) -> str:
    """Format a date without its year, in the user's time zone: "Nov 24", "11月24日"."""
    return str(format_skeleton("MMMd", localised(at, style()), locale=locale_of(language())))


def _date(at: datetime) -> str:
    return write_day(localised(at, style()).date(), style())


def _answers() -> tuple[str, str, str, str]:
    return gettext("approve"), gettext("other answers"), gettext("no answer yet"), gettext("not taking part")


def participation(lines: Sequence[CategoryLine]) -> ChartFigure:
    """Chart the members' answers by category."""
    title = gettext("Participation by category")
    names = _answers()
    stacks = [Stack(category(line.category), line.parts) for line in lines]
    description = "; ".join(f"{stack.label}: {_listed(names, stack.parts)}" for stack in stacks)
    labels = ChartLabels("participation", title, description)
    return ChartFigure(
        "participation",
        title,
        drawings(lambda width: bars.stacked(stacks, said=labels, names=names, width=width)) if lines else (),
        table(
            [gettext("Category"), *names, gettext("Members")],
            [(stack.label, *stack.parts, stack.total) for stack in stacks],
        ),
        gettext("No member has been asked yet."),
    )


def _listed(names: Sequence[str], parts: Sequence[int]) -> str:
    return ", ".join(f"{name} {part}" for name, part in zip(names, parts, strict=True) if part)


def standing(tally: Tally) -> ChartFigure:
    """Chart the totals that members may see of a vote whose count is visible."""
    title = gettext("How the vote stands")
    names = _answers()[:3]
    parts = (tally.approved + tally.held, tally.declined + tally.abstained, tally.unanswered)
    stacks = [Stack(gettext("Members"), parts)]
    labels = ChartLabels("standing", title, _listed(names, parts))
    return ChartFigure(
        "standing",
        title,
        drawings(lambda width: bars.stacked(stacks, said=labels, names=names, width=width)),
        table([*names, gettext("Members")], [(*parts, tally.roll)]),
        "",
    )


def places(found: WorksFigures, bases: Mapping[str, int]) -> ChartFigure:
    """Map the territories in which rights are claimed, and the countries of the members."""
    title = gettext("Territories")
    rows = [
        (country(code), found.territories.get(code, 0), bases.get(code, 0))
        for code in {*found.territories, *bases}
    ]
    rows.sort(key=lambda row: (-row[1], -row[2], row[0]))
    top_territories = ", ".join(f"{name} {n}" for name, n, _ in rows[:10] if n)
    labels = ChartLabels(
        "territories", title, gettext("Works by territory: %(list)s", list=top_territories or "0")
    )
    return ChartFigure(
        "territories",
        title,
        one_drawing(maps.territories(found.territories, bases, said=labels)) if rows else (),
        table(
            [gettext("Territory"), gettext("Works"), gettext("Members")],
            [*rows, (gettext("worldwide"), found.worldwide, 0), (gettext("not said"), found.silent, 0)],
        ),
        gettext("No works have been given yet."),
        _beside_the_map(found, bases),
    )


def _beside_the_map(works: WorksFigures, bases: Mapping[str, int]) -> str:
    """Return the map's note: what the symbols mean, and what is not drawn."""
    worldwide, silent = works.worldwide, works.silent
    missing = sum(not maps.is_drawn(code) for code in {*works.territories, *bases})
    notes = [
        gettext("A number says for how many works rights are claimed there; a ring, that members are there."),
        ngettext("%(num)s work is claimed worldwide.", "%(num)s works are claimed worldwide.", worldwide),
        ngettext("%(num)s work names no territory.", "%(num)s works name no territory.", silent),
        ngettext("%(num)s territory is not drawn.", "%(num)s territories are not drawn.", missing),
    ]
    relevant = [note for note, n in zip(notes, (1, worldwide, silent, missing), strict=True) if n]
    return ("" if language() == "ja" else " ").join(relevant)


def stages(found: Figures) -> ChartFigure:
    """Chart the campaign's stages, with the current one and the date each was reached."""
    title = gettext("Stages")
    rungs = [
        Rung(
            label.render(language()),
            _date(found.reached[stage]) if stage in found.reached else "",
            stage == found.campaign.stage,
        )
        for stage, label in STAGE_WORDS.items()
    ]
    current = next((step.label for step in rungs if step.here), "")
    labels = ChartLabels("stages", title, gettext("The campaign is at: %(stage)s.", stage=current))
    rows: list[tuple[str, str | datetime, str]] = [
        (rung.label, found.reached.get(stage, "–"), gettext("here") if rung.here else "")
        for rung, stage in zip(rungs, STAGE_WORDS, strict=True)
    ]
    return ChartFigure(
        "stages",
        title,
        drawings(lambda width: timelines.ladder(rungs, said=labels, width=width)),
        table([gettext("Stage"), gettext("Reached"), gettext("Now")], rows),
        "",
    )


def happenings(found: Sequence[Happening]) -> ChartFigure:
    """Chart the campaign's timeline. Identical events on the same day are drawn once."""
    title = gettext("Timeline")
    events: list[Event] = []
    for item in found:
        when, text = _date(item.at), item.what.render(language())
        if not any((other.when, other.text) == (when, text) for other in events):
            events.append(Event(item.at, when, text))
    labels = ChartLabels("timeline", title, ". ".join(f"{item.when}: {item.text}" for item in events))
    return ChartFigure(
        "timeline",
        title,
        drawings(lambda width: timelines.timeline(events, said=labels, width=width)),
        table([gettext("Time"), gettext("What happened")], [(item.at, _text(item.what)) for item in found]),
        "",
    )


def _text(sentence: LazyMessage) -> str:
    return sentence.render(language())
