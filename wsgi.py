"""The entry point for ``gunicorn wsgi:app`` and ``flask run``. ``python wsgi.py`` runs ``rensho up``."""

import sys

__all__ = ["app", "settings"]

if __name__ == "__main__":  # The options affect the settings, so the application must not be loaded yet.
    from portal.__main__ import main

    main(["up", *sys.argv[1:]], prog_name="python -m portal")
else:
    from portal.wsgi import app, settings
