"""Block network access in tests: only loopback addresses and Unix sockets are allowed.

An audit hook (PEP 578) sees every connection and DNS lookup made by Python code. A test that tries one fails,
even if the code under test swallows the error. Subprocesses
are not covered.
"""

import ipaddress
import socket
import sys
from collections.abc import Iterator
from typing import Any

import pytest

TRIED: list[str] = []
_EVENTS = {"socket.connect": 1, "socket.sendto": 1, "socket.getaddrinfo": 0, "socket.gethostbyname": 0}
_watching = False


class NetworkReached(RuntimeError):
    """A test tried to reach another machine."""


def is_local(address: Any) -> bool:
    """Return True if an address passed to `socket.connect` or `socket.getaddrinfo` is on this machine."""
    if isinstance(address, tuple):
        address = address[0]
    elif (
        address is None
        or isinstance(address, bytes)
        or (isinstance(address, str) and address.startswith("/"))
    ):
        return True  # A Unix socket, or no host.
    host = str(address)
    if host in {"", "localhost", socket.gethostname()}:
        return True
    try:
        return ipaddress.ip_address(host.partition("%")[0]).is_loopback
    except ValueError:
        return False


def _hook(event: str, arguments: tuple[Any, ...]) -> None:
    index = _EVENTS.get(event)
    if index is None or not _watching or is_local(arguments[index]):
        return
    # An IP literal needs no DNS lookup, and connecting to it raises a separate event.
    if event == "socket.getaddrinfo" and _is_ip_literal(arguments[0]):
        return
    TRIED.append(f"{event} {arguments[index]!r}")
    raise NetworkReached(TRIED[-1])


def _is_ip_literal(host: Any) -> bool:
    try:
        ipaddress.ip_address(host.decode() if isinstance(host, bytes) else str(host))
    except ValueError:
        return False
    return True


sys.addaudithook(_hook)


@pytest.fixture(autouse=True)
def no_network() -> Iterator[None]:
    """Fail the test if it tries to reach another machine."""
    global _watching
    TRIED.clear()
    _watching = True
    yield
    _watching = False
    assert not TRIED, f"the test tried to reach a network: {TRIED}"
