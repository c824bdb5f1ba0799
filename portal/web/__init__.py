"""The HTTP layer shared by all features: access control, forms, error pages and page layout."""
