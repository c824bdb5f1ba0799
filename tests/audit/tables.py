"""The audit log's tables, which depend on no others."""

from portal.audit import models

TABLES = [
    getattr(models, name).__table__
    for name in ("LogEntry", "LogNode", "LogHead", "LogCheckpoint", "LogAttestation", "LogHold")
]
