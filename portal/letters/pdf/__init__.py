"""Letter and certificate layout."""
