"""Staff's review of sign-on requests. It lives here because it needs the matcher and supplements."""
