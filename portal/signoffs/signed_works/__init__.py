"""Which works a round's letter lists: what was signed, less what its owners have taken back since."""
