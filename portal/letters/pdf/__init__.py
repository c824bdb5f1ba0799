"""PDF layout of the letter and the certificate of approval."""
