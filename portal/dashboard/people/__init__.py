"""Everyone who can act for a company: the member list, signature requests and accounts together."""
