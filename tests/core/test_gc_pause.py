"""Pausing garbage collection."""

import gc

import pytest

from portal.core.gc_pause import pause_gc


def test_gc_is_reenabled_after_nested_pause_and_after_error():
    assert gc.isenabled()
    with pause_gc():
        with pause_gc():
            assert not gc.isenabled()
        assert not gc.isenabled()
    assert gc.isenabled()
    with pytest.raises(ZeroDivisionError), pause_gc():
        1 / 0  # noqa: B018 - any error will do
    assert gc.isenabled()
