"""Point the commands at a test installation."""

from pathlib import Path

from portal.app import create_app
from portal.config.environment import from_environment
from portal.letters.installation import Installation


def use_installation(data: Path) -> Installation:
    """Open the installation in *data* in this process too, as a web process would."""
    app = create_app(from_environment({"RENSHO_DATA": str(data)}))
    installation: Installation = app.extensions["rensho-installation"]
    return installation
