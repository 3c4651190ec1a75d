#!/usr/bin/env python3
"""PUT and PATCH of buckets and users: what they keep, what they warn of, and concurrent changes."""
import concurrent.futures

from access_test import Users, send
from cluster import ClusterTest, main, run_ouro


class Properties(Users, ClusterTest):
    secure = True

    def setUp(self):
        self.admin = self.cluster.nodes[0]

    def change(self, method, path, status=200, **properties):
        return self.expect(status, send(self.admin, method, path, properties))

    def assert_has(self, response, **expected):
        self.assertEqual({name: response.json().get(name) for name in expected}, expected)
        self.assertNotIn("ouro-warning", response.headers)

    def test_a_put_warns_of_a_limit_that_it_lifts_by_omission(self):
        cases = [("/v1/buckets/put", {}, ("quota", "value_max", "siblings_max")),
                 ("/v1/buckets/put-strong", {"conflict": "strong"}, ("quota", "value_max")),
                 ("/v1/auth/users/put", {"roles": []}, ("rate_limit", "byte_rate_limit"))]
        for path, script, limits in cases:
            self.change("PUT", path, 201, **script)
            self.assert_has(self.change("PUT", path, **script))
            for limit in limits:
                self.change("PATCH", path, **{limit: 10})
                self.assert_has(self.change("PUT", path, **script, **{limit: 20}), **{limit: 20})
                self.assertRegex(self.change("PUT", path, **script).headers["ouro-warning"], f"omits {limit} .* 20 to")
        self.change("PATCH", "/v1/buckets/put", quota=10)
        self.assertIn("omits quota", self.change("PUT", "/v1/buckets/put?dry_run=warnings").json()["warnings"][0])

    def test_a_patch_of_a_bucket_changes_only_what_it_names(self):
        path = "/v1/buckets/patch"
        self.change("PATCH", path, 201, quota=1000, ttl=60, w=3)
        self.assert_has(self.change("PATCH", path, ttl=None, watch=True), quota=1000, ttl=0, watch=True, w=3)
        self.assert_has(self.change("PATCH", path, 201, conflict="strong", shards=2), quota=1000, w="quorum")
        for invalid in ({"qouta": None}, {"ttl": "long"}, {"shard_mib": None}, [], None):
            self.assert_problem(send(self.admin, "PATCH", path, invalid), 400, "bad_body")
        self.change("PATCH", path + "?dry_run=1", ttl=5)
        self.assert_has(self.change("PATCH", path, quota=None), quota=None, conflict="strong", shards=2, ttl=0)

    def test_a_patch_of_a_user_changes_only_what_it_names(self):
        path = "/v1/auth/users/patch"
        self.change("PATCH", path, 404, roles=[])
        self.change("PUT", path, 201, roles=["monitor"], rate_limit=5, byte_rate_limit=9)
        self.assert_has(self.change("PATCH", path, rate_limit=None), roles=["monitor"], rate_limit=None)
        self.assert_has(self.change("PATCH", path, roles=[]), roles=[], byte_rate_limit=9)

    def test_concurrent_patches_lose_no_update(self):
        self.change("PUT", "/v1/buckets/raced", 201)
        self.change("PUT", "/v1/auth/users/raced", 201, roles=[])
        for path, names in (("/v1/buckets/raced", ("ttl", "quota", "value_max")),
                            ("/v1/auth/users/raced", ("rate_limit", "byte_rate_limit"))):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                for value in range(1, 9):
                    patches = [pool.submit(send, node, "PATCH", path, {name: value})
                               for node, name in zip(self.cluster.nodes, names)]
                    for patch in patches:
                        self.expect(200, patch.result())
                    self.assert_has(self.change("PATCH", path), **dict.fromkeys(names, value))

    def test_no_put_of_a_user_starves(self):
        path = "/v1/auth/users/contended"
        self.change("PUT", path, 201, roles=[])
        clients = [self.alone(node) for node in self.cluster.nodes for _ in range(32)]

        def put_repeatedly(number):
            for limit in range(4 * number + 1, 4 * number + 5):
                user = {"roles": [], "rate_limit": limit, "byte_rate_limit": limit}
                self.assert_has(self.expect(200, send(clients[number], "PUT", path, user)), **user)

        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(put_repeatedly, range(len(clients))))
        last = self.change("PATCH", path).json()
        self.assertEqual((last["rate_limit"] % 4, last["byte_rate_limit"]), (0, last["rate_limit"]))

    def test_concurrent_changes_of_the_defaults_lose_no_update(self):
        names = ("ttl", "siblings_max", "value_max")

        def defaults():
            present = self.change("PUT", "/v1/buckets", defaults={}).json()["defaults"]
            return {name: present[name] for name in names}

        self.addCleanup(self.change, "PUT", "/v1/buckets", defaults=defaults())
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for value in range(10, 18):
                puts = [pool.submit(send, node, "PUT", "/v1/buckets", {"defaults": {name: value}})
                        for node, name in zip(self.cluster.nodes, names)]
                for put in puts:
                    self.expect(200, put.result())
                self.assertEqual(defaults(), dict.fromkeys(names, value))

    def test_the_commands_send_only_what_changes(self):
        self.change("PUT", "/v1/auth/users/typed", 201, roles=["monitor"])
        for kind, word, name, path in (("bucket", "ttl=7", "ttl", "/v1/buckets/typed"),
                                       ("user", "--rate-limit=7", "rate_limit", "/v1/auth/users/typed")):
            command = (kind, "set", "typed", word, *self.cluster.cli_flags())
            self.assertRegex(run_ouro(*command, "--curl").stdout.decode(), f'PATCH.*{{"{name}":7}}')
            self.assertEqual(run_ouro(*command).returncode, 0)
            self.assert_has(self.change("PATCH", path), **{name: 7})


if __name__ == "__main__":
    main()
