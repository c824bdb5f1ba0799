"""What many associations would need: the tables of docs/scaling.md, from measured costs and one's own assumptions.

``python -m tests.faults.scaling --core-speed 2 --machine 8`` works them out for other processors and prices.
"""

import argparse
from dataclasses import dataclass, fields
from math import ceil
from typing import TypeVar

T = TypeVar("T", "Costs", "Use", "Prices")
SIZES = (10, 100, 1_000)


@dataclass(frozen=True)
class Costs:
    """Processor seconds of the measured core, and bytes in the database: ``python -m tests.faults.costs``."""

    page: float = 0.017
    signoff: float = 0.011
    message: float = 0.004
    work: float = 0.000_08
    letter: float = 0.65
    signoff_bytes: int = 6_600
    message_bytes: int = 1_400
    work_bytes: int = 1_380
    letter_bytes: int = 142_000
    idle_memory: float = 0.15
    """GB of one process's own (PSS)."""
    idle_worker: float = 0.04
    """Of a core."""


@dataclass(frozen=True)
class Use:
    """What one association does for a letter, of which it writes one a month."""

    members: int = 500
    people: int = 1_000
    works: int = 1_000_000
    pages: int = 20
    """Each person's."""
    messages: int = 6
    """To each person."""
    verified: int = 2_000
    """Looks at the letter's public page."""
    changed: float = 0.1
    """Of the works, from one letter to the next."""


@dataclass(frozen=True)
class Prices:
    """In any currency, a month; and how fast a core is, the measured one being 1."""

    machine: float = 8
    """With 4 cores and 8 GB."""
    disk: float = 0.05
    """Per GB."""
    core_speed: float = 1


@dataclass(frozen=True)
class Needs:
    """Of so many associations. ``cores`` is for the busiest hour, half used."""

    associations: int
    cores: float
    idle_cores: float
    memory: float
    database: float
    connections: int
    machines: int
    money: float


def seconds_of_a_letter(costs: Costs, use: Use) -> float:
    """The processor time of everything from the invitation to the last reader."""
    return (
        costs.page * (use.people * use.pages + use.verified)
        + costs.signoff * use.members
        + costs.message * use.people * use.messages
        + costs.work * use.works * use.changed
        + costs.letter
    )


def gigabytes(costs: Costs, use: Use, years: int = 3) -> float:
    """The database of one association after so many years."""
    letter = (
        use.members * costs.signoff_bytes
        + use.people * use.messages * costs.message_bytes
        + costs.letter_bytes
    )
    return (use.works * costs.work_bytes + 12 * years * letter) / 1e9


def needs(associations: int, costs: Costs, use: Use, prices: Prices, *, shared: bool = False) -> Needs:
    """What *associations* need, each with an installation of its own, or in processes *shared* by all.

    A third of a letter's work comes in the hour before its deadline, and one association in ten has its
    deadline in the same hour.
    """
    at_once = max(1, associations // 10)
    cores = at_once * seconds_of_a_letter(costs, use) / 3 / 3_600 / 0.5 / prices.core_speed
    processes = max(3, ceil(cores) + 2) if shared else 3 * associations
    idle = (1 if shared else associations) * costs.idle_worker / prices.core_speed
    memory = processes * costs.idle_memory
    database = associations * gigabytes(costs, use)
    # Two for the portal at least, lest one be missed; and PostgreSQL with its standby, a tenth of its data in memory.
    machines = max(2, ceil((cores + idle) / 4), ceil(memory / 8)) + 2 * max(1, ceil(database / 80))
    money = machines * prices.machine + 2 * database * prices.disk
    return Needs(associations, cores, idle, memory, database, 2 * processes, machines, money)


def table(costs: Costs, use: Use, prices: Prices, *, shared: bool) -> str:
    """A line for each of `SIZES`, in Markdown."""
    lines = [
        "| Associations | Cores, busiest hour | Cores, idle workers | Memory, GB | Database, GB | Connections | Machines | € a month |",
        "|---:|---:|---:|---:|---:|---:|---:|---:|",
    ]
    for size in SIZES:
        one = needs(size, costs, use, prices, shared=shared)
        lines.append(
            f"| {size:,} | {one.cores:.1f} | {one.idle_cores:.1f} | {one.memory:,.1f} | {one.database:,.0f} "
            f"| {one.connections:,} | {one.machines:,} | {one.money:,.0f} |"
        )
    return "\n".join(lines)


def main() -> None:
    """Print both tables, with whatever was given otherwise."""
    parser = argparse.ArgumentParser(description=__doc__)
    for group in (Costs, Use, Prices):
        for one in fields(group):
            parser.add_argument(
                f"--{one.name.replace('_', '-')}", type=type(one.default), default=one.default
            )
    given = vars(parser.parse_args())

    def chosen(group: type[T]) -> T:
        return group(**{one.name: given[one.name] for one in fields(group)})

    for heading, shared in (("An installation for each", False), ("Processes shared by all", True)):
        print(f"{heading}:\n\n{table(chosen(Costs), chosen(Use), chosen(Prices), shared=shared)}\n")


if __name__ == "__main__":
    main()
