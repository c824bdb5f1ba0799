"""Capacity planning: estimate the resources for many associations from measured costs and assumptions.

``python -m tests.faults.scaling --core-speed 2 --machine 8`` recomputes them for other processors and prices.
"""

import argparse
from dataclasses import dataclass, fields
from math import ceil

SIZES = (10, 100, 1_000)


@dataclass(frozen=True)
class Costs:
    """CPU seconds and database bytes per action, as measured by ``python -m tests.faults.costs``."""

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
    """GB per process (PSS)."""
    idle_worker: float = 0.04
    """Fraction of a core."""


@dataclass(frozen=True)
class Usage:
    """One association's activity per letter, at one letter a month."""

    members: int = 500
    people: int = 1_000
    works: int = 1_000_000
    pages: int = 20
    """Per user."""
    messages: int = 6
    """Per user."""
    verified: int = 2_000
    """Views of the letter's public page."""
    changed: float = 0.1
    """Fraction of the works that change between letters."""


@dataclass(frozen=True)
class Prices:
    """Monthly prices in any currency, and the speed of a core relative to the measured one."""

    machine: float = 8
    """With 4 cores and 8 GB."""
    disk: float = 0.05
    """Per GB."""
    core_speed: float = 1


@dataclass(frozen=True)
class Needs:
    """The resources for a number of associations. ``cores`` covers the busiest hour at half load."""

    associations: int
    cores: float
    idle_cores: float
    memory: float
    database: float
    connections: int
    machines: int
    money: float


def cpu_seconds_per_letter(costs: Costs, use: Usage) -> float:
    """Return the total CPU seconds for one letter, from the invitations to the last reader."""
    return (
        costs.page * (use.people * use.pages + use.verified)
        + costs.signoff * use.members
        + costs.message * use.people * use.messages
        + costs.work * use.works * use.changed
        + costs.letter
    )


def gigabytes(costs: Costs, use: Usage, years: int = 3) -> float:
    """Return the size in GB of one association's database after *years*."""
    letter = (
        use.members * costs.signoff_bytes
        + use.people * use.messages * costs.message_bytes
        + costs.letter_bytes
    )
    return (use.works * costs.work_bytes + 12 * years * letter) / 1e9


def estimate_needs(
    associations: int, costs: Costs, use: Usage, prices: Prices, *, shared: bool = False
) -> Needs:
    """Return the resources for *associations*, each with its own installation or *shared* processes.

    Assumes that a third of a letter's work comes in the hour before its deadline, and that one association in
    ten has its deadline in the same hour.
    """
    concurrent = max(1, associations // 10)
    cores = concurrent * cpu_seconds_per_letter(costs, use) / 3 / 3_600 / 0.5 / prices.core_speed
    processes = max(3, ceil(cores) + 2) if shared else 3 * associations
    idle = (1 if shared else associations) * costs.idle_worker / prices.core_speed
    memory = processes * costs.idle_memory
    database = associations * gigabytes(costs, use)
    # At least two machines for the portal, for redundancy. PostgreSQL and its standby keep a tenth of the
    # data in memory.
    machines = max(2, ceil((cores + idle) / 4), ceil(memory / 8)) + 2 * max(1, ceil(database / 80))
    money = machines * prices.machine + 2 * database * prices.disk
    return Needs(associations, cores, idle, memory, database, 2 * processes, machines, money)


def table(costs: Costs, use: Usage, prices: Prices, *, shared: bool) -> str:
    """Return a Markdown table with a row for each of `SIZES`."""
    lines = [
        "| Associations | Cores, busiest hour | Cores, idle workers | Memory, GB | Database, GB | Connections | Machines | € a month |",
        "|---:|---:|---:|---:|---:|---:|---:|---:|",
    ]
    for size in SIZES:
        row = estimate_needs(size, costs, use, prices, shared=shared)
        lines.append(
            f"| {size:,} | {row.cores:.1f} | {row.idle_cores:.1f} | {row.memory:,.1f} | {row.database:,.0f} "
            f"| {row.connections:,} | {row.machines:,} | {row.money:,.0f} |"
        )
    return "\n".join(lines)


def main() -> None:
    """Print both tables, applying any overrides from the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    for group in (Costs, Usage, Prices):
        for field in fields(group):
            parser.add_argument(
                f"--{field.name.replace('_', '-')}", type=type(field.default), default=field.default
            )
    options = vars(parser.parse_args())

    def build[T](group: type[T]) -> T:
        return group(**{field.name: options[field.name] for field in fields(group)})

    for heading, shared in (("One installation per association", False), ("Shared processes", True)):
        print(f"{heading}:\n\n{table(build(Costs), build(Usage), build(Prices), shared=shared)}\n")


if __name__ == "__main__":
    main()
