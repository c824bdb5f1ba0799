"""Tables as people have them, read with care: text in any encoding, and workbooks."""
