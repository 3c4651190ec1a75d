"""What the checked load does not cover in a cluster of two versions: large values, rebuilds, clients and backups."""
import hashlib
import sys

import servers
from older_commands import assert_filled, fill
from servers import CURRENT, Server, output_of

BUCKETS = ("plain", "strong")
SIZES = (10, 1500, 150_000)  # in a table file, in a value file, and in several of its chunks
CLIENT = """
import sys, time, ouro
with ouro.Client(sys.argv[1]) as client:
    bucket = client.bucket("routed")
    for number in range(30):
        bucket.put_json(f"k{number}", number)
        assert bucket.get_json(f"k{number}") == number
        time.sleep(0.05)  # the client looks for the members meanwhile
"""


class MixedVersions:
    """A base of test cases. Each test gets three nodes of `release`, of which the first is upgraded."""

    def setUp(self) -> None:
        self.nodes = servers.start_cluster(self.addCleanup, ["n1", "n2", "n3"], self.release.binary)
        self.values: dict[str, bytes] = {}
        servers.set_bucket(self.nodes, "strong", {"conflict": "strong"})
        self.restart(self.nodes[:1], CURRENT)
        self.write("mixed")

    def restart(self, nodes: list[Server], binary: str) -> None:
        for node in filter(Server.is_running, nodes):
            node.stop()
        servers.start(nodes, binary)
        servers.wait_until_connected(self.nodes)
        servers.wait_until_available(self.nodes, "strong")

    def write(self, seed: str) -> None:
        """Replaces all values, through each node in turn."""
        for node in self.nodes:
            for size in SIZES:
                key = f"{node.name}-{size}"
                self.values[key] = hashlib.shake_128((seed + key).encode()).digest(size)
                for bucket in BUCKETS:
                    response = node.put(key, self.values[key], "application/octet-stream", bucket,
                                        "?w=3" if bucket == "plain" else "", Idempotency_Key=seed + key)
                    self.assertLess(response.status, 300, response)

    def assert_readable(self, node: Server, bucket: str, query: str = "") -> None:
        for key, value in self.values.items():
            target = f"/v1/kv/{bucket}/{key}{query}"
            self.assertEqual(node.ask("HEAD", target).headers["content-length"], str(len(value)), target)
            self.assertEqual(node.ask("GET", target, None, {"Range": "bytes=-5"}).body, value[-5:], target)
            self.assertTrue(node.ask("GET", target).body == value, (node.name, target))
        items = node.call("GET", f"/v1/kv/{bucket}")["items"]
        self.assertEqual({item["key"]: item["size"] for item in items},
                         {key: len(value) for key, value in self.values.items()})

    def assert_all_readable(self) -> None:
        for node in self.nodes:
            self.assert_readable(node, "plain", "?r=1")
            for bucket in BUCKETS:
                self.assert_readable(node, bucket)

    def has_value_files_after_compaction(self, node: Server) -> bool:
        output_of(node.command("node", "compact", node.name))
        return any((node.root / node.name).rglob("*.val"))

    def test_large_values_in_value_files_survive_a_downgrade(self) -> None:
        self.assert_all_readable()
        self.restart(self.nodes[1:], CURRENT)
        self.write("upgraded")
        self.assertTrue(all(map(self.has_value_files_after_compaction, self.nodes)))
        self.restart(self.nodes, self.release.binary)
        self.assert_all_readable()

    def test_a_repaired_node_is_rebuilt_from_nodes_of_the_other_version(self) -> None:
        first, *others = self.nodes
        data = first.root / first.name / "data"
        for binary in (CURRENT, self.release.binary):
            output_of(first.command("node", "compact"))
            first.stop()
            max(data.glob("*.sst"), key=lambda file: file.stat().st_size).unlink()
            output_of(servers.run(binary, "engine", "repair", data, "--yes"))
            self.restart([first], binary)
            self.assert_readable(first, "plain", "?r=1")
            self.restart([node for node in others if node.binary != CURRENT], CURRENT)

    def test_commands_of_both_versions_and_the_current_client_work_through_each_version(self) -> None:
        commands = [
            ("cluster", "status"), ("node", "list"), ("bucket", "list"), ("bucket", "show", "plain"),
            ("top", "--count", 1), ("hints", "sync", "n3"), ("repair", "status"), ("ring", "locate", "plain", "k"),
            ("put", "plain", "k", "v"), ("del", "plain", "k"), ("scan", "plain"), ("export", "plain"),
            ("index", "create", "plain", "by-n", "n"), ("index", "list", "plain"),
            ("bucket", "set", "plain", "siblings_max=9"), ("user", "set", "ann", "monitor"),
            ("query", "plain", "by-n", '{"count":true}')]
        for node in self.nodes[:2]:
            for binary in (CURRENT, self.release.binary):
                for command in commands:
                    with self.subTest(node=node.name, binary=binary, command=command):
                        output_of(servers.run(binary, *command, "--node", node.address))
            output_of(servers.run(sys.executable, "-Bc", CLIENT, node.address,
                                  PYTHONPATH=str(servers.ROOT / "clients/python/src")))


class ExchangedBackups:
    """A base of test cases for the command and the nodes of `release`."""

    def test_backups_pass_between_the_release_and_the_current_build(self) -> None:
        old, [source] = self.release.binary, servers.start_cluster(self.addCleanup, ["n1"], self.release.binary)
        source.stop()
        servers.start([source], CURRENT)
        fill(source)
        destination = source.root / "backups"
        for creator, restorer, server in ((old, old, old), (old, old, CURRENT), (old, CURRENT, old),
                                          (CURRENT, old, old)):
            with self.subTest(creator=creator, restorer=restorer, server=server):
                output_of(servers.run(creator, "backup", "create", destination, "--node", source.address))
                [target] = servers.start_cluster(self.addCleanup, ["n1"], server)
                output_of(servers.run(restorer, "backup", "restore", destination, "--users", "--node", target.address))
                assert_filled(self, target)
                target.stop()
