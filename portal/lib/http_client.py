"""Calls to other people's servers: where they may go, how long they may take, how much is read.

Addresses come from people (webhooks, identity providers), so every call is made as if its address were an
attack on the network that the portal stands in (server-side request forgery): https only; the name is
resolved once, every address it has must be allowed, and the connection goes to exactly that address (a
name that resolves differently a moment later changes nothing); redirects are not followed, proxies of the
environment not used, and time and size are limited as a whole.
"""

from __future__ import annotations

import ipaddress
import socket
import ssl
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPSConnection
from threading import Timer
from typing import Final
from urllib.parse import SplitResult, urlsplit

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg

LOOPBACK_HOSTS: Final = frozenset({"127.0.0.1", "localhost", "::1"})


@dataclass(frozen=True)
class EgressPolicy:
    """Where calls may go besides the public internet.

    *loopback*: this machine, there by plain http too (a portal on one's own machine, tests). *private*:
    the private networks of RFC 1918 and RFC 4193. Link-local addresses, where clouds keep the secrets of
    their machines, are never reached. *plain*: by http too, for answers that are signed themselves.
    """

    loopback: bool = False
    private: bool = False
    plain: bool = False


PUBLIC_ONLY: Final = EgressPolicy()
_PRIVATE: Final = tuple(
    ipaddress.ip_network(one) for one in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7")
)


@dataclass(frozen=True)
class Answer:
    """What a server answered; ``body`` is empty where none was asked for."""

    status: int
    body: bytes


class TooLarge(OSError):  # noqa: N818 - it reads as what happened
    """The answer is larger than what is read of it."""


def is_public(address: str) -> bool:
    """Whether an IP address is one of the public internet, whichever way it is written."""
    ip = _inner(address)
    return ip.is_global and not ip.is_multicast


def _inner(address: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    """The address that is meant: the IPv4 one that some IPv6 addresses carry inside.

    They would otherwise lead to 127.0.0.1 by another name.
    """
    ip = ipaddress.ip_address(address)
    if isinstance(ip, ipaddress.IPv6Address):
        inner = ip.ipv4_mapped or ip.sixtofour or (ip.teredo[1] if ip.teredo else None)
        if inner is None and ip in ipaddress.ip_network("64:ff9b::/96"):
            inner = ipaddress.IPv4Address(int(ip) & 0xFFFF_FFFF)
        return inner or ip
    return ip


def is_allowed(address: str, reach: EgressPolicy = PUBLIC_ONLY) -> bool:
    """Whether a call may go to this IP address."""
    ip = _inner(address)
    if reach.loopback and ip.is_loopback:
        return True
    if reach.private and any(ip in net for net in _PRIVATE if net.version == ip.version):
        return True
    return is_public(address)


def checked_url(url: str, *, loopback: bool = False, plain: bool = False) -> SplitResult:
    """The parts of an address to call. With *loopback*, http to this machine is allowed; with *plain*, any.

    Raises `ValidationError` for anything but https with a host and without a user name.
    """
    try:
        parts = urlsplit(url.strip())
        host, _port = parts.hostname or "", parts.port
    except ValueError:
        parts, host = urlsplit(""), ""
    http = parts.scheme == "http" and (plain or (loopback and host in LOOPBACK_HOSTS))
    if not host or parts.username is not None or not (parts.scheme == "https" or http) or len(url) > 2_000:
        raise ValidationError(
            [FieldError("url", msg("Give an address that begins with https:// and has no user name."))]
        )
    return parts


def call(
    method: str,
    url: str,
    *,
    headers: Mapping[str, str],
    body: bytes | None = None,
    reach: EgressPolicy = PUBLIC_ONLY,
    seconds: float,
    most_bytes: int = 0,
) -> Answer:
    """One request and its answer, of which at most *most_bytes* are read (0: nothing is).

    *seconds* is for all of it, from the connection to the last byte. Raises `ValidationError` for an address that
    is not taken, `OSError` (`TimeoutError`, `TooLarge`), `HTTPException` or `ValueError` where no whole
    answer came.
    """
    parts = checked_url(url, loopback=reach.loopback, plain=reach.plain)
    until = time.monotonic() + seconds
    address, port = _resolved(parts, reach)
    connection = _connect(parts, address, port, until)
    late: list[bool] = []
    timer = Timer(max(0.0, until - time.monotonic()), _cut, (connection.sock, late))
    timer.daemon = True
    timer.start()
    try:
        target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        connection.request(method, target, body, dict(headers))
        response = connection.getresponse()
        data = response.read(most_bytes + 1) if most_bytes else b""
    except Exception as error:
        if late:
            raise TimeoutError("the answer took too long") from error
        raise
    finally:
        timer.cancel()
        connection.close()
    if late:  # a cut in the middle of the body can look like its end
        raise TimeoutError("the answer took too long")
    if len(data) > most_bytes:
        raise TooLarge("the answer is too large")
    return Answer(response.status, data)


def _cut(sock: socket.socket, late: list[bool]) -> None:
    """End what is still being read: a server that sends a byte at a time never meets a socket's time-out."""
    late.append(True)
    with suppress(OSError):
        socket.socket.shutdown(sock, socket.SHUT_RDWR)


def _resolved(parts: SplitResult, reach: EgressPolicy) -> tuple[str, int]:
    assert parts.hostname is not None  # checked_url
    port = parts.port or (443 if parts.scheme == "https" else 80)
    found = socket.getaddrinfo(parts.hostname, port, type=socket.SOCK_STREAM)
    addresses = [str(entry[4][0]).partition("%")[0] for entry in found]
    for address in addresses:
        if not is_allowed(address, reach):
            raise OSError("the name leads to an address that is not public")
    return addresses[0], port


def _left(until: float) -> float:
    """The seconds that are left; no step begins without any, for 0 would mean not to wait at all."""
    left = until - time.monotonic()
    if left <= 0:
        raise TimeoutError("the answer took too long")
    return left


def _connect(parts: SplitResult, address: str, port: int, until: float) -> HTTPConnection:
    """A connection to *address* that asks for, and checks the certificate of, the name in the URL.

    Each step gets the time that those before it have left: *until*, on the monotonic clock.
    """
    host = parts.hostname or ""
    plain = socket.create_connection((address, port), timeout=_left(until))
    if parts.scheme == "http":
        connection = HTTPConnection(host, port)
        connection.sock = plain
        return connection
    try:
        plain.settimeout(_left(until))
        tls = ssl.create_default_context().wrap_socket(plain, server_hostname=host)
    except OSError:
        plain.close()
        raise
    secure = HTTPSConnection(host, port)
    secure.sock = tls
    return secure
