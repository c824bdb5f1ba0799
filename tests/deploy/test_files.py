"""The files in deploy/ agree with each other, the settings and the guide. No container engine is needed."""

import json
import re
import tomllib
from pathlib import Path

import pytest
import yaml

from portal.config.environment import from_environment
from portal.config.settings import ROOT
from portal.config.unknown import SETTING_NAMES, TOOL_VARIABLES, warn_about_unknown_settings
from tests.deploy.container_image import PYTHON_IMAGE, read_blueprint
from tests.support.repository import DEPLOY, read_deploy_file, read_instructions

VARIABLE_NAMES = SETTING_NAMES | {"DATABASE_URL", "PORT"}
DOTENV = {
    "RENSHO_HOST": "letters.association.example",
    "RENSHO_SECRET_KEY": "k" * 64,
    "DATABASE_PASSWORD": "a" * 64,
    "BUCKET_SECRET": "b" * 64,
    "ADMIN_PASSWORD": "c" * 64,
    "REPLICATION_PASSWORD": "d" * 64,
}
"""The contents of deploy/.env."""


def read_unit_command(name: str) -> list[str]:
    """Return the command of a systemd unit, without the path of Python."""
    line = re.search(
        r"^ExecStart=\S+/python (.*)$", read_deploy_file(f"rensho-{name}@.service"), re.MULTILINE
    )
    return line[1].split()


@pytest.fixture(scope="module")
def compose() -> dict:
    def substitute(match: re.Match) -> str:
        return DOTENV[match[1]]

    return yaml.safe_load(
        re.sub(r"\$\{(\w+)(?::[?-](?:\$\{\w+\}|[^}])*)?\}", substitute, read_deploy_file("compose.yaml"))
    )


def test_compose_web_nodes_run_the_same_command_as_the_systemd_web_unit(compose):
    arguments = [word.replace("127.0.0.1:%i", "0.0.0.0:8000") for word in read_unit_command("web")]
    for name in ("web1", "web2"):
        assert compose["services"][name]["command"] == ["python", *arguments]


def test_fly_configuration_matches_the_image():
    fly = tomllib.loads(read_deploy_file("fly.toml"))
    image = dict(read_instructions(fly["build"]["dockerfile"]))
    assert " ".join(json.loads(image["CMD"])) == "rensho up --host 0.0.0.0"
    assert set(fly["env"]) <= VARIABLE_NAMES
    assert fly["mounts"]["destination"] == image["VOLUME"]
    assert fly["http_service"]["internal_port"] == int(fly["env"]["PORT"])
    assert fly["http_service"]["checks"][0]["path"] in image["HEALTHCHECK"]


def test_render_blueprint_matches_the_image_and_holds_no_address_or_secret(tmp_path):
    service, env = read_blueprint()
    image = dict(read_instructions("Containerfile"))
    assert ROOT / service["dockerfilePath"] == DEPLOY / "Containerfile"
    assert service["disk"]["mountPath"] == image["VOLUME"]
    assert service["healthCheckPath"] in image["HEALTHCHECK"]
    assert (service["autoDeployTrigger"], service.get("repo")) == ("off", None)
    assert env.pop("START_AS") == "root"
    assert set(env) <= VARIABLE_NAMES - {"RENSHO_BASE_URL", "RENSHO_SECRET_KEY", "RENSHO_BACKUP_PASSPHRASE"}
    settings = from_environment(env | {"RENSHO_DATA": str(tmp_path)})
    assert settings.trusted_proxies == 3
    assert settings.backup_dir.is_relative_to(image["VOLUME"])


def test_both_stages_of_the_image_use_the_python_release_that_the_project_targets():
    bases = [rest.split()[0] for name, rest in read_instructions("Containerfile") if name == "FROM"]
    version = (ROOT / ".python-version").read_text("utf-8").strip()
    assert bases == [PYTHON_IMAGE, PYTHON_IMAGE]
    assert PYTHON_IMAGE.endswith(f":{version}-slim")


def test_container_image_runs_unprivileged_and_includes_only_listed_files():
    instructions = read_instructions("Containerfile")
    assert [rest for name, rest in instructions if name in {"ARG", "ADD"}] == ["START_AS=10001"]
    assert [rest for name, rest in instructions if name == "USER"] == ["${START_AS}"]
    assert instructions.index(("USER", "${START_AS}")) > max(
        i for i, (name, _) in enumerate(instructions) if name in {"COPY", "RUN"}
    )
    included = [
        line[1:] for line in (ROOT / ".dockerignore").read_text("utf-8").splitlines() if line.startswith("!")
    ]
    assert (ROOT / ".dockerignore").read_text("utf-8").splitlines()[1] == "*"
    assert set(included) == {
        "Makefile",
        "README.md",
        "deploy/Caddyfile",
        "deploy/build_hook.py",
        "deploy/entrypoint.sh",
        "deploy/standalone.sh",
        "migrations",
        "portal",
        "pyproject.toml",
        "requirements-base.txt",
        "requirements/build.txt",
        "requirements.txt",
        "static",
        "templates",
        "wsgi.py",
    }


@pytest.mark.variation
def test_container_image_includes_every_file_that_the_application_reads():
    names = set()
    for path in (ROOT / "portal").rglob("*.py"):
        names |= set(re.findall(r'\bROOT / "([\w.]+)"', path.read_text("utf-8")))
    development_only = {
        "docs",
        "tests",
        "var",
    }  # Used by `make guides` and similar targets, and as the default data folder.
    assert {
        name for name in names if name not in (ROOT / ".dockerignore").read_text("utf-8")
    } <= development_only


def test_only_one_compose_service_builds_the_image(compose):
    assert [name for name, service in compose["services"].items() if "build" in service] == ["init"]


def test_compose_workers_run_the_same_command_as_the_systemd_worker_unit(compose):
    for name in ("worker1", "worker2"):
        assert compose["services"][name]["command"] == ["python", *read_unit_command("worker")]


def test_compose_services_get_valid_settings_and_no_admin_passwords(compose, tmp_path):
    for name in ("web1", "web2", "worker1", "worker2", "init"):
        environment = compose["services"][name]["environment"]
        assert {name for name, value in environment.items() if value} <= VARIABLE_NAMES
        assert compose["services"][name]["env_file"] == ".env"  # So that any other setting arrives too.
        visible = (DOTENV | environment).values()
        assert not [key for key in ("ADMIN_PASSWORD", "REPLICATION_PASSWORD") if DOTENV[key] in visible]
        settings = from_environment({**environment, "RENSHO_DATA": str(tmp_path)})
    assert settings.secure
    assert settings.trusted_proxies == 1
    assert settings.files_at == "http://bucket:9000/rensho"
    assert {"host=primary", "host=standby"} <= set(re.split(r"[?&]", settings.database_url))
    assert set(DOTENV) == set(re.findall(r"\$\{(\w+)", read_deploy_file("compose.yaml")))


def test_each_database_role_has_its_own_password(compose):
    env = compose["services"]["primary"]["environment"]
    assert len({env["POSTGRES_PASSWORD"], env["DATABASE_PASSWORD"], env["REPLICATION_PASSWORD"]}) == 3


def test_git_ignores_the_secrets():
    assert {".env", "deploy/secrets/"} <= set((ROOT / ".gitignore").read_text("utf-8").split())


def test_setting_names_match_the_variables_that_the_code_reads():
    source = "".join(path.read_text("utf-8") for path in (ROOT / "portal" / "config").glob("*.py"))
    used = set(re.findall(r'"(RENSHO_[A-Z0-9_]*[A-Z0-9])"', source))
    used |= {f"{name}_FILE" for name in re.findall(r'read_(?:secret|authority_urls)\(env, "(\w+)"\)', source)}
    assert used == SETTING_NAMES


def test_only_unknown_settings_get_a_warning():
    env = dict.fromkeys(["RENSHO_BASEURL", "RENSHO_COLOUR", "RENSHO_MAIL", "RENSHO_HOST", "HOME"], "value")
    assert [warning.render("en") for warning in warn_about_unknown_settings(env)] == [
        "RENSHO_BASEURL is not a setting and is ignored. Did you mean RENSHO_BASE_URL?",
        "RENSHO_COLOUR is not a setting and is ignored.",
    ]


def test_web_node_ports_match_in_proxy_files_compose_and_guide(compose):
    ports = {"127.0.0.1:8001", "127.0.0.1:8002"}
    assert set(re.findall(r"server (127[^ ;]+)", read_deploy_file("nginx.conf"))) == ports
    assert set(re.findall(r"127\.0\.0\.1:\d+", read_deploy_file("Caddyfile"))) == ports
    guide = (ROOT / "docs" / "deployment.md").read_text("utf-8")
    assert {f"127.0.0.1:{port}" for port in re.findall(r"rensho-web@(\d+)", guide)} == ports
    assert compose["services"]["proxy"]["environment"]["RENSHO_NODES"] == "web1:8000 web2:8000"


def test_nginx_and_caddy_set_the_same_headers_and_limits():
    nginx, caddy = read_deploy_file("nginx.conf"), read_deploy_file("Caddyfile")
    for name in ("X-Forwarded-For", "X-Request-Id"):
        assert f"proxy_set_header {name} " in nginx
        assert f"header_up {name} " in caddy
    assert re.search(r"client_max_body_size (\d+)m", nginx)[1] == re.search(r"max_size (\d+)MiB", caddy)[1]
    assert (
        re.search(r"proxy_read_timeout (\d+)s", nginx)[1]
        == re.search(r"response_header_timeout (\d+)s", caddy)[1]
    )


def test_docs_name_only_existing_settings_and_list_every_setting():
    mentioned = {
        name
        for path in (ROOT / "docs").glob("*.md")
        for name in re.findall(r"RENSHO_[A-Z0-9_]+[A-Z0-9]", path.read_text("utf-8"))
    }
    assert mentioned <= VARIABLE_NAMES | TOOL_VARIABLES
    guide = (ROOT / "docs" / "reference" / "environment.md").read_text("utf-8")
    assert set(re.findall(r"`(RENSHO_\w+|DATABASE_URL|PORT)`", guide)) == VARIABLE_NAMES | {"RENSHO_HOST"}


@pytest.mark.parametrize("path", sorted(DEPLOY.glob("*.sh")), ids=lambda path: path.name)
def test_deployment_script_stops_at_its_first_error(path: Path):
    assert "\nset -eu\n" in path.read_text("utf-8")
