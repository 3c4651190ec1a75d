"""What the dashboard reads from real nodes: bucket sizes, and the history of failed nodes."""
import os
import pathlib
import time

import cluster
from access_test import Users, send
from cluster import ClusterTest, wait_until

STRONG = {"conflict": "strong", "shards": 8}


def size(node, bucket):
    return node.ask("GET", f"/v1/buckets/{bucket}/size").json()


def fill(node, bucket, count):
    """Each key with its value has 100 bytes."""
    for number in range(count):
        wait_until(lambda: node.put(f"k{number:03}", b"x" * 96, bucket=bucket).status < 300, 60, "a write")


def wait_for_size(node, bucket, keys):
    wanted = {"bucket": bucket, "keys": keys, "bytes": keys * 100, "accuracy": "counted", "partial": False}
    wait_until(lambda: size(node, bucket) == wanted, 60, f"{bucket} has {keys} keys")


class Sizes(ClusterTest):
    size = 4

    def test_each_key_is_counted_once_whatever_the_replicas(self):
        node = self.cluster.nodes[0]
        for bucket, properties in ("single", {"n": 1}), ("triple", {"n": 3}), ("strong", STRONG):
            self.assertEqual(send(node, "PUT", f"/v1/buckets/{bucket}", properties).status, 201)
            fill(node, bucket, 40)
            self.assertLess(node.delete("k000", bucket).status, 300)
            wait_for_size(node, bucket, 39)

    def test_a_truncated_bucket_is_empty(self):
        node = self.cluster.nodes[0]
        fill(node, "truncated", 5)
        wait_for_size(node, "truncated", 5)
        self.assertEqual(node.ask("DELETE", "/v1/buckets/truncated?keep=properties").status, 204)
        wait_for_size(node, "truncated", 0)


class StrongSize(ClusterTest):
    size = 1

    def test_a_leader_does_not_read_its_shard_again_after_a_write(self):
        node, value_bytes, large = self.cluster.nodes[0], 200_000, 30
        self.assertEqual(send(node, "PUT", "/v1/buckets/strong", {**STRONG, "shards": 1}).status, 201)

        def put(key, value):
            wait_until(lambda: node.put(key, value, bucket="strong").status < 300, 60, "a write")

        def bytes_read():
            return int(pathlib.Path(f"/proc/{self.cluster.pid(node.name)}/io").read_text().split()[1])

        for number in range(large):
            put(f"k{number:02}", os.urandom(value_bytes - 3))
        compacted = cluster.run_ouro("node", "compact", node.name, "--node", f"127.0.0.1:{node.port}")
        self.assertEqual(compacted.returncode, 0, compacted.stderr)
        reads = []
        for _ in range(3):  # other background work may read during one of them
            before = bytes_read()
            put("a", b"small")
            time.sleep(4)
            reads.append(bytes_read() - before)
        self.assertLess(min(reads), large * value_bytes / 4)
        wait_until(lambda: size(node, "strong")["bytes"] == large * value_bytes + 6, 60, "the size is exact")


class SizePermissions(Users, ClusterTest):
    size = 1
    secure = True

    def test_a_size_needs_monitor_or_list_on_the_whole_bucket(self):
        self.admin = self.cluster.nodes[0]
        for status, user in ((200, self.add_user("watcher", role="monitor")),
                             (200, self.add_user("lister", [{"bucket": "shared", "verbs": ["list"]}])),
                             (403, self.add_user("writer", [{"bucket": "shared", "verbs": ["write"]}])),
                             (403, self.add_tenant("tenant"))):
            self.expect(status, self.as_user(user["token"]).ask("GET", "/v1/buckets/shared/size"))


class NodeFailure(ClusterTest):
    def seconds_of_n3(self):
        """The seconds in which the cluster's history has writes through n3."""
        nodes = self.cluster.nodes[0].ask("GET", "/v1/history?series=put").json()["nodes"]
        sources = [*nodes, *(copy for node in nodes for copy in node.get("copies", []))]
        return {second for source in sources if source["node"] == "n3" and "t" in source
                for second, rate in zip(source["t"], source["series"]["put"]) if rate > 0}

    def test_a_killed_node_keeps_its_history_and_the_others_still_report_sizes(self):
        n1, n3 = self.cluster.node("n1"), self.cluster.node("n3")
        fill(n1, "plain", 20)
        wait_for_size(n1, "plain", 20)
        wait_until(lambda: n3.put("k", b"v").status < 600 and len(self.seconds_of_n3()) > 10, 90, "a history of writes")
        first = min(self.seconds_of_n3())

        self.cluster.kill("n3")
        wait_until(lambda: first in self.seconds_of_n3(), 30, "the history of the dead node")
        wait_until(lambda: (size(n1, "plain").get("keys"), size(n1, "plain")["partial"]) == (20, True), 30,
                   "a size from two nodes")

        self.cluster.start_node("n3")
        wait_until(lambda: first in n3.ask("GET", "/v1/history?node=n3").json()["nodes"][0].get("t", []), 60,
                   "n3 has its history back")


if __name__ == "__main__":
    cluster.main()
