"""Set up a new installation, and change the settings that need more than a plain edit."""
