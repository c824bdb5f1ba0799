"""A small REST framework: operations, schemas, scopes and idempotency."""
