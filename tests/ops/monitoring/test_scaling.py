"""Check the capacity model."""

from dataclasses import replace

import pytest

from tests.faults.scaling import Costs, Prices, Usage, cpu_seconds_per_letter, estimate_needs, table


@pytest.mark.parametrize("shared", [False, True])
def test_capacity_table_has_a_row_for_each_number_of_associations(shared):
    rows = table(Costs(), Usage(), Prices(), shared=shared).splitlines()[2:]
    assert [row.split()[1] for row in rows] == ["10", "100", "1,000"]


def test_cpu_seconds_per_letter_match_a_manual_calculation():
    usage = Usage(members=2, people=3, works=1_000, pages=10, messages=5, verified=20, changed=0.5)
    costs = Costs(page=1, signoff=2, message=3, work=0.1, letter=7)
    assert cpu_seconds_per_letter(costs, usage) == 3 * 10 + 20 + 2 * 2 + 3 * 15 + 0.1 * 500 + 7


def test_estimated_memory_and_cores_grow_linearly_with_associations():
    ten, hundred = (estimate_needs(count, Costs(), Usage(), Prices()) for count in (10, 100))
    assert hundred.memory == pytest.approx(10 * ten.memory)
    assert hundred.cores == pytest.approx(10 * ten.cores)
    fast = estimate_needs(100, Costs(), Usage(), replace(Prices(), core_speed=5))
    assert fast.cores == pytest.approx(hundred.cores / 5)
    assert fast.memory == hundred.memory
