"""``python -m tests.api.conformance [CASES [EMPTY_DATABASE_URL]]``: run Schemathesis with all checks.

It runs with successive seeds until CASES (default 20,000) have been tried. It prints each operation's status
codes, because a run in which every request is rejected would find nothing.
"""

import json
import logging
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import count
from pathlib import Path

from flask import Flask
from werkzeug.exceptions import HTTPException

from portal.api.rest.operations import IDEMPOTENCY_KEY_PATTERN
from portal.api.v1 import OPERATIONS
from portal.core.ids import new_id
from tests.api import scenario
from tests.support.actors import system_now

MAX_SECONDS = 2.0
"""Maximum seconds for any request in the long run."""
SETTINGS = """
[checks]
# The schema cannot express a check digit (422) or a version (412). Schema-valid data must never get a 400,
positive_data_acceptance.expected-statuses = ["2xx", 404, 409, 412, 422]
# and schema-invalid data must never reach a use case (409, 422).
negative_data_rejection.expected-statuses = [400, 401, 404, 405, 415, 428]
missing_required_header.expected-statuses = [401, 428]
"""


@dataclass
class Counts:
    """The number of Schemathesis cases, and the response statuses by operation."""

    cases: int = 0
    slowest: tuple[float, str] = (0.0, "")
    """Seconds and operation name."""
    statuses: defaultdict[str, Counter[int]] = field(default_factory=lambda: defaultdict(Counter))

    @property
    def succeeded(self) -> set[str]:
        return {name for name in OPERATIONS if any(status < 300 for status in self.statuses[name])}

    def __str__(self) -> str:
        lines = [f"{name:20} {dict(sorted(self.statuses[name].items()))}" for name in OPERATIONS]
        totals = sum(self.statuses.values(), Counter())
        lines.append(f"{self.cases} cases, {totals.total()} requests: {dict(sorted(totals.items()))}")
        lines.append("the slowest took {:.2f} s: {}".format(*self.slowest))
        return "\n".join(
            [*lines, f"{len(self.succeeded)} of {len(OPERATIONS)} operations succeeded at least once"]
        )


def _counting_middleware(app: Flask, counts: Counts):
    numbers = count()

    def application(environ, start):
        number, name, started = next(numbers), "", time.monotonic()
        environ["REMOTE_ADDR"] = f"127.1.{number // 250 % 250}.{1 + number % 250}"  # Avoids rate limits.
        if number % 10 and re.fullmatch(IDEMPOTENCY_KEY_PATTERN, environ.get("HTTP_IDEMPOTENCY_KEY", "")):
            # Schemathesis reuses a few keys, which would only replay.
            environ["HTTP_IDEMPOTENCY_KEY"] = new_id()
        with suppress(HTTPException):
            name = app.url_map.bind_to_environ(environ).match()[0].removeprefix("v1.")

        def record_status(status, *more):
            counts.statuses["" if environ["REQUEST_METHOD"] == "OPTIONS" else name][int(status[:3])] += 1
            counts.slowest = max(counts.slowest, (time.monotonic() - started, name))
            return start(status, *more)

        return app(environ, record_status)

    return application


def _settings() -> str:
    """Return the Schemathesis configuration, which mixes real values with generated ones."""
    past, soon = system_now().at, system_now().at + timedelta(days=5)
    dictionaries = {f"path.{part}": values for part, values in scenario.list_path_values().items()}
    dictionaries |= {f"body.{name}": [past.isoformat()] for name in ("at", "captured_at", "received_at")}
    dictionaries |= {
        "header.If-Match": ["*"],
        "body.deadline": [soon.isoformat()],
        "body.brief": [scenario.brief()],
    }
    dictionaries |= {
        "body.file.content": ["bmFtZSxjYXRlZ29yeQpLdW1vIFRveXMsZmlsbQo="],
        "body.rule": ["1", "2/3"],
    }
    lines = [
        f"[dictionaries.d{n}]\nvalues = {json.dumps(values, ensure_ascii=False)}"
        for n, values in enumerate(dictionaries.values())
    ]
    bindings = [
        f'"{name}" = {{ dictionary = "d{n}", probability = 0.8 }}' for n, name in enumerate(dictionaries)
    ]
    return "\n".join([SETTINGS, *lines, "[parameters]", *bindings])


def run(app: Flask, folder: Path, counts: Counts, *options: str) -> subprocess.CompletedProcess[str]:
    """Run Schemathesis once against *app* on loopback, and add the results to *counts*."""
    (folder / "schemathesis.toml").write_text(_settings(), "utf-8")
    with scenario.serve_app(_counting_middleware(app, counts)) as url:
        result = subprocess.run(
            [
                Path(sys.executable).with_name("schemathesis"), "run", f"{url}/api/v1/openapi.json", "--checks=all",
                f"--header=Authorization: Bearer {scenario.token().secret}", "--no-color", "--no-shrink",
                "--generation-database=none", "--suppress-health-check=all", *options,
            ],
            cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=3_000, check=False,
        )  # fmt: skip
    counts.cases += sum(map(int, re.findall(r"(\d+) generated", result.stdout)))
    return result


def main(cases: str = "20000", url: str = "") -> int:
    counts, failed, seeds = Counts(), 0, count(1)
    logging.getLogger("portal.security").setLevel(logging.ERROR)
    with tempfile.TemporaryDirectory() as folder:
        app = scenario.create_api_app(Path(folder), url)
        while counts.cases < int(cases) and not failed:
            result = run(
                app,
                Path(folder),
                counts,
                f"--seed={next(seeds)}",
                f"--max-examples={max(1, (int(cases) - counts.cases) // 150)}",
            )
            print(result.stdout, flush=True)
            failed = result.returncode
    failed = failed or int(counts.slowest[0] > MAX_SECONDS)
    print(counts, "FAILED: see above" if failed else "0 failures", sep="\n")
    return failed


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
