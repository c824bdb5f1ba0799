"""A letter's Reports page: statistics and their charts."""
