"""A bucket of an S3-compatible store, by obstore; the only file that knows it.

The address is the operator's own setting and mostly one of a private network, so it is not called through
`portal.lib.http_client`, which keeps away from those; nobody else can say where a call goes, and names are digests.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import obstore
from obstore.exceptions import BaseError
from obstore.store import S3Store

from portal.lib.storage.backend import Kept, OutOfReach

ANSWER: Final = timedelta(seconds=15)
"""How long one request may take, from the connection to the last byte."""
RETRIES: Final = 2
NO_RETRY_AFTER: Final = timedelta(seconds=10)
"""So whoever waits for a store that is silent waits no longer than 25 seconds."""


@dataclass(frozen=True)
class Bucket:
    """What *store* has under names that begin with *prefix* (empty, or with a slash at its end)."""

    store: S3Store
    prefix: str = ""

    def write(self, name: str, data: bytes) -> None:
        with _reaching():
            if self._size(name) != len(data):
                # Large ones go in parts, each with its own time; they are seen once all are there.
                obstore.put(self.store, self.prefix + name, data)

    def read(self, name: str) -> bytes | None:
        with _reaching():
            try:
                return bytes(obstore.get(self.store, self.prefix + name).bytes())
            except FileNotFoundError:
                return None

    def remove(self, name: str) -> None:
        with _reaching():
            try:
                obstore.delete(self.store, self.prefix + name)
            except FileNotFoundError:
                return

    def names(self) -> Iterator[Kept]:
        with _reaching():
            for page in obstore.list(self.store, self.prefix or None, chunk_size=1_000):
                for one in page:
                    yield Kept(one["path"].removeprefix(self.prefix), one["last_modified"])

    def below(self, name: str) -> Bucket:
        return Bucket(self.store, f"{self.prefix}{name}/")

    def _size(self, name: str) -> int | None:
        try:
            return obstore.head(self.store, self.prefix + name)["size"]
        except FileNotFoundError:
            return None


@contextmanager
def _reaching() -> Iterator[None]:
    try:
        yield
    except (BaseError, OSError, ValueError) as error:
        # What it says names address and bucket, never the secret; the first line is enough.
        raise OutOfReach(f"the file store: {str(error).partition(chr(10))[0][:500]}") from error


def open_bucket(endpoint: str, bucket: str, *, region: str, key: str, secret: str) -> Bucket:
    """The *bucket* (a name, or name/prefix) at *endpoint* (``https://host[:port]``); calls nobody yet."""
    name, _, prefix = bucket.partition("/")
    store = S3Store(
        name,
        config={
            "endpoint": endpoint,
            "region": region,
            "access_key_id": key,
            "secret_access_key": secret,
            "virtual_hosted_style_request": False,
        },
        client_options={
            "allow_http": endpoint.startswith("http://"),
            "connect_timeout": timedelta(seconds=3),
            "timeout": ANSWER,
        },
        retry_config={"max_retries": RETRIES, "retry_timeout": NO_RETRY_AFTER},
    )
    return Bucket(store, f"{prefix}/" if prefix else "")
