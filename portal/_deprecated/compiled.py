"""The former wrapper of a reusable statement. The portal calls `Connection.execute` itself."""

from collections.abc import Mapping, Sequence
from typing import Any

import sqlalchemy as sa


class CompiledStatement:
    """A reusable statement for one dialect. It is executed without the ORM, so it returns plain rows."""

    def __init__(self, statement: Any, dialect: sa.Dialect) -> None:
        self._statement = statement
        self._dialect = dialect

    @property
    def only_reads(self) -> bool:
        """Whether this is a SELECT without FOR UPDATE or FOR SHARE."""
        is_select = isinstance(self._statement, sa.SelectBase)
        return is_select and " FOR " not in str(self._statement.compile(dialect=self._dialect))

    def rows(self, connection: sa.Connection, given: Mapping[str, Any]) -> Sequence[Any]:
        """Execute with the parameters *given* and return the rows. Raises `DBAPIError` on failure."""
        result = connection.execute(self._statement, given)
        return result.all() if result.returns_rows else []

    def rows_alone(self, engine: sa.Engine, given: Mapping[str, Any]) -> Sequence[Any]:
        """Execute like `rows`, but in autocommit mode."""
        with engine.connect() as connection:
            return self.rows(connection.execution_options(isolation_level="AUTOCOMMIT"), given)
