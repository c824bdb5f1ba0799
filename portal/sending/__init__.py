"""The main path for staff: write a letter, list its signers, review, and send it for signature."""
