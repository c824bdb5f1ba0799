"""Record this checkout's API, commands and settings as those of the latest release."""

import tempfile
from pathlib import Path

from portal.app import create_app
from portal.config.environment import from_environment
from tools.surface.application import describe_application
from tools.surface.snapshot import SNAPSHOT, save_snapshot


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        app = create_app(from_environment({"RENSHO_DATA": f"{folder}/data"}))
        save_snapshot(describe_application(app, Path(folder)))
    print(f"Wrote {SNAPSHOT}")


if __name__ == "__main__":
    main()
