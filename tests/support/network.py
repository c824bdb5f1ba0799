"""Block network access in tests: only loopback addresses and Unix sockets are allowed.

A test that tries to connect to another machine or to look up its name fails, even if the code under test
swallows the error. Subprocesses are not covered. An audit hook would slow every call of `id`.
"""

import ipaddress
import socket
from collections.abc import Iterator
from typing import Any

import pytest

TRIED: list[str] = []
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


def _guard(owner: Any, name: str, index: int) -> None:
    """Make a function reject a remote address, which is its argument at *index*."""
    original = getattr(owner, name)

    def guarded(*arguments: Any, **options: Any) -> Any:
        address = options["host"] if "host" in options else arguments[index]
        # An IP literal needs no DNS lookup, and connecting to it is checked separately.
        if _watching and not is_local(address) and not (name == "getaddrinfo" and _is_ip_literal(address)):
            TRIED.append(f"{name} {address!r}")
            raise NetworkReached(TRIED[-1])
        return original(*arguments, **options)

    setattr(owner, name, guarded)


def _is_ip_literal(host: Any) -> bool:
    try:
        ipaddress.ip_address(host.decode() if isinstance(host, bytes) else str(host))
    except ValueError:
        return False
    return True


for _name in ("connect", "connect_ex", "sendto"):
    _guard(socket.socket, _name, -1)
for _name in ("getaddrinfo", "gethostbyname", "gethostbyname_ex"):
    _guard(socket, _name, 0)


@pytest.fixture(autouse=True)
def no_network() -> Iterator[None]:
    """Fail the test if it tries to reach another machine."""
    global _watching
    TRIED.clear()
    _watching = True
    yield
    _watching = False
    assert not TRIED, f"the test tried to reach a network: {TRIED}"
