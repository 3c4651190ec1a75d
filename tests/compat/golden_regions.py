"""A golden cluster in two regions, with a chain of backups: how it is written, and its checks.

Each region was stopped with writes that the other lacks.
"""
import json

import servers
from golden_cluster import golden_servers, wait_until_serving
from golden_types import update
from releases import Release
from servers import CURRENT, output_of
from stored_values import bytes_of, query_keys, read_values, scan_values

REGIONS = {"n1": "eu", "n2": "eu", "n3": "us", "n4": "us"}
NAMES = list(REGIONS)
BUCKETS = {
    "both": {"regions": "eu:2,us:2", "scope": "local", "watch": True},
    "chain": {"regions": "eu:2,us:1", "scope": "global"},
    "hits": {"regions": "eu:2,us:2", "scope": "local", "type": "counter"},
    "only-us": {"regions": "us:2"},
    "strong": {"regions": "eu:2,us:1", "conflict": "strong", "shards": 1, "home": "eu"},
}
DEFAULT_REGIONS = "eu:2,us:1"
SCOPES = ("each", "global", "local")  # each marks a strict write with another quorum system
BACKUPS = 4  # the last lacks the region us


def chain_values(backup):
    """The bucket `chain` in a backup. Each one replaces, deletes and adds a few keys."""
    return {f"key{number}": f"{number} {backup if number % 150 == 9 else 0} ".ljust(400, "x")
            for number in range(backup, 300 + backup)}


def write_chain_values(node, backup, scope="each"):
    before, after = chain_values(backup - 1) if backup else {}, chain_values(backup)
    operations = [{"op": "put", "key": key, "value": value} for key, value in after.items() - before.items()]
    operations += [{"op": "delete", "key": key} for key in before.keys() - after.keys()]
    results = node.batch([{"bucket": "chain", "scope": scope, **operation} for operation in operations])
    assert all(result["status"] < 300 for result in results), results


def set_default_regions(nodes: list[servers.Server], regions: str, *properties: str) -> None:
    output_of(nodes[0].command("bucket", "defaults", f"regions={regions}", *properties))
    servers.wait_until_settled(nodes)
    servers.wait_until_connected(nodes)


def write_default_regions(release: Release, nodes: list[servers.Server]) -> None:
    """The indexed bucket `follower` has a key before the defaults move it."""
    assert nodes[0].put("old", '{"from":"before"}', bucket="follower").status == 201
    servers.create_index(nodes, "follower", "origin", {"fields": ["-from"]})
    # From 0.9.0 on, the scope has no default.
    set_default_regions(nodes, DEFAULT_REGIONS, *["scope=local"] * release.has_strict_buckets)


def write_during_the_cut(release, node):
    region = REGIONS[node.name]
    servers.wait_until(lambda: node.put(f"from-{region}", b"new", bucket="both", Idempotency_Key=region).status < 300,
                       f"{region} accepts writes")
    assert node.put("concurrent", region, bucket="both").status == 201
    assert node.delete(f"deleted-in-{region}", "both").status == 204
    update(node, "hits", "k", 21)
    if release.has_default_regions:
        assert node.put(region, json.dumps({"from": region}), bucket="follower").status == 201


def write_cluster(release, binary, nodes, output, clock):
    """Runs the cluster, and returns what the checks must find."""
    eu, us = nodes[:2], nodes[2:]
    servers.write_founder_configs(nodes, arcs=8, n=2, regions=REGIONS)
    servers.start(nodes, binary, **clock)
    servers.wait_until_connected(nodes)
    for bucket, properties in BUCKETS.items():
        servers.set_bucket(nodes, bucket, properties)
    servers.wait_until_available(nodes, "strong")
    for bucket in ("both", "only-us", "strong", "unconfigured"):
        assert eu[0].put("k", b"old", bucket=bucket).status == 201
    for key in ("deleted-in-eu", "deleted-in-us"):
        assert us[0].put(key, b"old", bucket="both", query="?scope=each").status == 201
    if release.has_default_regions:
        write_default_regions(release, nodes)
    if release.has_strict_buckets:
        for scope in SCOPES:
            assert eu[0].put(f"scope-{scope}", scope, bucket="both", query=f"?scope={scope}").status == 201
    for backup in range(BACKUPS - 1):
        write_chain_values(eu[0], backup)
        output_of(eu[0].command("backup", "create", output / "backups", **clock))
    synchronize(nodes)
    expected = {"located": located(eu[0])}

    for node in us:
        node.stop()
        servers.wait_until_unreachable(node, eu[0])
    write_during_the_cut(release, eu[0])
    write_chain_values(eu[0], BACKUPS - 1, "local")
    output_of(eu[0].command("backup", "create", output / "backups", "--scope", "local", **clock))
    for node in eu:
        node.kill()
    servers.start(us, binary, **clock)
    write_during_the_cut(release, us[0])
    return expected


def located(node):
    """The replicas of some keys in each region."""
    return {key: {region["name"]: region["replicas"]
                  for region in node.call("GET", f"/v1/ring/locate/chain/{key}")["regions"]} for key in "abcdefgh"}


def synchronize(nodes, regions=REGIONS):
    for node in nodes:
        servers.wait_until(lambda: node.command("hints", "sync", "--region", regions[node.name]).returncode == 0,
                           lambda: f"the region of {node.name} has every write\n{node.log_tail()}")


class Regions:
    """Checks of the regions of `release`."""

    old_nodes = ()  # the names of those that still run the release

    @classmethod
    def setUpClass(cls):
        cls.nodes = golden_servers(cls.release, cls.addClassCleanup, "regions")
        for node in cls.nodes:
            node.launch(cls.release.binary if node.name in cls.old_nodes else CURRENT)
        wait_until_serving(cls.nodes)
        synchronize(cls.nodes)
        servers.wait_until_available(cls.nodes, "strong")

    def test_the_writes_of_both_sides_converge(self):
        expected = {"k": [b"old"], "from-eu": [b"new"], "from-us": [b"new"], "concurrent": [b"eu", b"us"],
                    "deleted-in-eu": [], "deleted-in-us": []}
        if self.release.has_strict_buckets:
            expected |= {f"scope-{scope}": [scope.encode()] for scope in SCOPES}
        for node in self.nodes:
            found = {key: sorted(map(bytes_of, read_values(node, "both", key, "?r=1&pr=1"))) for key in expected}
            self.assertEqual(found, expected, node.name)
            self.assertEqual(node.call("GET", "/v1/kv/hits/k?r=1&pr=1"), 42)

    def test_buckets_keep_their_properties_replicas_and_keys(self):
        for node in self.nodes:
            for bucket, properties in BUCKETS.items():
                self.assertLessEqual(properties.items(), node.call("GET", f"/v1/buckets/{bucket}").items())
            self.assertEqual(located(node), self.release.expected["regions"]["located"])
            for bucket in ("only-us", "strong"):
                self.assertEqual(node.get("k", bucket).body, b"old")

    def test_a_write_reaches_the_other_region(self):
        for writer, reader in zip(self.nodes, reversed(self.nodes)):
            self.assertEqual(writer.put(writer.name, b"new", bucket="both", query="?scope=each").status, 201)
            self.assertEqual(reader.get(writer.name, "both").body, b"new")

    def test_a_bucket_moves_to_the_other_region(self):
        for regions in ("eu:2,us:2", "us:2"):
            servers.set_bucket(self.nodes, "unconfigured", {"regions": regions, "scope": "local"})
        for node in self.nodes:
            self.assertEqual(node.get("k", "unconfigured", "?r=1&pr=1").body, b"old")

    def test_a_new_backup_extends_the_chain_and_each_one_is_restored(self):
        node, destination = self.nodes[0], self.nodes[0].root / "backups"

        def backup_command(*arguments):
            return json.loads(output_of(servers.run(CURRENT, "backup", *arguments, "--json")))

        def assert_is_restored(number, name):
            backup_command("restore", destination, "--backup", ids[number], "--bucket", "chain", "--as", name,
                           "--first-region", "--node", target.address)
            self.assertEqual(scan_values(target, name), chain_values(number))

        write_chain_values(node, BACKUPS)
        backup_command("create", destination, "--node", node.address)
        verified = backup_command("verify", destination)["backups"]
        self.assertEqual([backup["ok"] for backup in verified], [True] * (BACKUPS + 1))
        ids = sorted(backup["id"] for backup in verified)
        [target] = servers.start_cluster(self.addCleanup, ["n1"], CURRENT)
        for number in range(BACKUPS):
            assert_is_restored(number, f"backup{number}")
        self.assertEqual(backup_command("prune", destination, "--keep", 1)["kept"], ids[-1:])
        assert_is_restored(BACKUPS, "pruned")


class DefaultRegions(Regions):
    """Adds the checks for a release that has default regions."""

    def assert_buckets_follow(self, regions: str) -> None:
        for node in self.nodes:
            self.assertEqual(node.call("GET", "/v1/buckets")["defaults"]["regions"], regions)
            for bucket in ("follower", "unwritten"):
                places = node.call("GET", f"/v1/ring/locate/{bucket}/old")["regions"]
                self.assertEqual(",".join(f"{each['name']}:{len(each['replicas'])}" for each in places), regions)
            self.assertEqual(query_keys(node, "follower/origin?r=1", {}), ["us", "eu", "old"])

    def test_an_indexed_bucket_follows_the_stored_default_regions_and_then_new_ones(self) -> None:
        self.assert_buckets_follow(DEFAULT_REGIONS)
        set_default_regions(self.nodes, "eu:2,us:2")
        self.assert_buckets_follow("eu:2,us:2")
