"""General-purpose libraries with no domain knowledge. They import only `core` and `config`."""
