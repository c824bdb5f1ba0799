"""Brief + clause library -> first draft."""
