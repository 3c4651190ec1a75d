"""Private copies of a release's golden cluster, and the clock that it runs on."""
import pathlib
import re
import shutil
import time
from collections.abc import Iterable

import servers
from releases import REMOVED_SETTINGS

NAMES = ["n1", "n2", "n3"]
WRITTEN_AT = 1_735_689_600  # 2025-01-01, by the clocks of the nodes that wrote it
LONGEST_TTL = 999_999_999
# A restarted node dials its former addresses. These ports are above those that other tests choose
# and those that Linux gives to clients.
FIRST_PORT = 61770
# What the bucket `events` has after the recorded watch cursor.
CHANGES = {"log0": "put", "log1": "put", "log2": "put", "log3": "put", "table0": "delete"}

# A node that is started under libfaketime hangs.
CLOCK_SOURCE = """\
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && clock == CLOCK_REALTIME) now->tv_sec += SHIFT;
  return result;
}
time_t time(time_t* copy) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return copy ? (*copy = now.tv_sec) : now.tv_sec;
}
"""


def clock_set_to(unix_seconds: int, directory: pathlib.Path) -> dict[str, str]:
    """Builds a library that shifts the wall clock, and returns the variable that loads it."""
    source, library = directory / "clock.c", directory / "clock.so"
    source.write_text(CLOCK_SOURCE)
    servers.output_of(servers.run("cc", "-shared", "-fPIC", f"-DSHIFT={unix_seconds - int(time.time())}",
                                  source, "-o", library))
    return {"LD_PRELOAD": str(library)}


def without_settings(config: str, names: Iterable[str]) -> str:
    for name in names:
        config = re.sub(rf"(?m)^{name} *=.*\n", "", config)
    return config


def copy_golden(release, add_cleanup, folder="."):
    """A private copy, without removed settings. git does not keep the permissions that a node requires."""
    root = shutil.copytree(release.cluster / folder, servers.temporary_directory(add_cleanup) / "cluster")
    for path in (root, *root.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)
    for config in root.glob("*.toml"):
        config.write_text(without_settings(config.read_text(), REMOVED_SETTINGS))
    return root


def golden_servers(release, add_cleanup, folder="."):
    """The stopped nodes of a private copy, on free ports. `folder` selects another cluster than the main one."""
    root = copy_golden(release, add_cleanup, folder)
    nodes = servers.new_servers(root, sorted(path.stem for path in root.glob("n?.toml")))
    shift = nodes[0].port - int(re.search(r"http_port = (\d+)", nodes[0].config.read_text())[1])
    for node in nodes:
        add_cleanup(node.kill)
        node.serving_level = release.serving_level
        config = node.config.read_text().replace("127.0.0.1", node.host)
        config = re.sub(r"(?<=_port = )\d+|(?<=\d:)\d+", lambda old: str(int(old[0]) + shift), config)
        node.config.write_text((renew_certificate(node) if "security_dir" in config else "") + config)
    return nodes


def renew_certificate(node):
    """Issues a certificate for the node's new address from the golden CA.

    Returns the settings that keep the golden one towards peers, whose metadata has its key.
    """
    shutil.copytree(node.root / "security" / "nodes" / node.name, node.root / f"{node.name}-peer")
    servers.secure([node], servers.CURRENT)
    return f'peer_cert_file = "{node.name}-peer/node.crt"\npeer_key_file = "{node.name}-peer/node.key"\n'


def start_golden(nodes: list[servers.Server], **environment: str) -> None:
    """Starts golden nodes together on the current build."""
    for node in nodes:
        node.launch(servers.CURRENT, **environment)
    wait_until_serving(nodes)


def wait_until_serving(nodes: list[servers.Server]) -> None:
    """Waits for launched golden nodes. A level below the base level rises to it by itself, and no further."""
    servers.wait_until_started(nodes)
    servers.wait_until_connected(nodes)
    levels = {node.feature_level() for node in nodes}
    assert levels == {nodes[0].serving_level}, f"the nodes serve at feature levels {levels}"


def response_to(node: servers.Server, probe: str) -> servers.cluster.Answer | None:
    """None while the port is closed."""
    assert node.is_running(), node.log_tail()
    try:
        return node.ask("GET", probe)
    except servers.TRANSPORT_ERRORS:
        return None


def awaited_by(node: servers.Server) -> set[str]:
    """The other members that a waiting node names. Empty without a leader, because none can then register."""
    response = response_to(node, "/readyz")
    if not response or response.status != 503 or b"cluster recover" in response.body:
        return set()
    return set(re.findall(r"\bn\d\b", response.body.decode())) - {node.name}


def launch_without(missing: servers.Server, nodes: list[servers.Server], binary: str = servers.CURRENT,
                   **environment: str) -> None:
    """Launches the other nodes, and waits until they have registered and lack only `missing`."""
    others = [node for node in nodes if node is not missing]
    for node in others:
        node.launch(binary, **environment)
    for node in others:
        servers.wait_until(lambda: awaited_by(node) == {missing.name},
                           lambda: f"{node.name} waits for {missing.name} alone\n{node.log_tail()}")


def follow_watch(node, bucket, cursor, count):
    """The last event of each key after a cursor, once there are `count` keys."""
    events = {}

    def poll():
        nonlocal cursor
        changes = node.call("GET", f"/v1/watch/{bucket}?feed=longpoll&timeout=5000&since={cursor}")
        assert not changes["resync"], changes
        events.update((event["key"], event["event"]) for event in changes["events"])
        cursor = changes["cursor"]
        return len(events) >= count

    servers.wait_until(poll, lambda: f"the watch yields {count} keys: {events}")
    return events
