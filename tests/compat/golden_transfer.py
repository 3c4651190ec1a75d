"""A golden cluster that was killed while a node had part of an arc: how it is written, and its checks.

n2 is replacing n1, the only other node, so in the end it serves exactly what it has received.
"""
import servers
from golden_cluster import golden_servers
from servers import CURRENT, output_of
from stored_values import scan_values

NAMES = ["n1", "n2"]
BUCKET = "moved"
# The keys share a placement prefix, and hence an arc.
VALUES = {f"a/{number:04}": str(number) for number in range(3000)}


def send(node, operations):
    for first in range(0, len(operations), 500):
        results = node.batch([{"bucket": BUCKET, **operation} for operation in operations[first:first + 500]])
        assert all(result["status"] < 300 for result in results), results


def stored_keys(binary, node, table):
    """The keys of a table of a stopped node."""
    dump = servers.run(binary, "engine", "dump", node.root / node.name / "data", "--table", table, "--keys-only")
    return output_of(dump).decode().splitlines()


def write_cluster(binary, nodes, output, clock):
    source, receiver = nodes
    servers.write_founder_configs([source], arcs=8, n=1)
    servers.start([source], binary, **clock)
    source.call("PUT", f"/v1/buckets/{BUCKET}", {"placement": "/"})
    send(source, [{"op": "put", "key": key, "value": value} for key, value in VALUES.items()])
    output_of(source.command("node", "compact", source.name))
    servers.write_joiner_config(receiver, source)
    servers.start([receiver], binary, OURO_TRANSFER_MIB_PER_SECOND="1", **clock)
    servers.wait_until_connected(nodes)
    source.call("POST", "/v1/cluster/stage", {"action": "leave", "node": source.name})
    source.call("POST", "/v1/cluster/commit", {"plan": source.call("POST", "/v1/cluster/plan")["hash"]})

    def has_keys():
        """The release reports no progress within an arc."""
        return any(BUCKET.encode() in log.read_bytes() for log in (receiver.root / receiver.name).glob("data/*.wal"))

    servers.wait_until(has_keys, "the receiver has its first keys")
    receiver.kill()
    received = len(stored_keys(binary, receiver, "data"))
    assert 0 < received < len(VALUES), f"the receiver has {received} keys: record again"
    return {"received": received}


class Transfer:
    """Checks of the interrupted transfer of `release`."""

    old_nodes = ()  # the names of those that still run the release
    raises_level = False

    def test_the_transfer_finishes_with_every_key_and_with_the_writes_made_meanwhile(self):
        nodes = source, receiver = golden_servers(self.release, self.addCleanup, "transfer")
        self.assertEqual(len(stored_keys(CURRENT, receiver, "data")), self.release.expected["transfer"]["received"])
        servers.start_each({node: self.release.binary if node.name in self.old_nodes else CURRENT for node in nodes},
                           OURO_TRANSFER_MIB_PER_SECOND="1")
        if self.raises_level:
            servers.raise_feature_level(nodes[::-1], servers.highest_level())
        expected = dict(VALUES)
        for deleted, replaced in zip(list(VALUES)[::500], list(VALUES)[1::500]):
            servers.wait_until(lambda: receiver.delete(deleted, BUCKET).status in (204, 404), "a delete succeeds")
            servers.wait_until(lambda: receiver.put(replaced, b"new", bucket=BUCKET).status < 300, "a put succeeds")
            del expected[deleted]
            expected[replaced] = "new"
        servers.wait_until_settled([receiver])
        self.assertEqual(set(receiver.call("GET", "/v1/ring")["owners"]), {receiver.name})
        self.assertEqual(scan_values(receiver, BUCKET), expected)
