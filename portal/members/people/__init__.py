"""A company's people: its signer, the colleagues who are copied, and the end of their access."""
