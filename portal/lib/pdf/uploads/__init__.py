"""Clean, render and read uploaded PDFs. Import only `service`: the other modules run in its sandbox."""
