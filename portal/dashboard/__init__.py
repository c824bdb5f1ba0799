"""The dashboard: pages that combine data from several features."""
