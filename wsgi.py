"""gunicorn's door: ``gunicorn wsgi:app``; also what ``flask --app wsgi portal …`` loads."""

import gc

from portal.kernel.collecting import no_search_for_cycles

with no_search_for_cycles():  # which took a seventh of the start, and found nothing
    from portal import db
    from portal.app import create_app
    from portal.config import from_environment
    from portal.operations import lines

    settings = from_environment()
    lines.begin(settings)
    app = create_app(settings)
    db.current().dispose()  # a server may fork from here (gunicorn --preload)
    gc.freeze()  # the program itself stays: no later search looks through it
