"""`ouro backup` as a user with a rate limit."""
import re
import tempfile

import cluster
from access_test import Users
from backup_fixture import contents, fill


class RateLimits(Users, cluster.ClusterTest):
    secure = True
    size = 1

    def setUp(self):
        self.admin = self.cluster.nodes[0]
        self.destination = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(self.admin.ask, "DELETE", "/v1/buckets/data")

    def rejections(self):
        metrics = self.admin.ask("GET", "/metrics").body.decode()
        return int(re.search(r"^ouro_\S*rate_limited\S* (\d+)$", metrics, re.M)[1])

    def back_up_and_restore(self, user, parallel, **limit):
        """Returns how many requests the limit has rejected."""
        token = self.add_user(user, role="admin", **limit)["token"]
        saved, before = contents(self.admin, "data"), self.rejections()
        for verb, *flags in (("create", "--allow-unencrypted"), ("restore",)):
            done = cluster.run_ouro("backup", verb, self.destination, "--parallel", parallel, *flags,
                                    "--node", f"https://127.0.0.1:{self.admin.port}",
                                    "--ca-file", self.cluster.ca_file, timeout=180, OURO_TOKEN=token)
            self.assertEqual((done.returncode, b"warning" in done.stderr), (0, False), done.stderr)
            if verb == "create":
                self.expect(204, self.admin.ask("DELETE", "/v1/buckets/data"))
        self.assertEqual(contents(self.admin, "data"), saved)
        return self.rejections() - before

    def test_a_rejected_request_is_repeated_only_after_retry_after(self):
        self.expect(201, self.admin.put("large", b"x" * 900_000, bucket="data"))
        # One after the value in each command. If little of the limit is left then, a second follows.
        self.assertLessEqual(self.back_up_and_restore("patient", 1, byte_rate_limit=200_000), 4)

    def test_parallel_transfers_complete_under_both_limits(self):
        fill(self.admin, "data", 1500, "x" * 3000)
        self.back_up_and_restore("parallel", 16, rate_limit=5, byte_rate_limit=1_000_000)


if __name__ == "__main__":
    cluster.main()
