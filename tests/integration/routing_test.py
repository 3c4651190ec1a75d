"""Where the client libraries send their requests, and how a delete whose value can return is reported."""
import itertools
import json
import re
import socket
import time
from urllib.parse import quote

from client_driver import CLIENTS, Driver, each_library
from cluster import ClusterTest, main, run_ouro, slowdown, wait_until
from fault_proxy import FaultProxy, Handler

# Both sides of each size at which XXH3 changes its method.
KEY_SIZES = (1, 3, 4, 8, 9, 16, 17, 32, 33, 65, 97, 128, 129, 240, 241, 256, 1024, 1025, 4096)
KEYS = [("".join(map(str, range(size, size + 2000))))[:size] for size in KEY_SIZES] + ["é&%/?+", "::a", "a::b", "a:b::"]


class EditingHandler(Handler):
    def forward(self, body):
        del self.headers["Accept-Encoding"]
        status, answer, headers = super().forward(body)
        return status, *self.server.edit(answer, headers)


def passes(check, is_excused):
    try:
        check()
    except AssertionError:
        if is_excused():
            return False
        raise
    return True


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

    @classmethod
    def admin(cls, method, path, document=None):
        answers = []

        def is_settled():
            answers.append(cls.cluster.nodes[0].ask(method, path, document and json.dumps(document)))
            return answers[-1].status < 500 and answers[-1].status != 409
        wait_until(is_settled, 60, f"{method} {path}")
        assert answers[-1].status < 300, answers[-1]
        return answers[-1].json() if answers[-1].body else None

    def warm_up(self, driver):
        """Waits until the client's latest request to each node has succeeded, so that it avoids none."""
        ports, used, keys = {node.port for node in self.cluster.nodes}, set(), itertools.count()

        def uses_all():
            start = len(driver.log)
            used.update(driver.run("put", "plain", f"k{next(keys)}"))
            used.difference_update([port for port in ports if driver.failures([port], start)])
            return used == ports
        wait_until(uses_all, 90, "the client uses all nodes")
        driver.warm_since = len(driver.log)
        return driver

    def check_when_warm(self, driver, check):
        """On a busy machine a client avoids a node that timed out, or that a new /v1/ring calls unreachable.

        Only then is a failed check repeated.
        """
        def recovers():
            disturbed = driver.failures([node.port for node in self.cluster.nodes], driver.warm_since)
            return (disturbed or "/v1/ring: " in driver.log[driver.warm_since:]) and self.warm_up(driver)
        wait_until(lambda: passes(check, recovers), 180, "a run without timeouts")

    def check_new_client(self, urls, ports, check):
        """A failed check is repeated with another client only if one of `ports` failed a request."""
        def run():
            driver = self.driver(*urls)
            return passes(lambda: check(driver), lambda: driver.failures(ports))
        wait_until(run, 90, "a run without timeouts")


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
        driver = self.warm_up(self.driver(token=self.tokens["routed"]))
        for bucket in "plain", "parts", "strong":
            wait_until(lambda: driver.run("get", bucket, "k") and f"/routes/{bucket}: 200" in driver.log, 60,
                       "the client has the table")
            for key in KEYS:
                self.check_when_warm(driver, lambda: self.check_route(driver, bucket, key))

    def check_route(self, driver, bucket, key):
        replicas = self.replicas(bucket, key)
        for action in ("put", "get", "txn") if bucket == "strong" else ("put",):
            self.assertEqual(driver.run(action, bucket, key)[0], replicas[0], (action, bucket, key))
        self.assertIn(driver.run("get", bucket, key)[0], replicas, (bucket, key))

    @each_library
    def test_without_the_verb_requests_are_spread_evenly(self):
        driver = self.warm_up(self.driver(token=self.tokens["plain"]))
        even = {node.port: 4 for node in self.cluster.nodes}
        self.check_when_warm(driver, lambda: self.assertEqual(driver.spread(20), even))
        self.assertNotIn("/v1/ring/routes", driver.log)

    @each_library
    def test_a_client_that_cannot_reach_the_members_stays_with_its_seed(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            address = b"http://127.0.0.1:%d" % silent.getsockname()[1]
            proxy = self.proxy(self.first, lambda body, headers: (re.sub(rb"https://[\d.:]+", address, body), headers))

            def check(driver):
                start = time.monotonic()
                self.assertEqual(driver.spread(20), {proxy.server_port: 20})
                probes_due = sum(time.monotonic() - start >= seconds for seconds in (0, 5, 15, 35, 75))
                self.assertLessEqual(driver.log.count(f"GET {address.decode()}/"), probes_due)
            self.check_new_client([proxy.url], [proxy.server_port], check)

    @each_library
    def test_a_client_with_a_read_only_seed_stays_with_it(self):
        proxy = self.proxy(self.first, lambda body, headers: (body, [*headers, ("Ouro-Access", "read")]))
        self.check_new_client([proxy.url], [proxy.server_port], lambda driver: self.assertEqual(
            [driver.run("get", "plain", f"k{i}") for i in range(10)], [[proxy.server_port]] * 10))


class FailedNodes(RoutingTest):
    def test_clients_avoid_dead_members_and_deletes_without_a_majority_are_reported(self):
        first, drivers = self.cluster.nodes[0], {}
        self.admin("PUT", "/v1/buckets/lone", {"w": 1})
        for kind in "document", "counter", "set":
            self.admin("PUT", f"/v1/buckets/{kind}", {"type": kind})
        for self.library in CLIENTS:
            drivers[self.library] = self.warm_up(self.driver())
        self.cluster.kill("n3")
        for library, driver in drivers.items():
            attempts = driver.spread(30)[self.cluster.node("n3").port]
            failovers = driver.failures([node.port for node in self.cluster.others("n3")], driver.warm_since)
            self.assertLessEqual(attempts, 2 + failovers, library)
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
            for action, bucket in ("unset", "document"), ("expel", "set"):
                driver.run(action, bucket, "k1", consistency)
                self.assertEqual(bool(re.search(f"{bucket}/? can return", driver.log)), expected, (library, action))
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
            delay, ports = 0.2 * slowdown(), {node.port for node in near}
            slow = [self.proxy(node, lambda *response: time.sleep(delay) or response).url for node in far * 2]
            self.check_new_client([*slow, f"127.0.0.1:{near[0].port}"], ports,
                                  lambda driver: self.assertLessEqual(set(driver.spread(6)), ports))


if __name__ == "__main__":
    main()
