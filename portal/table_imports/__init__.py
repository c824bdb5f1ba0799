"""Read the tables that people upload or paste: works lists, member lists and signers."""
