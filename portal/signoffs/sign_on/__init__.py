"""The sign-on link, through which an organisation that was not invited asks to sign a letter."""
