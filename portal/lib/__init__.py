"""Domain-free libraries; import only core and config."""
