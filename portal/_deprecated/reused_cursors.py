"""The former way to run a statement on the driver's own connection."""

from collections import namedtuple
from collections.abc import Mapping
from contextlib import closing
from typing import Any

from sqlalchemy import Dialect, PoolProxiedConnection


class ReusedCursorQuery:
    """A statement compiled for PostgreSQL, with its parameter and result conversions."""

    def __init__(self, statement: Any, dialect: Dialect) -> None:
        self._compiled = compiled = statement.compile(dialect=dialect)
        self._dialect = dialect
        self._types = [column.type.dialect_impl(dialect) for column in statement.exported_columns]
        self.sql = str(compiled)
        self.is_supported = not (
            compiled.insert_prefetch or compiled.update_prefetch or compiled.post_compile_params
        )
        """False if SQLAlchemy has to supply values on each execution, such as a column's default."""

    def convert_parameters(self, given: Mapping[str, Any]) -> dict[str, Any]:
        """Return the parameters *given*, and the statement's constants, as the driver expects them."""
        values: dict[str, Any] = self._compiled.construct_params(given)
        for bind, name in self._compiled.bind_names.items():
            if convert := bind.type.dialect_impl(self._dialect).bind_processor(self._dialect):
                values[name] = convert(values[name])
        return values

    def fetch(self, pooled: PoolProxiedConnection, given: Mapping[str, Any]) -> list[Any]:
        """Execute with the parameters *given* and return named tuples. Raises the driver's errors."""
        with closing(pooled.cursor()) as cursor:
            cursor.execute(self.sql, self.convert_parameters(given))
            if not self._types:
                return []
            columns, records = cursor.description, cursor.fetchall()
        row = namedtuple("row", [column[0] for column in columns], rename=True)  # type: ignore[misc]  # noqa: PYI024 - its names are known only now
        converters = [
            kind.result_processor(self._dialect, column[1])
            for kind, column in zip(self._types, columns, strict=True)
        ]
        return [
            row._make(
                convert(value) if convert else value
                for convert, value in zip(converters, record, strict=True)
            )
            for record in records
        ]
