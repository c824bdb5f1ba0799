"""Check members' works against a published list, such as the index of a training set."""
