"""Comments and proposals on a letter's revisions."""
