"""Events after a letter is issued: supplements, notices and withdrawals."""
