#!/usr/bin/env python3
"""The sessions from which the Python client makes its idempotency keys, against real nodes."""
import asyncio
import os
import time
import unittest.mock

from client_fixture import ClientCluster
from cluster import main
from python_client import ouro

from ouro import Op, WriteOptions


class Sessions(ClientCluster):
    def setUp(self):
        self.proxy.script("pass*")
        client = ouro.Client(self.proxy.url, token=self.token, discover=False, timeout=60, attempt_timeout=30)
        self.addCleanup(client.close)
        self.bucket = client.bucket("eventual")

    def test_a_session_is_abandoned_after_an_indeterminate_attempt_only(self):
        self.proxy.script("pass refuse pass drop pass*")
        for _ in range(4):
            self.bucket.put("session", "v")
        self.assertEqual(self.proxy.sessions(), "a1 a2 a2r a3 a3r b4")

    def test_a_write_that_is_too_old_gets_a_new_key_unless_it_may_have_been_applied(self):
        self.proxy.script("too_old pass")
        self.bucket.put("session", "v")
        self.assertEqual(self.proxy.sessions(), "a1 b2")
        for actions, key, sessions in [("lose too_old", None, "a1 a1r"), ("too_old", "mine", "a1r")]:
            self.proxy.script(actions)
            with self.assertRaisesRegex(ouro.OutcomeUnknown, "attempt_too_old"):
                self.bucket.put("session", "v", WriteOptions(idempotency_key=key))
            self.assertEqual(self.proxy.sessions(), sessions)

    def test_the_writes_of_a_batch_share_a_session_and_follow_the_same_rules(self):
        self.proxy.script("pass item_too_old pass item_unknown item_too_old pass")
        results = [type(self.bucket.batch([Op.put("one", "v"), Op.put("two", "v")])[1]) for _ in range(3)]
        self.assertEqual(results, [ouro.Result, ouro.Result, ouro.OutcomeUnknown])
        self.bucket.put("one", "v")
        self.assertEqual(self.proxy.sessions(), "a1 a2 a3 a4 b5 c6 a7 a8 a7r a8r d9")

    def test_a_child_process_does_not_use_its_parents_session(self):
        self.bucket.put("session", "v")
        if not (child := os.fork()):
            try:
                self.bucket.put("session", "v")
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        self.bucket.put("session", "v")
        self.assertEqual(self.proxy.sessions(), "a1 b2 a3")

    def test_a_cancelled_write_abandons_its_session(self):
        async def write():
            async with ouro.AsyncClient(self.proxy.url, token=self.token, discover=False) as client:
                bucket = client.bucket("eventual")
                await bucket.put("session", "v")
                hanging = asyncio.create_task(bucket.put("session", "v"))
                while self.proxy.sessions() == "a1":
                    await asyncio.sleep(0.01)
                hanging.cancel()
                await asyncio.wait([hanging])
                await bucket.put("session", "v")

        self.proxy.script("pass hang pass")
        asyncio.run(write())
        self.assertEqual(self.proxy.sessions(), "a1 a2 b3")

    def test_a_client_with_a_wrong_clock_learns_the_time_from_its_first_write(self):
        for hours in (-2, 2):
            self.setUp()
            with unittest.mock.patch("ouro._sessions.wall_microseconds",
                                     lambda: time.time_ns() // 1000 + hours * 3_600_000_000):
                for value in "abc":
                    self.bucket.put("skewed", value)
            self.assertEqual(self.proxy.sessions(), "a1 b2 b3 b4")

    def test_a_copy_of_an_earlier_request_of_a_session_is_rejected(self):
        self.proxy.script("pass*")
        for value in "abcd":
            self.bucket.put("copied", value)
        first, _ = self.proxy.attempts[0]
        node = self.cluster.node("n3")
        late = node.ask("PUT", "/v1/kv/eventual/copied", "a", {"Idempotency-Key": first, "Ouro-Retry": "1"})
        self.assertEqual((late.status, late.json()["code"]), (409, "attempt_too_old"))
        self.assertGreater(late.json()["birth"], int(first.rpartition(".")[2]))
        self.assertEqual(node.ask("GET", "/v1/kv/eventual/copied").body, b"d")


if __name__ == "__main__":
    main()
