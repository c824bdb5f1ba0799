"""Development tools: generators, reports and checks that the Makefile runs. Not part of the package."""
