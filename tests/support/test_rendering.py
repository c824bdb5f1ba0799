"""The assertion that templates run no SQL statements."""

import pytest
import sqlalchemy as sa
from jinja2 import DictLoader, Environment

from tests.support.statements import assert_no_statements_while_rendering


def test_only_a_statement_from_a_template_fails_and_its_line_is_named():
    template = Environment(loader=DictLoader({"page.html": "\n{{ query() }}"}), autoescape=True).get_template(
        "page.html"
    )
    engine = sa.create_engine("sqlite://", poolclass=sa.NullPool)

    def query():
        with engine.connect() as connection:
            return connection.scalar(sa.select(1))

    with assert_no_statements_while_rendering():
        loaded = query()
        template.render(query=lambda: loaded)
    with pytest.raises(AssertionError, match=r"page\.html:2"), assert_no_statements_while_rendering():
        template.render(query=query)
