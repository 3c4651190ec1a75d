"""A golden cluster that was killed while a node had part of an arc: how it is written, and its checks.

n2 is replacing n1, the only other node, so in the end it serves exactly what it has received.
"""
import servers
from golden_cluster import golden_servers
from releases import Release
from servers import CURRENT, output_of
from stored_values import query_keys, scan_values

NAMES = ["n1", "n2"]
BUCKET = "moved"
# The keys share a placement prefix, and hence an arc.
KEYS = [f"a/{number:04}" for number in range(3000)]


def values_of(release: Release) -> dict[str, str]:
    """If the release has indexes, every tenth value is an indexed JSON object."""
    return {key: f'{{"n":{number}}}' if release.has_indexes and number % 10 == 0 else str(number)
            for number, key in enumerate(KEYS)}


def send(node, operations):
    for first in range(0, len(operations), 500):
        results = node.batch([{"bucket": BUCKET, **operation} for operation in operations[first:first + 500]])
        assert all(result["status"] < 300 for result in results), results


def stored_keys(binary, node, table):
    """The keys of a table of a stopped node."""
    dump = servers.run(binary, "engine", "dump", node.root / node.name / "data", "--table", table, "--keys-only")
    return output_of(dump).decode().splitlines()


def write_cluster(release, binary, nodes, output, clock):
    source, receiver = nodes
    servers.write_founder_configs([source], arcs=8, n=1)
    servers.start([source], binary, **clock)
    source.call("PUT", f"/v1/buckets/{BUCKET}", {"placement": "/"})
    send(source, [{"op": "put", "key": key, "value": value} for key, value in values_of(release).items()])
    if release.has_indexes:
        servers.create_index([source], BUCKET, "descending", {"fields": ["-n"]})
    output_of(source.command("node", "compact", source.name))
    servers.write_joiner_config(receiver, source)
    servers.start([receiver], binary, OURO_TRANSFER_MIB_PER_SECOND="1", **clock)
    servers.wait_until_connected(nodes)
    source.call("POST", "/v1/cluster/stage", {"action": "leave", "node": source.name})
    source.call("POST", "/v1/cluster/commit", {"plan": source.call("POST", "/v1/cluster/plan")["hash"]})

    def has_keys():
        """Release 0.3.0 reports no progress within an arc."""
        return any(KEYS[0].encode() in log.read_bytes() for log in (receiver.root / receiver.name).glob("data/*.wal"))

    servers.wait_until(has_keys, "the receiver has its first keys", interval=0.005)
    receiver.kill()
    received = len(stored_keys(binary, receiver, "data"))
    assert 0 < received < len(KEYS), f"the receiver has {received} keys: record again"
    return {"received": received}


def wait_for_source(source, holds, what):
    """The source exits once the transfer has ended, which can be at any time. Any other exit fails."""
    def holds_or_has_left():
        if not source.is_running():
            assert source.process.returncode == 0, f"exit code {source.process.returncode}\n{source.log_tail()}"
            return True
        try:
            return holds()
        except servers.TRANSPORT_ERRORS:
            return False

    servers.wait_until(holds_or_has_left, lambda: f"{what}\n{source.log_tail()}")


class Transfer:
    """Checks of the interrupted transfer of `release`."""

    old_nodes = ()  # the names of those that still run the release

    def test_the_transfer_finishes_with_every_key_and_with_the_writes_made_meanwhile(self):
        nodes = source, receiver = golden_servers(self.release, self.addCleanup, "transfer")
        self.assertEqual(len(stored_keys(CURRENT, receiver, "data")), self.release.expected["transfer"]["received"])
        for node in nodes:
            node.launch(self.release.binary if node.name in self.old_nodes else CURRENT,
                        OURO_TRANSFER_MIB_PER_SECOND="1")
        wait_for_source(source, source.is_ready, "the source is ready")
        receiver.wait_until_ready()
        self.assertEqual(receiver.feature_level(), self.release.serving_level)
        expected = values_of(self.release)
        for deleted, replaced in zip(KEYS[::500], KEYS[1::500]):
            servers.wait_until(lambda: receiver.delete(deleted, BUCKET).status in (204, 404), "a delete succeeds")
            servers.wait_until(lambda: receiver.put(replaced, b"new", bucket=BUCKET).status < 300, "a put succeeds")
            del expected[deleted]
            expected[replaced] = "new"
        servers.wait_until_settled([receiver])
        self.assertEqual(set(receiver.call("GET", "/v1/ring")["owners"]), {receiver.name})
        self.assertEqual(scan_values(receiver, BUCKET), expected)
        if self.release.has_indexes:
            self.assertEqual(query_keys(receiver, f"{BUCKET}/descending", {}),
                             [key for key in reversed(KEYS[::10]) if key in expected])
