"""The frozen layouts of a receipt, with their labels."""
