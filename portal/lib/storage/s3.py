"""A storage backend for S3-compatible services. This is the only module that imports obstore.

Requests bypass `portal.lib.http_client`, which blocks private networks, because the endpoint is usually on
one. This is safe: only the operator sets the endpoint, and object names are digests.

obstore (6 MB) has a whole-request timeout and bounded retries. boto3 takes 18 MB and five more packages, and
minio is rarely released.

A slow download may take ten minutes, and a large upload two minutes for each 5 MiB.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import TYPE_CHECKING, Final

import obstore
from obstore.exceptions import BaseError
from obstore.store import S3Store

from portal.lib.storage.backend import StorageUnavailableError, StoredObject

if TYPE_CHECKING:  # Only the type stubs define it.
    from obstore.store import S3Config

REQUEST_TIMEOUT: Final = timedelta(seconds=15)
"""How long the service may stay silent, before its response or within it."""
RETRIES: Final = 2
RETRY_TIMEOUT: Final = timedelta(seconds=10)
"""No retry starts after this, so a silent service blocks the caller for at most 25 seconds."""
_UPLOAD_TIMEOUT: Final = timedelta(minutes=2)
"""The time for sending up to 5 MiB. obstore counts sending as silence, so a large upload needs its own."""
_MAX_QUICK_UPLOAD: Final = 512 << 10
_TRANSFER_TIMEOUT: Final = timedelta(minutes=10)
"""The timeout for one request, from connecting to the last byte."""


@dataclass(frozen=True)
class S3Backend:
    """The objects in *store* under *prefix*, which is empty or ends with a slash.

    *upload_store* is the same bucket with a longer timeout, for writing large objects.
    """

    store: S3Store
    prefix: str = ""
    upload_store: S3Store | None = None

    def write(self, name: str, data: bytes) -> None:
        with _translate_errors():
            if self._size(name) != len(data):  # This also detects a silent service promptly.
                store = self.upload_store if len(data) > _MAX_QUICK_UPLOAD else None
                # Parts that are sent together would share a slow link, and all time out. The object appears
                # only when complete.
                obstore.put(store or self.store, self.prefix + name, data, max_concurrency=1)

    def read(self, name: str) -> bytes | None:
        with _translate_errors():
            try:
                return bytes(obstore.get(self.store, self.prefix + name).bytes())
            except FileNotFoundError as error:
                if "<Code>NoSuchBucket</Code>" in str(error):
                    raise
                return None

    def remove(self, name: str) -> None:
        with _translate_errors(), suppress(FileNotFoundError):
            obstore.delete(self.store, self.prefix + name)

    def names(self) -> Iterator[StoredObject]:
        with _translate_errors():
            for page in obstore.list(self.store, self.prefix or None, chunk_size=1_000):
                for meta in page:
                    yield StoredObject(meta["path"].removeprefix(self.prefix), meta["last_modified"])

    def below(self, name: str) -> S3Backend:
        return replace(self, prefix=f"{self.prefix}{name}/")

    def _size(self, name: str) -> int | None:
        try:
            return obstore.head(self.store, self.prefix + name)["size"]
        except FileNotFoundError:
            return None


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except (BaseError, OSError, ValueError) as error:
        # The message names the endpoint and bucket but never the secret. Its first line is enough.
        raise StorageUnavailableError(f"the file store: {str(error).partition(chr(10))[0][:500]}") from error


def open_bucket(
    endpoint: str,
    bucket: str,
    *,
    region: str,
    key: str,
    secret: str,
    session_token: str = "",
    is_virtual_hosted: bool = False,
) -> S3Backend:
    """Return a backend for *bucket* (``name`` or ``name/prefix``) without making any request.

    *endpoint* has the form ``https://host[:port]``. If *key* is empty, obstore obtains and renews the
    credentials of the machine's IAM role. *is_virtual_hosted* puts the bucket's name in the host name.
    """
    name, _, prefix = bucket.partition("/")
    config: S3Config = {
        "endpoint": endpoint.replace("://", f"://{name}.", 1) if is_virtual_hosted else endpoint,
        "region": region,
        "virtual_hosted_style_request": is_virtual_hosted,
        "disable_bulk_delete": True,  # Objects are deleted singly, and some services lack DeleteObjects.
    }
    if key:
        config["access_key_id"], config["secret_access_key"] = key, secret
    if session_token:
        config["session_token"] = session_token
    store, upload_store = (
        S3Store(
            name,
            config=config,
            client_options={
                "allow_http": endpoint.startswith("http://"),
                "connect_timeout": timedelta(seconds=3),
                "read_timeout": read_timeout,
                "timeout": _TRANSFER_TIMEOUT,
            },
            retry_config={"max_retries": RETRIES, "retry_timeout": RETRY_TIMEOUT},
        )
        for read_timeout in (REQUEST_TIMEOUT, _UPLOAD_TIMEOUT)
    )
    return S3Backend(store, f"{prefix}/" if prefix else "", upload_store)
