"""Where the client libraries send their requests, and how a delete whose value can return is reported.

The same cases run on each library of OURO_CLIENTS, through a driver. It takes the nodes, a token and a CA file as
arguments, and lines of "ACTION BUCKET KEY CONSISTENCY" on its input. For each it prints the library's log, and then
"= 1" if the result says that a value may return, or else "= 0".
"""
import collections
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import time
from urllib.parse import quote

from cluster import ClusterTest, main, run_ouro, wait_until
from fault_proxy import FaultProxy, Handler

HERE = pathlib.Path(__file__).parent
DRIVERS = {
    "cpp": [os.environ.get("OURO_ROUTING_DRIVER", "build/tests/integration/routing_driver")],
    "python": [sys.executable, "-B", HERE / "routing_driver.py"],
    "typescript": ["node", HERE / "routing_driver.mjs"],
}
CLIENTS = os.environ.get("OURO_CLIENTS", "cpp,python").split(",")
# Both sides of each size at which XXH3 changes its method.
KEY_SIZES = (1, 3, 4, 8, 9, 16, 17, 32, 33, 65, 97, 128, 129, 240, 241, 256, 1024, 1025, 4096)
KEYS = [("".join(map(str, range(size, size + 2000))))[:size] for size in KEY_SIZES] + ["é&%/?+", "::a", "a::b", "a:b::"]


class Driver:
    def __init__(self, library, nodes, token, ca_file):
        self.process = subprocess.Popen([*DRIVERS[library], nodes, token or "", ca_file or ""], encoding="utf-8",
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.log, self.may_return = "", False

    def run(self, action, bucket, key, consistency="quorum"):
        """The ports to which the call's attempts went."""
        print(action, bucket, key, consistency, file=self.process.stdin, flush=True)
        log = ""
        while not (line := self.process.stdout.readline()).startswith("= "):
            assert line, "the driver has exited\n" + log
            log += line
        self.log, self.may_return = self.log + log, line == "= 1\n"
        return [int(port) for port in re.findall(r"^\w+ \S+:(\d+)/v1/(?:kv|txn|batch)", log, re.M)]

    def spread(self, count):
        return collections.Counter(port for i in range(count) for port in self.run("put", "plain", f"k{i}"))

    def close(self):
        self.process.kill()
        self.process.communicate()


class EditingHandler(Handler):
    def forward(self, body):
        del self.headers["Accept-Encoding"]
        status, answer, headers = super().forward(body)
        return status, *self.server.edit(answer, headers)


def each_library(case):
    def run(self):
        for self.library in CLIENTS:
            with self.subTest(self.library):
                case(self)
    return run


class RoutingTest(ClusterTest):
    def driver(self, *urls, token=None):
        first = self.cluster.nodes[0]
        driver = Driver(self.library, ",".join(urls) or f"127.0.0.1:{first.port}", token or first.token,
                        self.cluster.ca_file)
        self.addCleanup(driver.close)
        return driver

    def proxy(self, node, edit):
        """`edit` takes the body and the headers of each response, and returns both."""
        proxy = FaultProxy(node)
        proxy.RequestHandlerClass, proxy.edit = EditingHandler, edit
        self.addCleanup(proxy.stop)
        return proxy

    def warm_up(self, driver, nodes):
        """On a busy machine a probe can time out, and is repeated later."""
        wait_until(lambda: set(driver.spread(40)) == {node.port for node in nodes}, 90, "the client uses all nodes")
        return driver


class FiveNodes(RoutingTest):
    size, secure = 5, True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.first = cls.cluster.nodes[0]
        cls.admin("PUT", "/v1/buckets/parts", {"placement": "::", "n": 2})
        cls.admin("PUT", "/v1/buckets/strong", {"conflict": "strong", "shards": 4})
        cls.admin("PUT", "/v1/auth/roles/data", {"grants": [{"bucket": "*", "verbs": ["read", "write", "delete"]}]})
        cls.admin("PUT", "/v1/auth/roles/route", {"grants": [{"verbs": ["route"]}]})
        cls.tokens = {}
        for user, roles in {"plain": ["data"], "routed": ["data", "route"]}.items():
            cls.admin("PUT", f"/v1/auth/users/{user}", {"roles": roles})
            cls.tokens[user] = cls.admin("POST", "/v1/auth/tokens", {"user": user})["token"]

    @classmethod
    def admin(cls, method, path, document=None):
        answer = cls.first.ask(method, path, document and json.dumps(document))
        assert answer.status < 300, answer
        return answer.json() if answer.body else None

    def replicas(self, bucket, key):
        place = self.admin("GET", f"/v1/ring/locate/{bucket}/?key={quote(key, safe='')}")
        return [self.cluster.node(name).port for name in place["preference_list"]]

    def test_the_table_needs_the_verb_route(self):
        plain, routed = (self.alone(self.first.with_token(self.tokens[user])) for user in ("plain", "routed"))
        self.assert_problem(plain.ask("GET", "/v1/ring/routes/parts"), 403, "forbidden")
        table = routed.ask("GET", "/v1/ring/routes/parts").json()
        self.assertEqual((table["placement"], len(table["ranges"]), len(table["ranges"][0])), ("::", 256, 2))
        self.assertEqual(routed.ask("GET", "/v1/ring/routes/no%20name").status, 400)

    @each_library
    def test_writes_go_to_the_coordinator_or_leader_and_reads_to_a_replica(self):
        driver = self.warm_up(self.driver(token=self.tokens["routed"]), self.cluster.nodes)
        for bucket in "plain", "parts", "strong":
            driver.run("get", bucket, "k")
            for key in KEYS:
                replicas, strong = self.replicas(bucket, key), bucket == "strong"
                for action in ("put", "get", "txn") if strong else ("put",):
                    self.assertEqual(driver.run(action, bucket, key)[0], replicas[0], (action, bucket, key))
                self.assertIn(driver.run("get", bucket, key)[0], replicas, (bucket, key))

    @each_library
    def test_without_the_verb_requests_are_spread_evenly(self):
        driver = self.warm_up(self.driver(token=self.tokens["plain"]), self.cluster.nodes)
        self.assertEqual(driver.spread(20), {node.port: 4 for node in self.cluster.nodes})
        self.assertNotIn("/v1/ring/routes", driver.log)

    @each_library
    def test_a_client_that_cannot_reach_the_members_stays_with_its_seed(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            address = b"http://127.0.0.1:%d" % silent.getsockname()[1]
            proxy = self.proxy(self.first, lambda body, headers: (re.sub(rb"https://[\d.:]+", address, body), headers))
            driver = self.driver(proxy.url)
            self.assertEqual(driver.spread(20), {proxy.server_port: 20})
            self.assertLessEqual(driver.log.count(f"GET {address.decode()}/"), 3)

    @each_library
    def test_a_client_with_a_read_only_seed_stays_with_it(self):
        proxy = self.proxy(self.first, lambda body, headers: (body, [*headers, ("Ouro-Access", "read")]))
        driver = self.driver(proxy.url)
        self.assertEqual([driver.run("get", "plain", f"k{i}") for i in range(10)], [[proxy.server_port]] * 10)


class FailedNodes(RoutingTest):
    def test_clients_avoid_dead_members_and_deletes_without_a_majority_are_reported(self):
        first, drivers = self.cluster.nodes[0], {}
        self.assertLess(first.ask("PUT", "/v1/buckets/lone", json.dumps({"w": 1})).status, 300)
        for kind in "document", "counter", "set":
            self.assertLess(first.ask("PUT", f"/v1/buckets/{kind}", json.dumps({"type": kind})).status, 300)
        for self.library in CLIENTS:
            drivers[self.library] = self.warm_up(self.driver(), self.cluster.nodes)
        self.cluster.kill("n3")
        for library, driver in drivers.items():
            self.assertLessEqual(driver.spread(30)[self.cluster.node("n3").port], 2, library)
        self.check_deletes(drivers, "quorum", False)
        self.cluster.kill("n2")
        wait_until(lambda: sum(node["reachable"] for node in first.ask("GET", "/v1/ring").json()["nodes"]) == 1, 60,
                   "n1 notices")
        self.check_deletes(drivers, "one", True)
        self.check_batches(first)

    def check_deletes(self, drivers, consistency, expected):
        for library, driver in drivers.items():
            for bucket in "plain", "document", "counter", "set":
                for action in "delete", "batch":
                    driver.run(action, bucket, "k1", consistency)
                    self.assertEqual(driver.may_return, expected, (library, bucket, action))
        for target in ["doomed"], ["--prefix", "doomed"]:
            for flags, report in ([], b"can return"), (["--json"], b"may_return"):
                self.cluster.nodes[0].put("doomed", "v", query=f"?consistency={consistency}")
                done = run_ouro("del", "test", *target, *flags, "--consistency", consistency, *self.cluster.cli_flags())
                self.assertEqual((done.returncode, report in done.stdout + done.stderr), (0, expected), done)

    def check_batches(self, node):
        """The bucket `lone` has w=1, so that the deletes of a batch go together."""
        contexts = {key: node.put(key, "v", bucket="lone").headers["ouro-context"] for key in "abc"}
        single = node.ask("DELETE", "/v1/kv/lone/c", None, {"Ouro-Context": contexts["c"]})
        self.assertEqual((single.status, single.headers.get("ouro-may-return")), (204, None))
        operations = [{"op": "delete", "bucket": "lone", "key": key} for key in "abc"]
        operations[0]["context"] = contexts["a"]
        results = node.ask("POST", "/v1/batch", json.dumps({"ops": operations})).json()["results"]
        self.assertEqual([(each["status"], each.get("may_return")) for each in results],
                         [(204, None), (204, "true"), (404, "true")])


class FormerGeneration(ClusterTest):
    size = 3

    def may_return(self, method, path, body=None):
        response = self.cluster.nodes[0].ask(method, path, body)
        self.assertIn(response.status, (200, 204, 404), response.body)
        return response.headers.get("ouro-may-return") == "true"

    def test_a_range_delete_warns_while_a_member_may_have_keys_from_before_the_bucket(self):
        first = self.cluster.nodes[0]
        self.cluster.kill("n3")
        strong = json.dumps({"conflict": "strong", "shards": 1})
        wait_until(lambda: first.ask("PUT", "/v1/buckets/late", strong).status < 300, 60, "the bucket is created")
        wait_until(lambda: first.ask("PUT", "/v1/kv/late/k", "v").status < 300, 60, "the shard has a leader")
        self.assertFalse(self.may_return("DELETE", "/v1/kv/late/k"))
        delete_range = "POST", "/v1/txn/late", json.dumps({"then": [{"op": "delete", "prefix": "k"}]})
        self.assertTrue(self.may_return(*delete_range))
        self.cluster.start_node("n3")
        wait_until(lambda: not self.may_return(*delete_range), 90, "the former generation is drained")


class TwoRegions(RoutingTest):
    size, regions = 2, ("eu", "us")

    @each_library
    def test_a_client_keeps_to_the_nearest_region_from_its_first_request(self):
        eu, us = self.cluster.nodes[:2], self.cluster.nodes[2:]
        for near, far in (eu, us), (us, eu):
            slow = [self.proxy(node, lambda *response: time.sleep(0.2) or response).url for node in far * 2]
            driver = self.driver(*slow, f"127.0.0.1:{near[0].port}")
            self.assertLessEqual(set(driver.spread(6)), {node.port for node in near})


if __name__ == "__main__":
    main()
