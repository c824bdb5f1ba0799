"""ASN.1 that several threads may read at once.

asn1crypto fills the tables of a type (names of fields, of object identifiers) when the first value of the
type is made, into a dictionary that every thread can see already: a second thread then looks a name up in a
table half full and gets `KeyError('organization_name')`. Two officers who issue in the first second of a
process would meet that. `ready` fills every table while the module is imported, which Python does in one
thread.
"""

from collections.abc import Iterator
from typing import Any

# Imported for their types: one that is imported later, by a thread at work, would be filled there.
from asn1crypto import algos, cms, core, crl, keys, ocsp, pdf, tsp, x509

_ = (algos, cms, crl, keys, ocsp, pdf, tsp, x509)


def types_with_tables(root: type[Any] = core.Asn1Value) -> Iterator[type[Any]]:
    """Every ASN.1 type known to the process that looks names up: those with fields, alternatives or a map."""
    below: list[type[Any]] = root.__subclasses__()
    for kind in below:
        if any(getattr(kind, table, None) for table in ("_fields", "_alternatives", "_map")):
            yield kind
        yield from types_with_tables(kind)


def ready() -> None:
    """Fill the tables of every type known so far. Cheap to call again: a filled one is left as it is."""
    for kind in types_with_tables():
        kind()
