"""The frozen layouts 3 and 4.

Verification renders an issued letter again and compares bytes, so the output of these modules must not
change. Later layouts and the certificate reuse a few of their functions.
"""
