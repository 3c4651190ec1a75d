#!/usr/bin/env python3
"""`ouro trigger` between a cluster and a handler on loopback."""
import contextlib
import http.server
import json
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time

import cluster
from access_test import Users
from cluster import run_ouro, wait_until
from dynamodb_fixture import DynamoDBTest, connect, create_table, stream

EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples" / "python" / "stream_handler.py"
SECONDS = 30


def change_of(record):
    image = record["dynamodb"]["NewImage"]
    return image["id"]["S"], int(image["n"]["N"])


class Invocation(http.server.BaseHTTPRequestHandler):
    def log_message(self, *arguments):
        pass

    def do_POST(self):
        records = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"]
        self.server.header_names.update(self.headers.keys())
        self.server.batches.append(records)
        status, body = self.server.respond(records)
        with contextlib.suppress(ConnectionError):  # the tests kill triggers
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())


class TriggerTest(DynamoDBTest):
    size = 1

    def setUp(self):
        super().setUp()
        self.handler = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Invocation)
        self.handler.batches, self.handler.header_names, self.handler.respond = [], set(), lambda records: (200, None)
        threading.Thread(target=self.handler.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(self.handler.server_close)
        self.addCleanup(self.handler.shutdown)
        self.port, self.flags = self.handler.server_port, self.cluster.cli_flags()
        self.source = self.table(**stream())

    def ouro(self, *words):
        done = run_ouro(*words, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, 0, done.stderr)

    def use_bucket(self, name, *properties):
        """The source becomes a table in a new bucket with one shard, written through the last node."""
        self.ouro("bucket", "set", name, "conflict=strong", "type=dynamodb", "shards=1", *properties)
        resource = connect(self.cluster.nodes[-1].port, path=f"/v1/dynamodb/{name}")
        self.addCleanup(resource.meta.client.close)
        self.source = create_table(resource, "orders", {"id": "S"}, **stream())
        self.flags += ["--bucket", name]

    def spawn(self, *words):
        with tempfile.NamedTemporaryFile(dir=self.temporary, delete=False) as log:
            process = subprocess.Popen(words, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.output = pathlib.Path(log.name).read_text
        return process

    def trigger(self, *flags, says="delivering"):
        process = self.spawn(cluster.OURO, "trigger", self.source.name, "--name", "test", "--url",
                             f"http://127.0.0.1:{self.port}/", *self.flags, *flags)
        self.await_output(process, says)
        return process

    def await_output(self, process, text):
        wait_until(lambda: text in process.output(), SECONDS, lambda: f"{text!r} in {process.output()!r}")

    def put(self, number, keys="a"):
        for key in keys:
            self.source.put_item(Item={"id": key, "n": number})

    def seen(self, key="a"):
        return [number for batch in self.handler.batches for each, number in map(change_of, batch) if each == key]

    def await_change(self, number, keys="a"):
        wait_until(lambda: all(number in self.seen(key) for key in keys), SECONDS, f"change {number} is delivered")


class Delivery(TriggerTest):
    def test_the_example_prints_a_change_also_if_it_starts_late(self):
        self.port = cluster.free_ports(1)
        self.put(1)
        self.trigger("--from", "oldest", says="the handler failed")
        self.await_output(self.spawn(sys.executable, EXAMPLE, str(self.port)), 'INSERT {"id": {"S": "a"}}')

    def test_failures_are_retried_from_the_first_failed_record(self):
        def respond(records):
            failures = [{"itemIdentifier": records[-1]["dynamodb"]["SequenceNumber"]}]
            script = {1: (500, None), 2: (200, {"errorType": "E"}), 3: (200, {"batchItemFailures": failures})}
            return script.get(len(self.handler.batches), (200, None))
        self.handler.respond = respond
        for number in (1, 2, 3):
            self.put(number)
        self.trigger("--from", "oldest", "--batch", "2")
        self.await_change(3)
        self.assertEqual(self.seen(), [1, 2, 1, 2, 1, 2, 2, 3])
        self.assertEqual(self.handler.batches[0][0]["eventSourceARN"], self.source.latest_stream_arn)

    def test_latest_is_remembered_before_the_first_record(self):
        self.put(1)
        self.trigger("--ttl", "2").kill()
        self.put(2)
        self.trigger()
        self.await_change(2)
        self.assertEqual(self.seen(), [2])

    def test_sigterm_completes_the_batch_and_hands_over(self):
        active, _ = self.trigger("--ttl", "600"), self.trigger(says="standing by")

        def respond(records):
            active.terminate()
            time.sleep(0.3)
            return 200, None
        self.handler.respond = respond
        self.put(1)
        self.assertEqual(active.wait(SECONDS), 0, active.output())
        self.put(2)
        self.await_change(2)
        self.assertEqual(self.seen(), [1, 2])

    def test_a_process_that_was_paused_sends_nothing_and_stands_by(self):
        paused = self.trigger("--ttl", "2")
        paused.send_signal(signal.SIGSTOP)
        self.trigger()
        self.put(1)
        self.await_change(1)
        paused.send_signal(signal.SIGCONT)
        self.await_output(paused, "standing by")
        self.assertEqual(self.seen(), [1])

    def test_a_fenced_process_takes_the_lock_again_and_continues(self):
        process, node = self.trigger("--ttl", "600"), self.cluster.nodes[0]
        lease = node.ask("GET", f"/v1/locks/triggers/dynamodb/{self.source.name}/test").json()["lease"]
        self.assertEqual(node.ask("DELETE", f"/v1/leases/triggers/{lease}").status, 204)
        self.put(1)
        self.await_output(process, "the lock was lost")
        self.put(2)
        self.await_change(2)
        self.assertEqual(list(dict.fromkeys(self.seen())), [1, 2])

    def test_concurrency_bounds_the_requests_in_flight(self):
        busy = threading.Lock()

        def respond(records):
            if not busy.acquire(blocking=False):
                return 429, None
            time.sleep(0.1)
            busy.release()
            return 200, None
        self.handler.respond = respond
        self.put(1, "abcdefgh")
        process = self.trigger("--from", "oldest", "--concurrency", "1")
        self.await_change(1, "abcdefgh")
        process.terminate()
        process.wait(SECONDS)
        self.assertNotIn("status 429", process.output())

    def test_an_ended_stream_is_drained_and_reported(self):
        process = self.trigger()
        self.put(1)
        self.source.update(StreamSpecification={"StreamEnabled": False})
        self.assertEqual(process.wait(SECONDS), 1, process.output())
        self.assertRegex(process.output(), "(?s)stream has ended.*ouro del triggers dynamodb/")
        self.assertEqual(self.seen(), [1])

    def test_a_table_without_a_stream_is_rejected(self):
        self.source = self.table(suffix="2")
        self.assertEqual(self.trigger(says="has no stream").wait(SECONDS), 3)

    def test_a_start_while_the_stream_is_off_saves_no_position(self):
        self.source.update(StreamSpecification={"StreamEnabled": False})
        self.assertEqual(self.trigger(says="error").wait(SECONDS), 3)
        self.source.wait_until_exists(WaiterConfig={"Delay": 0.05, "MaxAttempts": 600})
        self.source.update(**stream())
        self.trigger()
        self.put(1)
        self.await_change(1)

    def test_trimmed_records_are_reported_and_not_skipped(self):
        self.use_bucket("small", "history_mib=1")
        process = self.trigger()
        process.terminate()
        process.wait(SECONDS)
        for number in range(5):
            self.source.put_item(Item={"id": "a", "n": number, "text": "x" * 300_000})
        wait_until(lambda: b"history_short" in self.cluster.nodes[0].ask("GET", "/v1/overview").body,
                   SECONDS, "the loss is reported", 0.2)
        self.assertEqual(self.trigger(says="TrimmedDataAccessException").wait(SECONDS), 1)
        self.assertEqual(self.seen(), [])
        self.ouro("del", "triggers", "small/orders/test")
        self.trigger("--from", "oldest")
        self.await_change(4)


class Failover(TriggerTest):
    size = 3

    def test_order_holds_across_a_doubling_and_the_death_of_the_named_node(self):
        keys = "abcdefgh"
        self.use_bucket("growing")
        released = threading.Event()
        self.addCleanup(released.set)
        self.handler.respond = lambda records: (200, released.wait())
        self.trigger("--batch", "1")
        self.put(1, keys)
        self.ouro("bucket", "set", "growing", "shards=2")
        wait_until(lambda: len(self.cluster.nodes[1].ask("GET", "/v1/shards/growing").json()["shards"]) == 2,
                   SECONDS, "the bucket has doubled")
        self.put(2, keys)
        self.cluster.kill(self.cluster.nodes[0].name)
        self.put(3, keys)
        released.set()
        self.await_change(3, keys)
        self.assertEqual([list(dict.fromkeys(self.seen(key))) for key in keys], [[1, 2, 3]] * len(keys))


class Secured(Users, TriggerTest):
    secure = True

    def connect(self, port):
        self.admin = self.cluster.nodes[0]
        token = self.token_of("admin", aws=True)
        resource = connect(port, (token["access_key_id"], token["secret_access_key"]), self.cluster.ca_file)
        self.addCleanup(resource.meta.client.close)
        return resource

    def become(self, user, *verbs):
        prefix = self.source.name + "/"
        grants = [{"bucket": "dynamodb", "prefix": prefix, "verbs": verbs},
                  {"bucket": "triggers", "prefix": "dynamodb/" + prefix, "verbs": ["read", "write", "lock"]}]
        file = pathlib.Path(self.temporary) / user
        file.touch(0o600)
        file.write_text(self.add_user(user, grants)["token"])
        self.flags = ["--node", f"127.0.0.1:{self.admin.port}", "--ca-file", self.cluster.ca_file, "--token-file", file]

    def test_the_documented_grants_suffice_and_the_handler_gets_no_token(self):
        self.ouro("bucket", "set", "triggers", "conflict=strong")
        self.become("loader", "write")
        self.assertEqual(self.trigger(says="error").wait(SECONDS), 7)
        imported = run_ouro("import", "-", "--table", self.source.name, *self.flags,
                            stdin=b'{"Item":{"id":{"S":"a"},"n":{"N":"1"}}}')
        self.assertEqual(imported.returncode, 0, imported.stderr)
        self.become("follower", "read", "watch", "history")
        self.trigger("--from", "oldest")
        self.await_change(1)
        self.assertNotIn("Authorization", self.handler.header_names)


if __name__ == "__main__":
    cluster.main()
