"""Forms for the clause library and the brief wizard."""
