"""A minimal baseline page: Flask, one SQLAlchemy query and a Jinja table of members."""

import os

import sqlalchemy as sa
from flask import Flask, render_template

PAGE = """<!doctype html><title>Members</title><table>
{% for one in members %}<tr><th><a href="{{ url_for('member', id=one.id) }}">{{ one.slug }}</a></th>
<td>{{ one.reading }}</td><td>{{ one.category }}</td><td>{{ one.country }}</td></tr>{% endfor %}</table>"""


def create() -> Flask:
    """Create the application on the database in ``RENSHO_DATA``."""
    app, engine = Flask("floor"), sa.create_engine(f"sqlite:///{os.environ['RENSHO_DATA']}/rensho.db")
    page = app.jinja_env.from_string(PAGE)
    query = sa.text("SELECT id, slug, reading, category, country FROM member LIMIT 50")
    app.add_url_rule("/members/<id>", "member")

    @app.get("/")
    def members() -> str:
        with engine.connect() as connection:
            return render_template(page, members=connection.execute(query).all())

    return app


def hello() -> Flask:
    """Create a "hello world" application."""
    app = Flask("hello")
    app.add_url_rule("/", "hello", lambda: "hello")
    return app
