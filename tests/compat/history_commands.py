"""Runs `ouro backup` and `ouro trigger` of any version on the buckets of history_steps.py."""
import contextlib
import dataclasses
import datetime
import http.server
import json
import pathlib
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence

import servers
from history_steps import BUCKETS, TABLE, steps_by_item
from servers import Server, output_of


def now_us(node: Server) -> int:
    """The cluster's time, apart from that of any write before or after the call."""
    time.sleep(0.01)
    time_us = node.call("GET", "/v1/backup")["time_us"]
    time.sleep(0.01)
    return time_us


def time_text(time_us: int) -> str:
    return (datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=time_us)).isoformat() + "Z"


@contextlib.contextmanager
def running(binary: str, *arguments: object, **environment: str) -> Iterator[None]:
    """Runs a command until the end of the block, and then requires a clean exit."""
    with subprocess.Popen([binary, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          env=servers.environment_with(environment)) as process:
        try:
            yield
            process.terminate()
            assert process.wait(servers.WAIT_SECONDS) == 0, process
        finally:
            process.kill()


@dataclasses.dataclass(frozen=True)
class BackupLog:
    """A destination with a log, as the commands of `binary` see it."""

    binary: str
    destination: Sequence[str | pathlib.Path]  # with its options
    environment: dict[str, str] = dataclasses.field(default_factory=dict)

    def run(self, action: str, *options: object) -> subprocess.CompletedProcess:
        return servers.run(self.binary, "backup", action, *self.destination, *options, "--json", **self.environment)

    def report(self, action: str, *options: object) -> dict:
        return json.loads(output_of(self.run(action, *options)))

    def restore(self, node: Server, at: str, *options: str) -> subprocess.CompletedProcess:
        return self.run("restore", "--at", at, "--yes", "--node", node.address, *options)

    def backup_ids(self) -> list[str]:
        return sorted(backup["id"] for backup in self.report("list")["backups"])

    def following(self, node: Server) -> contextlib.AbstractContextManager[None]:
        pathlib.Path(self.destination[0]).mkdir(exist_ok=True)
        return running(self.binary, "backup", "follow", *self.destination, "--interval", "1s", "--node", node.address,
                       **self.environment)

    def wait_until_past(self, time_us: int) -> None:
        def lagging() -> set[str]:
            intervals = self.report("list").get("intervals", [])
            return BUCKETS.keys() - {each["bucket"] for each in intervals if each["to_us"] > time_us}

        servers.wait_until(lambda: not lagging(), lambda: f"the log has {lagging()} up to {time_us}", interval=0.5)


def restorable_time(node: Server, *logs: BackupLog) -> str:
    """Waits until followed logs can restore every write so far, and returns a time at which they do."""
    # The first wait can end with a read that began before the writes, so only the second is sure to cover them.
    for _ in range(3):
        time_us = now_us(node)
        for log in logs:
            log.wait_until_past(time_us)
    return time_text(time_us)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        records = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"]
        self.server.records += records
        self.send_response_only(200)
        self.end_headers()
        failures = [{"itemIdentifier": record["dynamodb"]["SequenceNumber"]} for record in records]
        self.wfile.write(json.dumps({"batchItemFailures": [] if self.server.accepts else failures}).encode())


@contextlib.contextmanager
def triggering(binary: str, node: Server, accepts: bool, *options: object, **environment: str) -> Iterator[list[dict]]:
    """Runs the trigger with a handler that accepts all records or none. Yields the records that it receives."""
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as handler:
        handler.records, handler.accepts = [], accepts
        threading.Thread(target=handler.serve_forever, args=[0.05]).start()
        try:
            with running(binary, "trigger", TABLE, "--name", "mirror", "--from", "oldest", "--node", node.address,
                         "--url", f"http://127.0.0.1:{handler.server_port}/", *options, **environment):
                yield handler.records
        finally:
            handler.shutdown()


def run_trigger(binary: str, node: Server, last_step: int, **environment: str) -> list[dict]:
    """The records that the trigger delivers from its stored position. Without one, it begins at step 0."""
    with triggering(binary, node, True, **environment) as records:
        servers.wait_until(lambda: all(last_step in steps for steps in steps_by_item(records).values()),
                           lambda: f"step {last_step} is delivered: {steps_by_item(records)}")
    return records
