"""A client library writes only to its own cluster, wherever its addresses come to lead."""
import contextlib
import json
import pathlib
import socket
import tempfile
import time
import unittest
import uuid

from client_driver import Driver, each_library
from cluster import Process, main, wait_until
from fault_proxy import FaultProxy, Handler

DISCOVERY_RETRY_SECONDS = 5


class AddressHandler(Handler):
    def setup(self):
        super().setup()
        self.server.sockets.append(self.connection)

    def forward(self, body):
        address = self.server
        del self.headers["Accept-Encoding"]
        status, answer, headers = super().forward(body)
        if self.path == "/v1/ring" and status == 200:
            ring = json.loads(answer)
            ring["nodes"][0]["http"] = address.advertised
            answer = json.dumps(ring).encode()
        elif self.command == "PUT" and status < 300:
            address.after_write()
        elif self.path.startswith("/v1/kv") and address.next_node:
            self.node.disconnect()
            address.node, self.node, address.next_node = address.next_node, address.next_node.with_token(None), None
        return status, answer, {**dict(headers), "keep-alive": f"timeout={address.idle_seconds}"}.items()


class Address(FaultProxy):
    """Leads to a cluster of one node, which advertises `member`."""

    def __init__(self, node, member=None):
        super().__init__(node)
        self.RequestHandlerClass, self.sockets, self.after_write = AddressHandler, [], lambda: None
        self.advertised, self.idle_seconds = (member or self).url, 55
        self.next_node = None  # takes over after the next read of a key

    def lead_to(self, node):
        self.node, sockets, self.sockets = node, self.sockets, []
        for each in sockets:
            with contextlib.suppress(OSError):  # closed already
                each.shutdown(socket.SHUT_RDWR)


class TwoClusters(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory(prefix="ouro-test-")
        cls.addClassCleanup(directory.cleanup)
        cls.own, cls.other = (cls.start(pathlib.Path(directory.name) / name) for name in ("own", "other"))

    @classmethod
    def start(cls, directory):
        process = Process(directory.name, directory)
        cls.addClassCleanup(process.stop)
        process.start()
        strong = json.dumps({"conflict": "strong", "shards": 2})
        wait_until(lambda: process.node.ask("PUT", "/v1/buckets/strong", strong).status < 300, 60, "a strong bucket")
        return process.node

    def address(self, *arguments):
        address = Address(*arguments)
        self.addCleanup(address.stop)
        return address

    def driver(self, *seeds, **options):
        """One that has written to its own cluster."""
        driver = Driver(self.library, ",".join(seed.url for seed in seeds), **options)
        self.addCleanup(driver.close)
        self.assertEqual(self.write(driver), ["own"])
        return driver

    def routed_driver(self):
        member = self.address(self.own)
        seed = self.address(self.own, member)
        driver = self.driver(seed)
        wait_until(lambda: driver.run("put", "test", "k") == [member.server_port], 90, "the member is used")
        return driver, seed, member

    def holders(self, key, bucket="test"):
        return [node.name for node in (self.own, self.other) if node.get(key, bucket).status != 404]

    def write(self, driver, **options):
        """The clusters that a new key reaches, whether or not the call succeeds."""
        key = uuid.uuid4().hex
        self.result = driver.call("put", "test", key, **options)
        return self.holders(key)

    def test_a_node_rejects_a_request_for_another_cluster_or_founding(self):
        own, other = (node.ask("GET", "/v1/ring").json() for node in (self.own, self.other))
        name = f"{own['cluster']}.{own['founding']}"
        for wrong in other["cluster"], f"{own['cluster']}.{other['founding']}", own["cluster"] + ".", "x", "":
            response = self.own.put("named", "v", Ouro_Cluster=wrong)
            self.assertEqual((response.status, response.json()["code"]), (421, "wrong_cluster"), wrong)
        self.assertEqual(self.holders("named"), [])
        for right, reported in (name, None), (own["cluster"], None), ("*", name):
            response = self.own.put(uuid.uuid4().hex, "v", Ouro_Cluster=right)
            self.assertEqual((response.status, response.headers.get("ouro-cluster")), (201, reported))

    @each_library
    def test_a_failover_does_not_reach_another_cluster_at_the_address_of_a_member(self):
        driver, tunnel, member = self.routed_driver()
        member.lead_to(self.other)
        tunnel.script("lose*")
        wait_until(lambda: self.assertEqual(self.write(driver, seconds=0.3), []) or "wrong_cluster" in driver.log,
                   60, "the client finds the other cluster")
        tunnel.script("pass*")
        self.assertEqual(self.write(driver), ["own"])

    @each_library
    def test_a_rebuilt_cluster_is_followed_only_when_no_seed_has_the_old_one(self):
        *moved, last = seeds = [self.address(self.own) for _ in range(3)]
        driver = self.driver(*seeds, discover=False)
        moved[0].lead_to(self.other)
        for silent in seeds[1:]:
            silent.script("lose*")
        self.assertEqual(self.write(driver, seconds=0.5), [])
        moved[1].lead_to(self.other)
        moved[1].script("pass*")
        last.script("refuse refuse", only="PUT")  # so that the client tries the others
        self.assertEqual(self.write(driver), ["own"])
        last.script("lose*")
        driver.run("get", "test", "k")
        self.assertEqual(self.write(driver), ["other"])

    @each_library
    def test_a_new_connection_needs_no_lookup(self):
        seed = self.address(self.own)
        driver = self.driver(seed, discover=False)
        seed.lead_to(self.own)
        self.assertEqual(self.write(driver), ["own"])
        self.assertNotIn("/v1/ring", driver.log)

    @each_library
    def test_a_seed_may_be_a_proxy_that_blocks_the_ring(self):
        for action, discover in (("block", False), ("block", True), ("garble", False), ("forbid", False),
                                 ("lose", False), ("lose", True), ("hang", False)):
            seed = self.address(self.own)
            seed.ring_action = action
            driver = self.driver(seed, discover=discover)
            for node in self.own, self.other:
                seed.lead_to(node)
                driver.run("get", "test", "k", seconds=20)
                self.assertEqual(self.write(driver), [node.name], action)

    @each_library
    def test_discovery_pauses_behind_a_proxy_that_drops_it_twice(self):
        seed = self.address(self.own)
        seed.ring_action = "lose"
        driver = self.driver(seed)
        discovers = []
        for _ in range(2):
            time.sleep(DISCOVERY_RETRY_SECONDS)
            start = len(driver.log)
            self.assertEqual(self.write(driver), ["own"])
            discovers.append("/v1/ring" in driver.log[start:])
        self.assertEqual(discovers, [True, False])

    @each_library
    def test_another_cluster_at_the_address_of_a_seed_gets_no_write(self):
        moved, kept = self.address(self.own), self.address(self.own)
        driver = self.driver(moved, kept, discover=False)
        moved.lead_to(self.other)
        for moved.ring_action in None, "lose", "block", "forbid":
            kept.script("refuse", only="PUT")  # so that the client tries the other
            self.assertEqual(self.write(driver), ["own"], moved.ring_action)
        self.assertIn("wrong_cluster", driver.log)
        kept.script("refuse*", only="PUT")
        moved.lead_to(self.own)
        self.assertEqual(self.write(driver), ["own"])

    @each_library
    def test_interim_responses_are_passed_over_and_keep_the_connection(self):
        seed = self.address(self.own)
        seed.interim = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 199\r\n\r\n"
        driver = self.driver(seed, discover=False)
        for action in "upload", "get", "delete":
            self.assertEqual(driver.run(action, "test", "interim"), [seed.server_port], action)
        self.assertEqual(len(seed.sockets), 1)

    @each_library
    def test_a_write_with_an_etag_context_compare_or_lease_stays_out_of_a_rebuilt_cluster(self):
        seed = self.address(self.own)
        driver = self.driver(seed, discover=False)
        for action in "put_if", "put_context", "put_lease", "txn_if", "txn_lease", "batch_context":
            seed.next_node = self.other if seed.node is self.own else self.own
            driver.run("get", "test", "k")
            self.assertEqual(driver.call(action, "strong", "k"), "cluster_changed", action)

    @each_library
    def test_an_update_starts_again_in_a_rebuilt_cluster(self):
        seed, key = self.address(self.own), uuid.uuid4().hex
        driver = self.driver(seed, discover=False)
        driver.run("put", "test", key)
        seed.next_node = self.other
        driver.run("update", "test", key)
        self.assertEqual(self.other.get(key, "test").body, b"created")

    @each_library
    def test_a_large_upload_is_routed_only_with_the_full_time_of_an_attempt(self):
        driver, seed, member = self.routed_driver()
        self.assertEqual(driver.run("upload", "test", uuid.uuid4().hex), [member.server_port])
        self.assertEqual(driver.run("upload", "test", uuid.uuid4().hex, seconds=8), [seed.server_port])

    @each_library
    def test_a_lock_ends_with_its_cluster(self):
        seed = self.address(self.own)
        driver = self.driver(seed)
        self.assertEqual(driver.call("lock", "strong", self.library), "1")
        seed.lead_to(self.other)
        driver.run("get", "test", "k")
        seed.script("pass*")
        self.assertEqual([driver.call(action, "strong", "k") for action in ("held", "fenced", "release")],
                         ["0", "cluster_changed", "0"])
        self.assertEqual(seed.requests, [])

    @each_library
    def test_an_uncertain_write_is_not_repeated_in_a_rebuilt_cluster(self):
        seed = self.address(self.own)
        driver = self.driver(seed)
        seed.after_write = lambda: seed.lead_to(self.other)
        self.assertEqual((self.write(driver), self.result), (["own"], "unknown cluster_changed"))
        seed.after_write = lambda: None
        self.assertEqual(self.write(driver), ["other"])

    @each_library
    def test_a_member_that_hangs_fails_no_call(self):
        for action in "get", "put":
            driver, seed, member = self.routed_driver()
            member.script("hang*")
            ports = driver.run(action, "test", "k", seconds=4)  # less than the timeout of one attempt
            self.assertEqual(ports, [member.server_port, seed.server_port])

    @each_library
    def test_a_slow_download_from_a_member_is_not_cut_short(self):
        driver, _, member = self.routed_driver()
        member.script("trickle*", only="GET /v1/kv")
        self.assertEqual(driver.run("get", "test", "k", seconds=5), [member.server_port])

    @each_library
    def test_a_connection_is_not_reused_beyond_the_announced_time(self):
        seed = self.address(self.own)
        driver = self.driver(seed, discover=False)
        seed.idle_seconds = 1
        driver.run("get", "test", "k")
        seed.strand("lose")
        time.sleep(seed.idle_seconds)
        driver.run("get", "test", "k")
        self.assertEqual(seed.stranded_requests, 0)

    @each_library
    def test_creating_a_bucket_accepts_more_shards_but_not_fewer(self):
        driver = self.driver(self.address(self.own))
        self.assertEqual([driver.call("create", "strong", shards) for shards in (1, 2, 4)], ["0", "0", "bucket_exists"])


if __name__ == "__main__":
    main()
