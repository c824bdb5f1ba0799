"""The home pages (Letters and Your letters), search, and the links between a letter's tabs."""
