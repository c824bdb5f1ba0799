"""Record what a release offers to other programs, and check that the current code still offers it."""
