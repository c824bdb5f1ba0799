"""The TLS settings of outgoing connections."""

import ssl


def create_client_context() -> ssl.SSLContext:
    """Return a context that checks the server's name, and its chain against the system's authorities.

    Python's strict checks of RFC 5280's profile are off. They reject authorities that are in common use,
    such as a private one made with OpenSSL's defaults, which has no key usage extension.
    """
    context = ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
