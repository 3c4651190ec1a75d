"""Real nodes for bench/growth, and their topology changes."""
import contextlib
import dataclasses
import json
import pathlib
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/integration"))
import cluster as harness  # noqa: E402

OURO: str = harness.OURO
POLL_SECONDS = 0.1
STEP_SECONDS_MAX = 120  # for a step whose duration does not depend on the data
TRANSFER_SECONDS_MAX = 6 * 3600
ESTIMATE_INTERVAL = 10
ESTIMATE_WARM_UP = 60


class Failure(Exception):
    """The benchmark cannot continue, or it found wrong data."""


def use_binary(path: str) -> None:
    """For the servers and commands that start from now on."""
    harness.OURO = path


class Server:
    """One `ouro serve` on loopback. request() may be called from any thread."""

    def __init__(self, name: str, root: pathlib.Path, flags: Sequence[str]) -> None:
        self.name, self.directory = name, root / name
        self.runner = harness.Process(name, self.directory)
        self.port: int = self.runner.node.port
        self.peer_port = int(self.runner.peer.split(":")[1])
        self.runner.arguments = ["serve", "--data-dir", str(self.directory), *flags]

    def listen_flags(self) -> list[str]:
        return ["--name", self.name, "--http-port", str(self.port), "--peer-port", str(self.peer_port)]

    def launch(self, *flags: str) -> None:
        """Starts the process without waiting. The flags also apply to later starts."""
        self.runner.arguments += flags
        self.runner.launch()

    def pid(self) -> int | None:
        """None unless the process runs."""
        process = self.runner.process
        return process.pid if process is not None and process.poll() is None else None

    def is_ready(self) -> bool:
        return self.runner.is_ready()

    def stop(self) -> None:
        self.runner.stop()

    def kill(self) -> None:
        self.runner.stop(signal.SIGKILL)

    def request(self, method: str, path: str, body: bytes | None = None) -> bytes:
        """The body of a successful response. Repeats the request while the node is busy or unreachable."""
        deadline = time.monotonic() + STEP_SECONDS_MAX
        while True:
            client = self.runner.node.clone()
            try:
                response = client.ask(method, path, body)
                if response.status in (200, 201, 204):
                    return response.body
                problem, retryable = repr(response), response.status in (429, 503, 504)
            except OSError as error:
                problem, retryable = repr(error), self.pid() is not None
            finally:
                client.disconnect()
            if not retryable or time.monotonic() > deadline:
                raise Failure(f"{method} {path[:100]} on {self.name}: {problem}\n{self.runner.text()}")
            time.sleep(POLL_SECONDS)

    def document(self, path: str) -> Any:
        return json.loads(self.request("GET", path))

    def repair_status(self) -> Any:
        return self.document(f"/v1/anti-entropy?node={self.name}")["nodes"][0]

    def metric(self, series: str) -> float:
        for line in self.request("GET", "/metrics").decode().splitlines():
            if line.startswith(series + " "):
                return float(line.split()[-1])
        raise Failure(f"{self.name} does not export {series}")

    def command(self, *words: object) -> bytes:
        """The output of `ouro WORDS`. Repeats a failed command, because an election may be in progress."""
        deadline = time.monotonic() + STEP_SECONDS_MAX
        while True:
            done = harness.run_ouro(*words, "--node", f"127.0.0.1:{self.port}", timeout=TRANSFER_SECONDS_MAX)
            if done.returncode == 0:
                return done.stdout
            if done.returncode == 2 or time.monotonic() > deadline:
                raise Failure(f"ouro {' '.join(map(str, words))}: {done.stderr.decode()}")
            time.sleep(1)


@dataclasses.dataclass
class Timeline:
    """The duration of a topology change, and pairs of elapsed and estimated remaining seconds."""
    seconds: float = 0
    estimates: list[tuple[float, float]] = dataclasses.field(default_factory=list)

    def estimate_error(self) -> float | None:
        """The largest factor between estimated and actual remaining time, after the warm-up and before the
        last interval. None if there is no such estimate."""
        ratios = [max(left, 1) / (self.seconds - at) for at, left in self.estimates
                  if ESTIMATE_WARM_UP <= at <= self.seconds - ESTIMATE_INTERVAL]
        return max((max(ratio, 1 / ratio) for ratio in ratios), default=None)


class Cluster:
    """Servers n1, n2, ... under one directory, all with the same flags."""

    def __init__(self, root: pathlib.Path, flags: Sequence[str]) -> None:
        self.root, self.flags = root, flags
        self.servers: list[Server] = []
        self.environment: dict[str, str] = {}  # additional variables of new servers

    def create(self) -> Server:
        self.servers.append(Server(f"n{len(self.servers) + 1}", self.root, self.flags))
        self.servers[-1].runner.environment = self.environment
        return self.servers[-1]

    def running(self) -> list[Server]:
        return [server for server in self.servers if server.pid() is not None]

    def contact(self) -> Server:
        return self.running()[0]

    def wait(self, holds: Callable[[], bool], what: str, seconds: float = STEP_SECONDS_MAX) -> None:
        """Polls less often as time passes, and fails at once if a server has crashed."""
        began = time.monotonic()
        while not holds():
            for server in self.servers:
                if server.runner.process is not None and (code := server.runner.process.poll()):
                    raise Failure(f"{server.name} exited with code {code}:\n{server.runner.text()}")
            elapsed = time.monotonic() - began
            if elapsed > seconds:
                raise Failure(f"not within {seconds} s: {what}")
            time.sleep(min(max(POLL_SECONDS, elapsed / 50), 1))

    def bootstrap(self, count: int, arcs: int) -> list[Server]:
        servers = [self.create() for _ in range(count)]
        tables = f'[cluster]\nid = "{servers[0].port:016x}"\nseed = "1"\narcs = {arcs}\n'
        for number, server in enumerate(servers, 1):
            tables += (f'[[node]]\nid = {number}\nname = "{server.name}"\nhost = "127.0.0.1"\n'
                       f"http_port = {server.port}\npeer_port = {server.peer_port}\n")
        for server in servers:
            config = self.root / f"{server.name}.toml"
            config.write_text(f'self = "{server.name}"\n{tables}')
            server.launch("--config", str(config))
        self.wait(lambda: all(server.is_ready() for server in servers), "the initial members serve")
        return servers

    def stage_join(self, *flags: str) -> Server:
        contact, server = self.contact(), self.create()
        server.launch(*server.listen_flags(), "--join", contact.runner.peer, *flags)
        self.wait(lambda: server.is_ready() and server.name in
                  [member["name"] for member in contact.document("/v1/cluster")["members"]], f"{server.name} joins")
        return server

    def stage_replacement(self, victim: Server) -> Server:
        """Kills a server, declares it lost, and returns its replacement."""
        victim.kill()
        self.contact().command("cluster", "lost", victim.name, "--yes")
        server = self.stage_join()
        self.contact().command("cluster", "replace", victim.name, "--with", server.name)
        return server

    def plan(self) -> Any:
        return json.loads(self.contact().command("cluster", "plan", "--json"))

    def commit(self, plan: Any) -> None:
        self.contact().command("cluster", "commit", "--yes", "--plan", plan["hash"])

    def is_stable(self) -> bool:
        return self.contact().document("/v1/cluster")["change"] is None

    def follow(self, progress: Callable[[float, Any], None] = lambda elapsed, remaining: None) -> Timeline:
        """Waits for the running change, and passes `remaining` of /v1/transfers to `progress` at intervals."""
        began, timeline, due = time.monotonic(), Timeline(), float(ESTIMATE_INTERVAL)

        def is_done() -> bool:
            nonlocal due
            timeline.seconds = time.monotonic() - began
            if self.is_stable():
                return True
            if timeline.seconds >= due:
                due = timeline.seconds + ESTIMATE_INTERVAL
                remaining = self.contact().document("/v1/transfers")["remaining"]
                if remaining["seconds"] is not None:
                    timeline.estimates.append((timeline.seconds, remaining["seconds"]))
                progress(timeline.seconds, remaining)
            return False

        self.wait(is_done, "the change ends", TRANSFER_SECONDS_MAX)
        return timeline


@contextlib.contextmanager
def temporary_cluster(flags: Sequence[str], parent: pathlib.Path | None = None) -> Iterator[Cluster]:
    """An empty cluster whose processes and files are removed afterwards."""
    with tempfile.TemporaryDirectory(prefix="ouro-growth-", dir=parent) as root:
        cluster = Cluster(pathlib.Path(root), flags)
        try:
            yield cluster
        finally:
            for server in cluster.servers:
                server.kill()
