"""The search for cycles is suspended and comes back, also after an error."""

import gc

import pytest

from portal.core.gc_pause import pause_gc


def test_it_is_suspended_and_comes_back():
    assert gc.isenabled()
    with pause_gc():
        with pause_gc():
            assert not gc.isenabled()
        assert not gc.isenabled()
    assert gc.isenabled()
    with pytest.raises(ZeroDivisionError), pause_gc():
        1 / 0  # noqa: B018 - any error will do
    assert gc.isenabled()
