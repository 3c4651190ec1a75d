"""Table blocks of eventual buckets that are corrupt on several replicas."""
import json
import pathlib
import random
import tempfile
import unittest

import cluster
from cluster import run_ouro, wait_until

TEXTS = {f"k{number}": random.Random(number).randbytes(300).hex() for number in range(120)}


class CorruptBlockTest(unittest.TestCase):
    def start(self, size, properties):
        root = tempfile.TemporaryDirectory()
        self.addCleanup(root.cleanup)
        self.demo = cluster.Cluster(pathlib.Path(root.name) / "demo", size)
        self.addCleanup(self.demo.stop)
        self.node = self.demo.start().nodes[0]
        self.data = {each["name"]: pathlib.Path(each["data_dir"]) / "data" for each in self.demo.state()["members"]}
        self.assertEqual(self.node.ask("PUT", "/v1/buckets/b", json.dumps(properties)).status, 201)
        for key in TEXTS:
            self.write(key)
        self.ouro("node", "compact", *self.demo.cli_flags())

    def ouro(self, *words):
        done = run_ouro(*words)
        self.assertEqual(done.returncode, 0, done.stderr)

    def write(self, key):
        body, query = json.dumps({"text": TEXTS[key]}), f"?w={self.demo.size}"
        wait_until(lambda: self.node.put(key, body, "application/json", "b", query).status < 300, 60, "a write")

    def places(self, name, key):
        """The files and offsets of a part of the key's text that compression has left as it is."""
        files = {path: path.read_bytes() for path in self.data[name].glob("*.sst")}
        for start in range(0, 580, 10):
            part = TEXTS[key][start:start + 16].encode()
            if found := [(path, data.find(part)) for path, data in files.items() if part in data]:
                return found
        self.fail(f"{key} is in no table file of {name}")

    def corrupt(self, keys_by_node):
        for name, keys in keys_by_node.items():
            for path, offset in [place for key in keys for place in self.places(name, key)]:
                with path.open("r+b") as table:
                    table.seek(offset)
                    table.write(b"!")
        self.ouro("scrub", "start", "--kind", "disk", *self.demo.cli_flags())

    def metric(self, name):
        lines = [line for node in self.demo.nodes for line in node.ask("GET", "/metrics").body.decode().splitlines()]
        return sum(float(line.split()[-1]) for line in lines if line.startswith(f"ouro_storage_{name}"))

    def wait_until_healed(self, quarantined):
        wait_until(lambda: self.metric("quarantined_files") >= quarantined and self.metric("corrupt_files") == 0
                   and self.metric("rebuilding_ratio") == 0, 120, "the alarm ends", 0.3)

    def assert_all_readable(self):
        for key, text in TEXTS.items():
            wait_until(lambda: text.encode() in self.node.get(key, "b").body, 30, f"{key} is read")

    def assert_kept_and_reported(self):
        for node in self.demo.nodes:
            wait_until(lambda: b"of bucket b" in node.ask("GET", "/readyz").body, 60, "the bucket is named", 0.2)
        wait_until(lambda: b"ouro engine repair" in run_ouro("doctor", *self.demo.cli_flags()).stdout, 30, "the advice")
        wait_until(lambda: b"Requests can fail in" in self.node.ask("GET", "/v1/overview").body, 30, "the verdict")
        self.assertEqual(self.metric("quarantined_files"), 0)

    def lose_and_repair(self, size, properties):
        self.start(size, properties)
        self.corrupt({name: ["k7"] for name in self.data})
        self.assert_kept_and_reported()
        statuses = {key: self.node.get(key, "b").status for key in TEXTS}
        self.assertEqual(statuses["k7"], 503)
        self.assertEqual(set(statuses.values()), {200, 503})
        self.demo.kill("n1")
        self.ouro("engine", "repair", self.data["n1"], "--yes")
        self.demo.start_node("n1")
        self.wait_until_healed(size - 1)
        for key, status in statuses.items():
            if status == 503:
                self.write(key)
        self.assert_all_readable()

    def test_documents_without_a_good_copy_fail_until_one_node_is_repaired(self):
        self.lose_and_repair(3, {"type": "document"})

    def test_the_only_replica_names_the_bucket_of_a_corrupt_block(self):
        self.lose_and_repair(1, {"conflict": "lww"})

    def test_a_cached_block_is_not_a_good_copy(self):
        self.start(3, {"conflict": "lww"})
        self.assertEqual(self.node.get("k7", "b", "?r=3").status, 200)
        self.corrupt({name: ["k7"] for name in self.data})
        self.assert_kept_and_reported()

    def test_different_corrupt_blocks_on_all_replicas_are_rebuilt(self):
        self.start(3, {"conflict": "lww"})
        keys = sorted(TEXTS, key=lambda key: self.places("n1", key))[10::20]
        self.corrupt({name: keys[index::3] for index, name in enumerate(self.data)})
        self.wait_until_healed(3)
        self.assert_all_readable()


if __name__ == "__main__":
    cluster.main()
