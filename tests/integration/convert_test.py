"""`ouro bucket convert` on real nodes."""
import base64
import concurrent.futures
import hashlib
import json
import subprocess
import threading
import time

import cluster
from backup_fixture import contents, fill
from cluster import ClusterTest, run_ouro, wait_until
from fault_proxy import FaultProxy


class ConversionTest(ClusterTest):
    def setUp(self):
        self.node = self.cluster.nodes[0]

    def ask(self, method, path, body=None, headers=None):
        answer = self.node.ask(method, path, None if body is None else json.dumps(body), headers)
        self.assertLess(answer.status, 300, answer)
        return answer

    def create(self, bucket, **properties):
        self.ask("PUT", f"/v1/buckets/{bucket}", properties)

    def properties(self, bucket):
        return self.ask("GET", f"/v1/buckets/{bucket}").json()

    def command(self, code, *arguments):
        done = run_ouro("bucket", *arguments, *self.cluster.cli_flags(), timeout=180)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done

    def convert(self, *arguments, code=0):
        return json.loads(self.command(code, "convert", *arguments, "--yes", "--json").stdout)

    def obstacles(self, *arguments):
        return {each["code"]: each["examples"] for each in self.convert(*arguments, code=4)["obstacles"]}

    def add(self, bucket, idempotency_key, node=None):
        return (node or self.node).ask("POST", f"/v1/kv/{bucket}/sum?add=1", None, {"Idempotency-Key": idempotency_key})

    def write_siblings(self, bucket):
        unseen = self.node.get("twins", bucket).headers["ouro-context"]
        for value in "ab":
            self.ask("PUT", f"/v1/kv/{bucket}/twins", value, {"Ouro-Context": unseen})

    def launch(self, bucket, action, request):
        """A conversion, and its proxy once that has applied `action` to a request that begins with `request`."""
        proxy = FaultProxy(self.node)
        self.addCleanup(proxy.stop)
        proxy.script(action + "*", request)
        process = subprocess.Popen(
            [cluster.OURO, "bucket", "convert", bucket, "conflict=strong", "--yes", "--node", proxy.url],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(lambda: proxy.requests, 60, f"the command sends {request}")
        return process, proxy

    def assert_no_leftovers(self):
        self.assertNotIn("restores", self.ask("GET", "/v1/backup").json())
        self.assertNotIn(b"converting-", self.ask("GET", "/v1/buckets").body)


class OneNode(ConversionTest):
    size = 1

    def test_an_imported_document_does_not_keep_the_digest_of_its_original_text(self):
        value, flags = {"b": 1, "a": 2}, self.cluster.cli_flags()
        digest = base64.b64encode(hashlib.sha256(json.dumps(value).encode()).digest()).decode()
        self.ask("PUT", "/v1/kv/digested/k", value,
                 {"Repr-Digest": f"sha-256=:{digest}:", "Ouro-Meta-By": "bo", "Content-Type": "application/json"})
        self.create("imported", type="document")
        run_ouro("import", "-", "--bucket", "imported", *flags, stdin=run_ouro("export", "digested", *flags).stdout)
        self.convert("imported", "conflict=strong")
        found = self.ask("GET", "/v1/kv/imported/k")
        self.assertEqual((found.json(), found.headers["ouro-meta-by"]), (value, "bo"))
        self.assertNotIn("repr-digest", found.headers)

    def test_a_digest_that_an_earlier_release_stored_with_a_document_is_dropped(self):
        self.create("earlier", type="document")
        meta = b"\x08:sha-256\x20" + b"x" * 32 + b"\x02by\x02bo"
        record = b"\x01k\x01\x10application/json" + bytes([len(meta)]) + meta + b'\x00\x07{"a":1}'
        self.assertEqual(self.node.ask("POST", "/v1/backup/records/earlier", record).status, 200)
        self.convert("earlier", "conflict=strong")
        found = self.ask("GET", "/v1/kv/earlier/k")
        self.assertEqual((found.headers["ouro-meta-by"], found.headers.get("repr-digest")), ("bo", None))

    def test_a_backup_during_a_conversion_names_the_way_to_abort_it(self):
        fill(self.node, "paused", 3)
        self.launch("paused", "hang", "POST /v1/backup/conversions/paused?step=drain")[0].kill()
        self.addCleanup(self.convert, "paused", "--abort")
        refused = run_ouro("backup", "create", f"{self.temporary}/backup", *self.cluster.cli_flags())
        self.assertRegex(refused.stderr, rb"bucket paused is being converted.*ouro bucket convert .*--abort")

    def test_a_command_does_not_fail_over_to_another_cluster(self):
        other = cluster.Cluster(f"{self.temporary}/other", 1)
        self.addCleanup(other.stop)
        other.start()
        own = FaultProxy(self.node)
        self.addCleanup(own.stop)
        own.script("refuse*", "POST /v1/batch")
        nodes = f"{own.url},127.0.0.1:{other.nodes[0].port},127.0.0.1:{self.node.port}"
        done = run_ouro("import", "-", "--bucket", "kept", "--node", nodes, stdin=b"key,value\nk,v\n")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.node.get("k", "kept").status, other.nodes[0].get("k", "kept").status), (200, 404))

    def test_documents_keep_their_metadata_expiry_indexes_and_quota(self):
        self.create("users", type="document", quota=10**9)
        self.ask("PUT", "/v1/indexes/users/city", {"fields": ["city"]})
        self.ask("PUT", "/v1/kv/users/ann", {"city": "Rio"}, {"Ouro-Meta-By": "bo", "Content-Type": "application/json"})
        before = contents(self.node, "users")
        self.ask("PUT", "/v1/kv/users/brief", {}, {"Ouro-TTL": "5000", "Content-Type": "application/json"})
        self.assertEqual(self.convert("users", "conflict=strong")["keys"], 2)
        self.assertIn("ouro-expires", self.node.get("brief", "users").headers)
        self.ask("DELETE", "/v1/kv/users/brief", None, {"If-Match": self.node.get("brief", "users").headers["etag"]})
        self.assertEqual(contents(self.node, "users"), before)
        self.assertEqual(self.properties("users")["quota"], 10**9)
        self.assertEqual(self.ask("GET", "/v1/indexes/users/city").json()["state"], "ready")
        self.assertEqual(self.convert("users", "conflict=strong")["outcome"], "unchanged")
        self.assert_no_leftovers()

    def test_errors_name_the_command_and_it_changes_nothing_unasked(self):
        fill(self.node, "first", 3)
        advice = b"ouro bucket convert first conflict=strong"
        self.assertIn(advice, self.node.ask("PUT", "/v1/kv/first/k", "v", {"If-None-Match": "*"}).body)
        self.assertIn(advice, self.node.ask("PATCH", "/v1/buckets/first", '{"conflict":"strong"}').body)
        plan = self.command(0, "convert", "first", "conflict=strong", "--dry-run").stdout.decode()
        for expected in "3 keys", "Ouro-Context", "?w", "ETags", "for about":
            self.assertIn(expected, plan)
        for code, arguments in ((2, ["conflict=strong"]), (2, []), (1, ["ttl=5", "--yes"]), (1, ["type=set", "--yes"])):
            self.command(code, "convert", "first", *arguments)
        self.command(3, "convert", "mistyped", "conflict=strong", "--yes")
        self.assertFalse(self.properties("first")["configured"])

    def test_the_route_rejects_steps_that_are_unknown_or_out_of_turn(self):
        path = "/v1/backup/conversions/route?lock=1&step="
        self.assertEqual(self.ask("POST", path + "plan", {"conflict": "strong"}).json()["phase"], "planned")
        self.assert_problem(self.node.ask("POST", path + "jump"), 400, "bad_parameter")
        self.assert_problem(self.node.ask("POST", path + "replace"), 409, "restore_conflict")

    def test_keys_that_do_not_fit_a_strong_bucket_are_named_and_can_change_their_placement(self):
        self.write_siblings("odd")
        self.ask("PUT", "/v1/kv/odd/large", "x" * 2**20)
        self.assertEqual(self.obstacles("odd", "conflict=strong"), {"siblings": ["twins"], "too_large": ["large"]})
        before = contents(self.node, "odd")
        self.assertEqual(self.convert("odd", "placement=/")["changes"], {"placement": "/"})
        self.assertEqual(contents(self.node, "odd"), before)

    def test_a_document_with_two_expiries_is_named(self):
        self.create("carts", type="document")
        headers = {"Content-Type": "application/json"}
        self.ask("PUT", "/v1/kv/carts/ann", {"a": 1}, headers)
        # Two values of one record, as concurrent patches leave them; see docs/formats/backups.md.
        expiry = b"\x80" * 7 + b"\x08"
        record = (b"\x05mixed\x02" + b'\x10application/json\x00\x00\x07{"a":1}'
                  + b"\x10application/json\x00" + expiry + b'\x07{"b":2}')
        self.assertEqual(self.node.ask("POST", "/v1/backup/records/carts", record).status, 200)
        self.assertEqual(self.obstacles("carts", "conflict=strong"), {"field_expiry": ["mixed"]})

    def test_a_sibling_that_is_written_after_the_first_check_is_found_under_the_lock(self):
        fill(self.node, "late", 3)
        process, proxy = self.launch("late", "refuse", "POST /v1/backup/conversions/late?step=begin")
        self.write_siblings("late")
        proxy.script("pass*")
        self.assertEqual(process.wait(120), 4)
        self.assertEqual(self.node.get("twins", "late").status, 300)
        self.assert_no_leftovers()

    def test_fewer_shards_wait_for_leases_and_issue_higher_tokens(self):
        self.create("jobs", conflict="strong", shards=4)
        fill(self.node, "jobs", 20)
        lease = self.ask("POST", "/v1/leases/jobs", {"ttl": 600}).json()["lease"]
        self.assertEqual(self.obstacles("jobs", "shards=2"), {"leases": [f"lease {lease}"]})
        self.ask("DELETE", f"/v1/leases/jobs/{lease}")
        self.assertEqual(self.convert("jobs", "shards=2")["keys"], 20)
        self.assertEqual(self.properties("jobs")["shards"], 2)
        self.assertGreater(self.ask("POST", "/v1/leases/jobs", {"ttl": 1}).json()["lease"], lease)

    def test_retries_of_earlier_writes_are_rejected_even_from_the_archive(self):
        self.create("views", type="counter")
        keys = []
        for round_, changes in enumerate((["conflict=strong", "shards=2"], ["shards=1"])):
            # A strong bucket also accepts the session of a client whose clock is ahead.
            birth = time.time_ns() // 1000 + round_ * 10**9
            keys += [f"o1.{round_ + 1:016x}.{birth}", *(f"opaque-{round_}-{i}" for i in range(300))]
            for key in keys[-301:]:
                self.assertLess(self.add("views", key).status, 300)
            self.convert("views", *changes)
            for key in keys:
                self.assert_problem(self.add("views", key), 409, "attempt_too_old")
            self.assertEqual(int(self.node.get("sum", "views").body), len(keys))

    def test_after_a_kill_at_each_step_the_command_finishes_or_aborts(self):
        steps = [f"POST /v1/backup/conversions/{{}}?step={step}"
                 for step in ("stage", "drain", "remember", "replace", "finish")]
        steps += ["POST /v1/backup/records/converting-", "POST /v1/backup/records/{}", "PUT /v1/backup/indexes/{}"]
        for number, step in enumerate(steps):
            with self.subTest(step):
                bucket = f"killed{number}"
                fill(self.node, bucket, 20)
                self.ask("PUT", f"/v1/indexes/{bucket}/a", {"fields": ["a"]})
                before = contents(self.node, bucket)
                for ending, conflict in ("--abort", "siblings"), ("conflict=strong", "strong"):
                    self.launch(bucket, "hang", step.format(bucket))[0].kill()
                    self.assert_problem(self.node.get("key1", bucket), 503, "restoring")
                    self.assert_problem(self.node.ask("DELETE", f"/v1/buckets/{bucket}"), 422, "refused")
                    self.convert(bucket, ending)
                    self.assertEqual(self.properties(bucket)["conflict"], conflict)
                    self.assertEqual(contents(self.node, bucket), before)
                    self.ask("GET", f"/v1/indexes/{bucket}/a")
                    self.assert_no_leftovers()


class ThreeNodes(ConversionTest):
    def test_it_waits_for_all_holders_and_keeps_what_they_have_missed(self):
        self.cluster.kill("n3")
        wait_until(lambda: self.ask("GET", "/v1/backup").json()["unreachable"], 60, "n3 is down")
        fill(self.node, "hinted", 50)
        self.assertIn(b"n3", self.command(5, "convert", "hinted", "conflict=strong", "--yes").stderr)
        self.assert_no_leftovers()
        self.cluster.start_node("n3")
        wait_until(lambda: not self.ask("GET", "/v1/backup").json()["unreachable"], 60, "n3 is up")
        self.convert("hinted", "conflict=strong")
        self.assertEqual(len(contents(self.node, "hinted")), 50)

    def test_adds_through_every_node_count_once(self):
        self.create("busy", type="counter")
        stop, acknowledged, unknown, codes = threading.Event(), [], [], set()

        def write(node):
            number, in_doubt = 0, False
            while not stop.wait(0.01):
                answer = self.add("busy", f"{node.name}-{number}", node)
                if answer.status >= 300:
                    problem = answer.json()
                    codes.add(problem["code"])
                    in_doubt = in_doubt or problem.get("indeterminate")
                    if problem["code"] != "attempt_too_old":
                        self.assertTrue(problem["retryable"] or in_doubt, problem)
                        continue
                (acknowledged if answer.status < 300 else unknown).append(number)
                number, in_doubt = number + 1, False
            if in_doubt:
                unknown.append(number)

        def await_writes():
            enough = len(acknowledged) + 30
            wait_until(lambda: len(acknowledged) >= enough, 60, "writes succeed")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(write, self.alone(node)) for node in self.cluster.nodes]
            try:
                await_writes()
                for changes in ["conflict=strong", "shards=2"], ["shards=1"]:
                    self.convert("busy", *changes)
                    await_writes()
            finally:
                stop.set()
        for writer in writers:
            writer.result()
        self.assertIn("restoring", codes)
        self.assertIn(int(self.node.get("sum", "busy").body) - len(acknowledged), range(len(unknown) + 1))


if __name__ == "__main__":
    cluster.main()
