"""Run MinIO on the loopback interface, in a temporary folder, as an S3 service for tests."""

import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import urlopen

from portal.lib.storage.s3 import S3Backend, open_bucket
from tests.support.programs import require_program
from tests.support.servers import free_port

KEY, SECRET, BUCKET = "portal", "a secret of the tests", "rensho"


@contextmanager
def run_minio() -> Iterator[str]:
    """Start MinIO for the duration of the block and yield the URL of an empty bucket."""
    program = require_program("minio")
    with tempfile.TemporaryDirectory(prefix="rensho-s3-", ignore_cleanup_errors=True) as name:
        folder, port = Path(name), free_port()
        (folder / "data" / BUCKET).mkdir(parents=True)  # MinIO treats a folder as a bucket.
        # Tests must not use the network, so disable the update check.
        env = {
            **os.environ,
            "HOME": name,
            "MINIO_ROOT_USER": KEY,
            "MINIO_ROOT_PASSWORD": SECRET,
            "MINIO_BROWSER": "off",
            "MINIO_UPDATE": "off",
        }
        command = [program, "server", "--address", f"127.0.0.1:{port}", str(folder / "data")]
        with (folder / "log").open("wb") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, cwd=folder, env=env)
        try:
            _wait_until_ready(port, folder / "log", process)
            yield f"http://127.0.0.1:{port}/{BUCKET}"
        finally:
            process.kill()
            process.wait(30)


def _wait_until_ready(port: int, log: Path, process: subprocess.Popen[bytes]) -> None:
    for _ in range(400):
        assert process.poll() is None, log.read_text()[-3000:]
        try:
            with urlopen(f"http://127.0.0.1:{port}/minio/health/ready", timeout=2):
                return
        except OSError:
            time.sleep(0.05)
    raise AssertionError(log.read_text()[-3000:])


def bucket_settings(at: str) -> dict[str, str]:
    """Return the `Settings` arguments for the bucket at this URL."""
    return {"files_at": at, "files_key": KEY, "files_secret": SECRET}


def open_test_bucket(address: str, *, secret: str = SECRET) -> S3Backend:
    endpoint, _, name = address.rpartition("/")
    return open_bucket(endpoint, name, region="us-east-1", key=KEY, secret=secret)
