"""Chart geometry and SVG."""
