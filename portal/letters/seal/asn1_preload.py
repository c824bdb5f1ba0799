"""Preload asn1crypto's lookup tables to avoid a race condition between threads.

asn1crypto fills a type's tables (field names, object identifiers) when its first value is created, in a
dictionary that other threads can already see. A second thread can then read a half-filled table and get
`KeyError('organization_name')`, for example when two officers issue letters just after startup.
`preload_asn1_tables` fills all tables at import time, which Python runs in one thread.
"""

from collections.abc import Iterator
from typing import Any

# Import these now, so that their tables are not filled later in a worker thread.
from asn1crypto import algos, cms, core, crl, keys, ocsp, pdf, tsp, x509

_ = (algos, cms, crl, keys, ocsp, pdf, tsp, x509)


def iter_types_with_tables(root: type[Any] = core.Asn1Value) -> Iterator[type[Any]]:
    """Yield every loaded ASN.1 type that has a lookup table of fields, alternatives or mapped values."""
    subclasses: list[type[Any]] = root.__subclasses__()
    for asn1_type in subclasses:
        if any(getattr(asn1_type, table, None) for table in ("_fields", "_alternatives", "_map")):
            yield asn1_type
        yield from iter_types_with_tables(asn1_type)


def preload_asn1_tables() -> None:
    """Fill the tables of all loaded types. Repeated calls are cheap, because filled tables are skipped."""
    for asn1_type in iter_types_with_tables():
        asn1_type()
