"""A pytest plugin that shortens collection, which every worker repeats."""

import gc
from contextlib import suppress
from pathlib import Path

import pytest
from _pytest.assertion import rewrite
from hypothesis.internal.conjecture import providers
from hypothesis.internal.entropy import deterministic_PRNG

from tests.support.tiers import SOAK, is_module_left_out


def pytest_configure(config: pytest.Config) -> None:
    """Outside the soak, stop Hypothesis from parsing every imported module for literals to try.

    The literals would also make the examples depend on unrelated code, and on which tests are selected.
    """
    if not SOAK:
        patch = pytest.MonkeyPatch()
        patch.setattr(providers, "is_local_module_file", lambda _path: False)
        config.add_cleanup(patch.undo)


@pytest.hookimpl(tryfirst=True)
def pytest_collection(session: pytest.Session) -> None:
    """Pause garbage collection, and divide the rewriting of assertions between the workers."""
    # Register Hypothesis's generator now: it warns if the object that holds it has been frozen.
    with deterministic_PRNG():
        pass
    gc.disable()
    config = session.config
    worker = getattr(config, "workerinput", None)
    if worker:
        folders = [config.invocation_params.dir / name for name in config.args if "::" not in name]
        paths = sorted(path for folder in folders for path in folder.glob("**/test_*.py"))
        paths = [path for path in paths if not is_module_left_out(path, config)]
        for path in paths[int(worker["workerid"].removeprefix("gw")) :: worker["workercount"]]:
            with suppress(OSError, SyntaxError, Warning):  # Pytest reports these when it imports the file.
                _cache_rewritten_module(path, config)


def _cache_rewritten_module(path: Path, config: pytest.Config) -> None:
    cached = rewrite.get_cache_dir(path) / (path.stem + rewrite.PYC_TAIL)
    if not cached.exists() and rewrite.try_makedirs(cached.parent):
        source_hash, code = rewrite._rewrite_test(path, config)
        rewrite._write_pyc(config.stash[rewrite.assertstate_key], code, source_hash, cached)


@pytest.hookimpl(trylast=True)
def pytest_collection_finish() -> None:
    """Exclude the objects created during collection from garbage collection, and collect less often."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(50_000, 20, 50)
    gc.enable()
