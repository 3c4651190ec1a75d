"""The orders that the index benchmarks store, and their requests to a server."""
import hashlib
import json
import pathlib
import sys
import time
from collections.abc import Callable, Mapping
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))
import cluster  # noqa: E402

harness = cluster

Order = dict[str, Any]
STEP_SECONDS_MAX = 1800


def order(number: int, customers: int) -> Order:
    """About 290 bytes of JSON. A higher number is a later order."""
    noise = hashlib.sha512(str(number).encode()).hexdigest()
    return {"customer": f"c{number % customers:06}", "at": f"2026-01-01T00:00:00.{number:09}Z", "status": "paid",
            "total": number % 997, "items": [{"sku": noise[:8], "quantity": 1}, {"sku": noise[8:16], "quantity": 2}],
            "note": noise[16:]}


def wait(holds: Callable[[], bool], what: str) -> None:
    """Polls rarely, because the server's CPU time includes the polls."""
    deadline = time.monotonic() + STEP_SECONDS_MAX
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"not within {STEP_SECONDS_MAX} s: {what}")
        time.sleep(0.25)


def call(node: Any, method: str, path: str, body: object = None, headers: Mapping[str, str] | None = None) -> Any:
    """The JSON of a successful response."""
    response = node.ask(method, path, None if body is None else json.dumps(body),
                        {"Content-Type": "application/json", **(headers or {})})
    if response.status >= 300:
        sys.exit(f"{method} {path}: {response!r}")
    return response.json() if response.body else None
