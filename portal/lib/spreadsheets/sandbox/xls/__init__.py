"""Legacy Excel workbooks (.xls)."""
