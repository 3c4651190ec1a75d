#!/usr/bin/env python3
"""What long-running programs need from the blocking Python client: fork(), signals, closing watches, leases, bucket
creation, timeouts and logging."""
import concurrent.futures
import faulthandler
import itertools
import os
import random
import signal
import sys
import time
import unittest.mock
import warnings

from client_fixture import ClientCluster
from cluster import main
from python_client import ouro

from ouro import Lease, Lock, Op, WriteOptions


class Application(ClientCluster):
    def setUp(self):
        faulthandler.dump_traceback_later(240)  # shows where a call hangs
        self.addCleanup(faulthandler.cancel_dump_traceback_later)
        self.proxy.script("pass*")

    def client(self, nodes=None, **options):
        client = ouro.Client(nodes or self.seed, **{"token": self.token, "ca_file": self.ca_file, **options})
        self.addCleanup(client.close)
        return client

    def proxied(self):
        return self.client(self.proxy.url, discover=False, timeout=600, attempt_timeout=60)

    def on_alarm(self, handler):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, lambda *_: handler()))
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)

    def test_a_forked_child_leaves_its_parents_lock_lease_and_connection_alone(self):
        bucket = self.client().bucket("strong")
        with Lock(bucket, "forked", ttl=300) as lock, Lease(bucket, ttl=300) as lease:
            if (child := os.fork()) == 0:
                status = 1
                try:
                    with lock, lease:
                        right = not lock.held and not lease.held and lock.fenced.put("forked", "child")
                    lock.release()
                    status = 0 if right else 2
                finally:
                    os._exit(status)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            with self.assertNoLogs("ouro", "WARNING"):
                lock.fenced.put("forked", "parent", WriteOptions(lease=lease.id))
            self.assertTrue(lock.held)

    def test_an_exception_from_a_signal_handler_ends_the_call_and_harms_no_later_one(self):
        bucket, raised = self.client().bucket("eventual"), []
        bucket.put("one", "1")
        bucket.put("two", "2")
        kinds = itertools.cycle([KeyboardInterrupt, TimeoutError])
        # An interrupt between the creation of a socket or a coroutine and its first use leaves it to the collector.
        warnings.simplefilter("ignore")

        def interrupt():
            raised.append(next(kinds))
            raise raised[-1]
        self.on_alarm(interrupt)
        caught, in_finalizers = 0, []
        with unittest.mock.patch.object(sys, "unraisablehook", in_finalizers.append):
            for _ in range(600):
                try:
                    signal.setitimer(signal.ITIMER_REAL, 10 ** random.uniform(-5.5, -2.5))
                    bucket.get("one")
                    signal.setitimer(signal.ITIMER_REAL, 0)
                except (KeyboardInterrupt, TimeoutError):
                    caught += 1
                self.assertEqual(bucket.get("two").value, b"2")
        self.assertGreater(caught, 0)
        self.assertEqual(caught + len(in_finalizers), len(raised))

    def test_a_timeout_error_from_a_signal_handler_is_not_retried_and_leaves_the_queue_of_a_lock(self):
        def interrupt():
            raise TimeoutError("from the handler")
        self.on_alarm(interrupt)
        bucket = self.proxied().bucket("strong")
        with Lock(bucket, "interrupted", ttl=300):
            signal.setitimer(signal.ITIMER_REAL, 1)
            self.assertRaisesRegex(TimeoutError, "from the handler", Lock, bucket, "interrupted", ttl=300, wait=30)
        Lock(bucket, "interrupted", wait=0).release()

    def test_closing_a_watch_or_its_client_ends_a_blocked_call_and_the_client_remains_usable(self):
        for action in ("pass*", "hang*", "refuse*"):
            with self.subTest(action), concurrent.futures.ThreadPoolExecutor() as pool, self.proxied() as client:
                bucket = client.bucket("strong")
                first, second = bucket.watch("closed"), bucket.watch("closed")
                self.proxy.script(action)
                iterated, waited = pool.submit(list, first), pool.submit(second.next, 120)
                self.assertFalse(concurrent.futures.wait([iterated, waited], 0.2).done)
                first.close()
                self.assertEqual((iterated.result(8), waited.done()), ([], False))
                client.close()
                self.assertEqual(waited.exception(8).code, "watch_closed")
                self.proxy.script("pass*")
                bucket.put("closed", action)
                self.assertEqual(list(second), [])
                with bucket.watch("closed", since=first.cursor) as resumed:
                    self.assertEqual(next(resumed).key, b"closed")
                self.assertRaisesRegex(ouro.NotApplied, "watch_closed", resumed.next, 0)

    def test_a_signal_handler_can_close_a_watch_and_use_the_client(self):
        client = self.client()
        watch = client.bucket("strong").watch("silent")
        self.on_alarm(lambda: (client.close(), client.bucket("strong").put("handled", "v")))
        signal.setitimer(signal.ITIMER_REAL, 0.2)
        self.assertEqual((list(watch), client.bucket("strong").get("handled").value), ([], b"v"))

    def test_a_lease_is_renewed_in_the_background_and_its_keys_end_with_it(self):
        bucket = self.client().bucket("strong")
        with Lease(bucket, ttl=4) as lease, Lease(bucket, ttl=4, keep_alive=False) as unattended:
            bucket.put("member", "v", WriteOptions(lease=lease.id))
            bucket.update("member", lambda entry: entry.value)
            unattended.renew()
            with self.assertLogs("ouro", "WARNING"):
                self.assertTrue(unattended.wait_until_lost(60))
            self.assertRaisesRegex(ouro.NotApplied, "lease_not_found", unattended.renew)
            self.assertEqual((lease.held, bucket.get("member").value), (True, b"v"))
        self.assertEqual((lease.held, bucket.get("member").value), (False, None))
        self.assertRaisesRegex(ouro.NotApplied, "cas_needs_strong", Lease, self.client().bucket("eventual"))

    def test_a_renewal_notices_that_the_lease_was_revoked(self):
        with Lease(self.client().bucket("strong"), ttl=300, keep_alive=False) as lease:
            self.admin("DELETE", f"/v1/leases/strong/{lease.id}")
            self.assertRaisesRegex(ouro.NotApplied, "lease_not_found", lease.renew)
            self.assertFalse(lease.held)

    def test_several_clients_create_one_bucket_and_a_configured_bucket_is_not_changed(self):
        admins = [self.client(f"127.0.0.1:{node.port}", token=node.token) for node in self.cluster.nodes]
        properties = {"conflict": "strong", "shards": 2, "ttl": 3600, "watch": True}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counts = pool.map(lambda admin: admin.create_bucket("created", **properties).add("count", 1), admins)
            self.assertCountEqual(counts, [1, 2, 3])
        admin, app = admins[0], self.client()
        self.assertEqual(app.create_bucket("created", conflict="strong").add("count", 1), 4)
        self.assertRaisesRegex(ouro.NotApplied, "bucket_exists.* ttl$", admin.create_bucket, "created", ttl=60)
        admin.create_bucket("created", **properties)
        self.assertRaisesRegex(ouro.NotApplied, "colour", admin.create_bucket, "invalid", colour="red")
        self.assertRaisesRegex(ouro.NotApplied, "forbidden", app.create_bucket, "denied")
        app.bucket("used").put("k", "v")
        self.assertRaisesRegex(ouro.NotApplied, "has keys", admin.create_bucket, "used", conflict="strong")

    def test_every_call_takes_a_timeout_of_its_own(self):
        client = self.proxied()
        bucket, start = client.bucket("strong"), time.monotonic()
        self.proxy.script("hang*")
        for call, *arguments in [(bucket.get, "k"), (bucket.put, "k", "v"), (bucket.delete, "k"), (bucket.add, "k", 1),
                                 (bucket.update, "k", str), (bucket.transact,), (bucket.watch,), (Lease, bucket),
                                 (Lock, bucket, "k"), (client.create_bucket, "k"),
                                 (lambda timeout: next(bucket.scan(timeout=timeout)),)]:
            self.assertRaisesRegex(ouro.Error, "^(timeout|unreachable)", call, *arguments, timeout=0.05)
            for invalid in (0, -1, float("nan")):
                self.assertRaisesRegex(ValueError, "timeout must be", call, *arguments, timeout=invalid)
        self.assertIsInstance(bucket.batch([Op.put("k", "v")], timeout=0.05)[0], ouro.Error)
        self.assertLess(time.monotonic() - start, 50)

    def test_the_log_has_each_attempt_and_each_failure_without_keys_values_and_tokens(self):
        self.proxy.script("lose")
        with self.assertLogs("ouro", "DEBUG") as logs:
            self.client(self.proxy.url, routing=False).bucket("eventual").put("secret", "secret")
        self.assertEqual([each.levelname for each in logs.records], ["DEBUG", "WARNING", "DEBUG", "DEBUG", "INFO"])
        self.assertEqual(logs.records[1].message, f"PUT /v1/kv/eventual/ failed on {self.proxy.url}: connection_lost")
        for secret in ("secret", self.token):
            self.assertNotIn(secret, str(logs.output))

    def test_an_exception_from_the_function_of_an_update_is_raised_as_it_is(self):
        self.assertRaises(StopIteration, self.client().bucket("strong").update, "absent",
                          lambda entry: next(iter(entry.values)))


if __name__ == "__main__":
    main()
