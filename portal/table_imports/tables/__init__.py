"""The import pipeline that works, members, invitations and signers share.

It maps columns to fields and accounts for every row. `portal.table_imports.spreadsheets` turns files into
cells, and `portal.table_imports.contacts` splits pasted lists of people. Each feature supplies its fields and
synonyms (`schema`) and validates the rows.
"""
