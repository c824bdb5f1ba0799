"""Claims: works that several members list."""
