"""Former memory tuning. The allocator keeps its defaults, and fonts stay loaded."""


def configure_allocator() -> None:
    """Do nothing."""


def release_free_memory() -> None:
    """Do nothing."""


def release_large_fonts() -> None:
    """Do nothing."""
