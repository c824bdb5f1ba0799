"""A letter's Status page: its progress, tasks, table of companies, exports and countersigning."""
