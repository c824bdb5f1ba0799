"""Building blocks that any package may import: messages, errors, actors, state machines, digests."""
