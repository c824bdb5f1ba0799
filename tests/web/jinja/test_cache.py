"""Compiled templates outlive the process, and a cache that cannot be trusted or written only costs time."""

import os
import shutil
import stat
from pathlib import Path

import pytest
from jinja2 import DictLoader, Environment
from jinja2.filters import FILTERS
from jinja2.tests import TESTS

from portal.config.settings import Settings
from portal.web.jinja import cache
from portal.web.jinja.cache import TemplateCache


def start_and_render(data: Path, source: str = "Dear {{ name }}", **options) -> tuple[str, bool]:
    """Return what a new process would render, and whether it had to compile the template."""
    compiled = []

    class Recording(Environment):
        def compile(self, *args, **kwargs):
            compiled.append(args)
            return super().compile(*args, **kwargs)

    settings = Settings(data_dir=data, database_url="sqlite://", secret_key="s" * 40)
    environment = Recording(
        loader=DictLoader({"page": source}),
        bytecode_cache=TemplateCache(settings),
        autoescape=True,
        **options,
    )
    return environment.get_template("page").render(name="Aoi"), bool(compiled)


COMPILED, CACHED = ("Dear Aoi", True), ("Dear Aoi", False)


@pytest.fixture
def root(tmp_path) -> Path:
    """Return the cache of an installation in ``tmp_path`` that has rendered the template once."""
    (tmp_path / "keys").mkdir()
    assert start_and_render(tmp_path) == COMPILED
    return tmp_path / "template-cache"


def test_restart_reuses_templates_from_a_private_folder(tmp_path, root):
    assert start_and_render(tmp_path) == CACHED
    assert [stat.S_IMODE(path.stat().st_mode) for path in (root, *root.rglob("*"))] == [0o700, 0o700, 0o600]


def test_application_stores_its_templates_in_the_data_folder(app, tmp_path):
    template_cache = app.jinja_options["bytecode_cache"]  # Test runs replace it with a shared one.
    app.jinja_env.overlay(bytecode_cache=template_cache, cache_size=0).get_template("bare.html")
    assert len(list(tmp_path.glob("template-cache/*/*"))) == 1


@pytest.mark.parametrize(
    "damage",
    [lambda _data: b"", lambda data: data[:80], lambda data: data.replace(b"Dear", b"Dean")],
    ids=["empty", "truncated", "altered"],
)
def test_damaged_file_is_replaced(tmp_path, root, damage):
    (file,) = root.glob("*/*")
    file.write_bytes(damage(file.read_bytes()))
    assert [start_and_render(tmp_path) for _ in range(2)] == [COMPILED, CACHED]


def test_folder_that_others_can_write_is_replaced(tmp_path, root):
    root.chmod(0o770)
    assert [start_and_render(tmp_path) for _ in range(2)] == [COMPILED, CACHED]


def test_another_user_neither_reads_nor_replaces_the_cache(tmp_path, root, monkeypatch):
    (marker := root / "marker").touch()
    other_user = os.geteuid() + 1
    monkeypatch.setattr(os, "geteuid", lambda: other_user)
    assert start_and_render(tmp_path) == COMPILED
    assert marker.exists()


def test_pages_render_when_the_cache_cannot_be_created(tmp_path, root):
    shutil.rmtree(root)
    root.touch()  # Unlike a folder's mode, this stops root too.
    assert [start_and_render(tmp_path) for _ in range(2)] == [COMPILED, COMPILED]


def test_cache_can_be_deleted_at_any_time(tmp_path, root):
    shutil.rmtree(root)
    assert [start_and_render(tmp_path) for _ in range(2)] == [COMPILED, CACHED]


@pytest.mark.parametrize(("name", "value"), [("__version__", "99.0"), ("version", lambda _package: "99.0")])
def test_new_version_of_rensho_or_jinja_removes_the_old_folder(tmp_path, root, monkeypatch, name, value):
    monkeypatch.setattr(cache, name, value)
    assert start_and_render(tmp_path) == COMPILED
    assert ["99.0" in folder.name for folder in root.iterdir()] == [True]


@pytest.mark.usefixtures("root")
def test_changed_template_or_extension_is_compiled_again(tmp_path):
    assert start_and_render(tmp_path, extensions=["jinja2.ext.do"]) == COMPILED
    assert start_and_render(tmp_path, "To {{ name }}", extensions=["jinja2.ext.do"]) == ("To Aoi", True)


@pytest.mark.usefixtures("root")
def test_changed_module_is_noticed_without_a_new_version(tmp_path, monkeypatch):
    monkeypatch.setattr(cache, "PACKAGE_DIR", tmp_path)
    monkeypatch.setattr(cache, "_fingerprint_code", cache._fingerprint_code.__wrapped__)
    for source in ("trim_blocks = True", "trim_blocks = False"):
        (tmp_path / "app.py").write_text(source)
        assert [start_and_render(tmp_path) for _ in range(2)] == [COMPILED, CACHED]


@pytest.mark.usefixtures("root")
def test_translations_and_settings_are_read_when_a_cached_template_renders(tmp_path):
    settings = Settings(data_dir=tmp_path, database_url="sqlite://", secret_key="s" * 40)
    loader = DictLoader({"page": "{{ _('Letters') }} {% trans %}Letters{% endtrans %} {{ demo }}"})
    for word, demo in (("Letters", True), ("書簡", False)):
        environment = Environment(
            loader=loader,
            bytecode_cache=TemplateCache(settings),
            extensions=["jinja2.ext.i18n"],
            autoescape=True,
        )
        environment.globals.update(gettext=lambda _text, word=word: word, demo=demo)
        assert environment.get_template("page").render() == f"{word} {word} {demo}"


@pytest.mark.integration
def test_compiling_calls_no_filter_of_the_portal(app):
    """Jinja stores a filter's result for a constant, which would fix one language or setting in the cache."""
    environment, called = app.jinja_env, []
    for functions, built_in in ((environment.filters, FILTERS), (environment.tests, TESTS)):
        functions.update(
            {
                name: lambda *_args, _name=name, **_kwargs: called.append(_name)
                for name in functions.keys() - built_in.keys()
            }
        )
    for name in environment.list_templates(["html"]):
        environment.compile(environment.loader.get_source(environment, name)[0], name, raw=True)
    assert called == []
