"""The search for cycles is suspended and comes back, also after an error."""

import gc

import pytest

from portal.core.gc_pause import no_search_for_cycles


def test_it_is_suspended_and_comes_back():
    assert gc.isenabled()
    with no_search_for_cycles():
        with no_search_for_cycles():
            assert not gc.isenabled()
        assert not gc.isenabled()
    assert gc.isenabled()
    with pytest.raises(ZeroDivisionError), no_search_for_cycles():
        1 / 0  # noqa: B018 - any error will do
    assert gc.isenabled()
