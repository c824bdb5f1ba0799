"""A company's page: everyone who can act for it, from any source, and merging duplicate companies."""
