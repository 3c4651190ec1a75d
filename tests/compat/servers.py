"""`ouro serve` processes whose binary can change from one start to the next."""
import contextlib
import functools
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

import cluster  # noqa: E402

# Responses of other versions, and requests that are wrong on purpose, are not part of the contract.
cluster.Record.path = None

CURRENT = os.path.abspath(cluster.OURO)
# A loopback address for this process alone: other tests cannot take the ports of a stopped node.
HOST = "127.{}.{}.{}".format(*(random.randrange(1, 255) for _ in range(3)))
WAIT_SECONDS = 120
JSON = {"Content-Type": "application/json"}
TRANSPORT_ERRORS = (OSError, http.client.HTTPException)

free_ports, main = cluster.free_ports, cluster.main


def wait_until(holds, what, seconds=WAIT_SECONDS, interval=0.1):
    return cluster.wait_until(holds, seconds, what, interval)


def run(binary, *arguments, cwd=None, stdin=b"", **environment):
    """Runs a command to its end, unaffected by the caller's OURO_* variables."""
    return subprocess.run([binary, *map(str, arguments)], input=stdin, cwd=cwd,
                          capture_output=True, timeout=WAIT_SECONDS, check=False,
                          env=environment_with(environment))


def output_of(process):
    """The standard output of a finished command, which must have succeeded."""
    assert process.returncode == 0, process
    return process.stdout


def temporary_directory(add_cleanup):
    root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-compat-"))
    add_cleanup(shutil.rmtree, root, ignore_errors=True)
    return root


def environment_with(variables):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("OURO_")}
    return {**inherited, **variables}


class Server(cluster.Node):
    """One node. Its configuration, data and log are NAME.toml, NAME and NAME.log in `root`."""

    def __init__(self, root, name, host, port):
        super().__init__(name, host, port)
        self.root, self.peer_port = pathlib.Path(root), port + 1
        self.address = f"{host}:{port}"
        self.config, self.log = self.root / f"{name}.toml", self.root / f"{name}.log"
        self.binary = self.process = None
        self.credentials = {}  # the environment variables that authenticate a command
        self.serving_level = None  # of a golden node, the feature level at which it must serve

    def security_setting(self):
        return f'security_dir = "security/nodes/{self.name}"\n' if self.tls else ""

    def launch(self, binary, *options, **environment):
        self.binary = binary
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [binary, "serve", "--config", self.config.name, *options], cwd=self.root, stdout=log,
                stderr=log, stdin=subprocess.DEVNULL, env=environment_with(environment))

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def is_ready(self):
        try:
            return self.ask("GET", "/readyz").status == 200
        except TRANSPORT_ERRORS:
            return False

    def wait_until_ready(self):
        wait_until(lambda: not self.is_running() or self.is_ready(),
                   lambda: f"{self.name} is ready\n{self.log_tail()}")
        assert self.is_running(), (f"{self.name} exited with {self.process.returncode}\n"
                                   f"{self.log_tail()}")

    def stop(self):
        """Shuts the node down as a service manager does, and requires a clean exit."""
        self.disconnect()
        self.process.send_signal(signal.SIGTERM)
        code = self.process.wait(WAIT_SECONDS)
        assert code == 0, f"{self.name} exited with {code}\n{self.log_tail()}"

    def kill(self):
        self.disconnect()
        if self.is_running():
            self.process.kill()
            self.process.wait()

    def log_tail(self):
        return self.log.read_text(errors="replace")[-3000:]

    def call(self, method, target, document=None):
        """Sends an optional JSON body, requires success, and returns the response's JSON."""
        body, headers = (None, {}) if document is None else (json.dumps(document), JSON)
        response = self.ask(method, target, body, headers)
        assert response.status < 300, f"{method} {target} on {self.name}: {response!r}"
        return response.json() if response.body else None

    def batch(self, operations):
        return self.call("POST", "/v1/batch", {"ops": operations})["results"]

    def command(self, *arguments, **environment):
        """Runs `ouro ARGUMENTS` with this node's binary against this node."""
        return run(self.binary, *arguments, "--node", self.address, **self.credentials, **environment)

    def metric(self, name):
        """The sum of a metric's samples."""
        text = self.ask("GET", "/metrics").body.decode()
        return sum(map(float, re.findall(rf"^{name}(?:\{{.*\}})? (\S+)$", text, re.M)))

    def feature_level(self):
        return self.call("GET", "/v1/cluster")["feature_level"]


def new_servers(root, names, host=HOST, first_port=None):
    """Servers on consecutive pairs of ports, by default free ones."""
    first_port = first_port or free_ports(2 * len(names))
    return [Server(root, name, host, first_port + 2 * i) for i, name in enumerate(names)]


def secure(servers, binary, *options, **environment):
    """Issues certificates from the CA in `root`/security, which is created if necessary.

    Requests are then sent over TLS as the admin, and configurations that are written afterwards turn
    on TLS, authentication and encryption at rest.
    """
    security = servers[0].root / "security"
    if not security.exists():
        output_of(run(binary, "security", "init", "--dir", security, *options, **environment))
    for server in servers:
        output_of(run(binary, "security", "node", server.name, "--host", server.host, "--dir", security,
                      *options, **environment))
        server.tls = cluster.tls_context(security / "ca.crt")
        server.token = (security / "admin.token").read_text().strip()
        server.credentials = {"OURO_CA_FILE": str(security / "ca.crt"),
                              "OURO_TOKEN_FILE": str(security / "admin.token")}


def write_founder_configs(founders, settings="", *, arcs=64, n=3, regions=None):
    """`regions` has the region of each founder, by its name."""
    members = "".join(
        f'\n[[node]]\nid = {i + 1}\nname = "{server.name}"\nhost = "{server.host}"\n'
        f"http_port = {server.port}\npeer_port = {server.peer_port}\n"
        + (f'region = "{regions[server.name]}"\n' if regions else "")
        for i, server in enumerate(founders))
    for server in founders:
        server.config.write_text(
            f'self = "{server.name}"\ndata_dir = "{server.name}"\nloops = 1\n'
            f"{server.security_setting()}{settings}\n"
            f'[cluster]\nid = "c0ffee"\nseed = "5eed"\narcs = {arcs}\nn = {n}\nr = 0\nw = 0\n{members}')


def write_joiner_config(server, member):
    write_single_config(server, f'join = ["{member.host}:{member.peer_port}"]\n')


def write_single_config(server, settings=""):
    """Without `join` among the settings, the node bootstraps a cluster of its own."""
    server.config.write_text(
        f'name = "{server.name}"\ndata_dir = "{server.name}"\nloops = 1\n'
        f'bind = "{server.host}"\nhttp_port = {server.port}\npeer_port = {server.peer_port}\n'
        f"{server.security_setting()}{settings}")


def start(servers, binary, **environment):
    """Starts the servers together and waits until each is ready."""
    for server in servers:
        server.launch(binary, **environment)
    wait_until_started(servers)


def wait_until_started(servers):
    """Waits until each launched server is ready and accepts its token."""
    for server in servers:
        server.wait_until_ready()
    for server in servers:
        if server.token:
            wait_until_accepted(server)


def wait_until_accepted(client):
    """Waits until a node accepts a client's token. A new cluster is ready before it has enrolled one."""
    wait_until(lambda: client.ask("GET", "/v1/auth/whoami").status == 200, f"{client.name} accepts the token")


def start_cluster(add_cleanup, names, binary, is_secure=False):
    """A new, connected cluster in a temporary directory."""
    nodes = new_servers(temporary_directory(add_cleanup), names)
    for node in nodes:
        add_cleanup(node.kill)
    if is_secure:
        secure(nodes, binary)
    if len(nodes) == 1:
        write_single_config(nodes[0])
    else:
        write_founder_configs(nodes)
    start(nodes, binary)
    wait_until_connected(nodes)
    return nodes


def wait_until_available(servers, strong_bucket, scan="snapshot=1"):
    """Waits until every shard of a strong bucket serves through each server."""
    for server in servers:
        wait_until(lambda: server.ask("GET", f"/v1/kv/{strong_bucket}?limit=1&{scan}").status == 200,
                   lambda: f"{strong_bucket} is available on {server.name}\n{server.log_tail()}")


def wait_until_connected(servers):
    """Waits until each server reaches all the others, knows a leader, and has the same epoch."""
    names = {server.name for server in servers}

    def connected():
        states = [server.call("GET", "/v1/cluster") for server in servers]
        return len({state["epoch"] for state in states}) == 1 and all(
            state["metadata"]["leader"] in names
            and names <= {member["name"] for member in state["members"]
                          if member["reachable"] and member["liveness"]["state"] == "alive"}
            for state in states)

    wait_until(connected, lambda: "the nodes reach each other\n" + servers[0].log_tail())


def wait_until_settled(servers):
    """Waits until no server knows of a topology change that runs or is staged."""
    def states():
        return [server.call("GET", "/v1/cluster") for server in servers]

    wait_until(lambda: all(state["change"] is None and not state["staged"] for state in states()),
               lambda: f"the change ends: {states()[-1]}\n{servers[-1].log_tail()}")


def set_bucket(servers, bucket, properties):
    """Sets a bucket's properties, and waits for the topology change that this may start."""
    servers[0].call("PUT", f"/v1/buckets/{bucket}", properties)
    wait_until_settled(servers)
    wait_until_connected(servers)


def wait_until_indexed(server: Server, bucket: str) -> list[dict]:
    """Waits until a bucket has indexes and all are ready, and returns them."""
    def ready() -> list[dict]:
        indexes = server.call("GET", f"/v1/indexes/{bucket}")["indexes"]
        return indexes if all(index["state"] == "ready" for index in indexes) else []

    return wait_until(ready, lambda: f"the indexes of {bucket} are ready\n{server.log_tail()}")


def create_index(servers: list[Server], bucket: str, name: str, definition: dict) -> None:
    servers[0].call("PUT", f"/v1/indexes/{bucket}/{name}", definition)
    wait_until_connected(servers)
    wait_until_indexed(servers[0], bucket)


def wait_until_unreachable(server, seen_from):
    wait_until(lambda: any(member["name"] == server.name and not member["reachable"]
                           for member in seen_from.call("GET", "/v1/cluster")["members"]),
               f"{server.name} is unreachable")


def synchronize(server):
    """Waits until a server has every write that the others have now."""
    def synchronized():
        body = json.dumps({"target": server.name, "timeout_ms": 10000})
        return server.ask("POST", "/v1/hints/sync", body, JSON).status == 200

    wait_until(synchronized, lambda: f"{server.name} has every write\n{server.log_tail()}")


@functools.cache
def highest_level():
    """The highest feature level of the current build, at which its new clusters start."""
    with contextlib.ExitStack() as stack:
        [node] = start_cluster(stack.callback, ["n1"], CURRENT)
        return node.call("GET", "/v1/cluster")["members"][0]["feature_level_max"]


def raise_feature_level(servers, level, *options):
    """Raises the level, retrying until every node's new version is registered. Returns the command."""
    attempts = []

    def raised():
        attempts.append(servers[0].command("cluster", "feature-level", level, *options))
        return attempts[-1].returncode == 0

    wait_until(raised, lambda: f"the feature level is raised: {attempts[-1]}")
    wait_until(lambda: all(server.feature_level() == level for server in servers),
               f"every node reports feature level {level}")
    return attempts[-1]


def findings(server: Server, code: str) -> list[dict]:
    """Those of `ouro doctor` with this code."""
    return [each for each in json.loads(server.command("doctor", "--json").stdout) if each.get("code") == code]


def is_becoming_strict(server: Server, bucket: str) -> bool:
    return any("becoming strict" in text for text in server.call("GET", f"/v1/buckets/{bucket}").get("warnings", []))


def wait_until_strict(servers: list[Server], bucket: str) -> None:
    """Waits until each server knows that the conversion has ended. `bucket` must be one that it converts."""
    for server in servers:
        wait_until(lambda: not is_becoming_strict(server, bucket),
                   lambda: f"{bucket} is strict: {findings(server, 'becoming_strict')}\n{server.log_tail()}")
        assert not server.call("GET", f"/v1/buckets/{bucket}")["sloppy"], f"{bucket} is sloppy on {server.name}"


def sloppy_buckets(server: Server) -> set[str]:
    """The configured ones, and the empty name if the defaults are sloppy."""
    listed = server.call("GET", "/v1/buckets")
    return {each["name"] for each in [*listed["buckets"], {**listed["defaults"], "name": ""}] if each["sloppy"]}
