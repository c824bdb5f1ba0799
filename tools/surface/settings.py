"""Find the environment variables that the portal reads."""

from collections import UserDict
from pathlib import Path

from portal.config.environment import from_environment


class _RecordingEnvironment(UserDict[str, str]):
    def __init__(self, values: dict[str, str]) -> None:
        super().__init__(values)
        self.requested: set[str] = set()

    def __getitem__(self, name: str) -> str:
        self.requested.add(name)
        return super().__getitem__(name)

    def __contains__(self, name: object) -> bool:
        self.requested.add(str(name))
        return super().__contains__(name)


def find_settings(folder: Path) -> set[str]:
    """Load configurations that every release accepted, and return the variables that were looked up.

    Raises the configuration's error if one is now rejected. Keys are written to *folder*, and no server is
    contacted.
    """
    # Some variables are read only if another is set, so turn on each optional feature here.
    secret = folder / "secret"
    secret.write_text("s" * 40)
    production = {
        "DATABASE_URL": f"sqlite:///{folder}/other.db",
        "RENSHO_BACKUP_DIR": str(folder / "backups"),
        "RENSHO_BASE_URL": "https://letters.example",
        "RENSHO_CORRECTION_HOURS": "24",
        "RENSHO_DEMO": "no",
        "RENSHO_FILES": "https://files.example/bucket/folder",
        "RENSHO_FILES_KEY": "key",
        "RENSHO_FILES_REGION": "ap-northeast-1",
        "RENSHO_FILES_SECRET": "x" * 40,
        "RENSHO_IDLE_SECONDS": "30",
        "RENSHO_LOCK_SECONDS": "5",
        "RENSHO_LOG": "json",
        "RENSHO_LOG_ANCHORS": "https://time.example/a",
        "RENSHO_LOG_ORIGIN": "association.example/log",
        "RENSHO_MAIL": "smtps://user:password@mail.example",
        "RENSHO_MAIL_FROM": "portal@association.example",
        "RENSHO_PRIVATE_PROVIDERS": "yes",
        "RENSHO_REHEARSAL": "1",
        "RENSHO_SECRET_KEY": "x" * 40,
        "RENSHO_SECRET_KEY_ALSO": "y" * 40,
        "RENSHO_STATEMENT_SECONDS": "0",
        "RENSHO_TIMEZONE": "Europe/Paris",
        "RENSHO_TRUSTED_PROXIES": "1",
        "RENSHO_TSA_PASSWORD": "password",
        "RENSHO_TSA_URLS": "https://time.example/a https://time.example/b",
        "RENSHO_TSA_USER": "user",
    }
    demo = {
        "PORT": "8123",
        "RENSHO_DEMO": "yes",
        "RENSHO_FILES": "https://files.example/bucket",
        "RENSHO_FILES_KEY": "key",
        "RENSHO_FILES_SECRET_FILE": str(secret),
        "RENSHO_LOG": "lines",
        "RENSHO_MAIL": "smtp://mail.example",
        "RENSHO_REHEARSAL": "0",
        "RENSHO_SEAL_PASSPHRASE_FILE": str(secret),
        "RENSHO_SECRET_KEY_ALSO_FILE": str(secret),
    }
    names: set[str] = set()
    for label, values in {"default": {}, "production": production, "demo": demo}.items():
        environment = _RecordingEnvironment({"RENSHO_DATA": str(folder / label), **values})
        from_environment(environment)
        names |= environment.requested
    return names
