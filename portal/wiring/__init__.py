"""What lower layers need from several features at once. `portal.app` installs it."""
