"""Record this checkout's routes, commands, settings, API and Python names as a release."""

import argparse
import importlib
import re
import tempfile
from pathlib import Path

from portal.app import create_app
from portal.config import ROOT, from_environment
from tools.surface.application import describe_application
from tools.surface.names import describe_module
from tools.surface.snapshots import RELEASES, Snapshot, load_snapshots, save_snapshot


def _describe_checkout(folder: Path) -> Snapshot:
    modules = {}
    for file in sorted((ROOT / "portal").rglob("*.py")):
        path = ".".join(file.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
        if path != "portal.wsgi":  # Importing it would open the developer's installation.
            modules[path] = describe_module(importlib.import_module(path))
    app = create_app(from_environment({"RENSHO_DATA": str(folder / "data")}))
    return {**describe_application(app, folder), "python": modules}


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tools.surface", description=__doc__)
    parser.add_argument("version", help="for example 0.4")
    version = parser.parse_args().version
    if not re.fullmatch(r"\d+(\.\d+)+", version):
        parser.error(f"{version} is not a version number")
    if version in load_snapshots():
        parser.error(f"{version} is already recorded")
    with tempfile.TemporaryDirectory() as folder:
        save_snapshot(version, _describe_checkout(Path(folder)))
    print(f"Wrote {RELEASES / version}.json")


if __name__ == "__main__":
    main()
