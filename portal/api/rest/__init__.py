"""The small framework: operations, schemas, scopes, idempotency."""
