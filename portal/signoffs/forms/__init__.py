"""Forms for rounds, sign-offs and offline answers."""
