"""Is this file genuine."""
