#!/usr/bin/env python3
"""The recipes in examples/python/, and the manual's asyncio program, on a real node."""
import asyncio
import concurrent.futures
import os
import queue
import runpy
import subprocess
import sys

from cluster import ClusterTest, free_ports, main, wait_until
from example_programs import documented, run
from python_client import ROOT, SOURCES, ouro

RECIPES = ROOT / "examples" / "python"
CRASHING_WORKER = """
import os, sys, ouro, job_queue
job_queue.JobQueue(ouro.Client(sys.argv[1]), "crashes", ttl=2).work(lambda payload: os._exit(7))
"""


def recipe(module, name):
    return runpy.run_path(str(RECIPES / f"{module}.py"))[name]


class Recipes(ClusterTest):
    size = 1

    def setUp(self):
        self.address = f"127.0.0.1:{self.cluster.nodes[0].port}"
        self.client = ouro.Client(self.address)
        self.pool = concurrent.futures.ThreadPoolExecutor(4)
        self.addCleanup(self.pool.shutdown)
        self.addCleanup(self.client.close)

    def test_a_session_keeps_concurrent_changes_and_its_expiry_and_stays_ended(self):
        store = recipe("sessions", "SessionStore")(self.client)
        session = store.create({"user": "ann"})
        created, = self.client.bucket("logins").scan()
        self.assertNotIn(session.encode(), created.key)

        def minutes_added():
            now, = self.client.bucket("logins").scan()
            return round((now.value.expires - created.value.expires).total_seconds() / 600) * 10
        longer = recipe("sessions", "SessionStore")(self.client, lifetime=7200)
        self.assertTrue(all(self.pool.map(lambda name: longer.change(session, {name: 1}), "abcd")))
        self.assertEqual((store.load(session), minutes_added()), ({"user": "ann", **dict.fromkeys("abcd", 1)}, 0))
        self.assertEqual((longer.extend(session), minutes_added()), (True, 60))
        store.destroy(session)
        self.assertEqual((store.change(session, {"a": 2}), store.extend(session), store.load(session)),
                         (False, False, None))

    def test_the_rate_limiter_is_exact_starts_a_new_window_and_allows_requests_in_an_outage(self):
        limiter = recipe("rate_limiter", "RateLimiter")

        async def check():
            async with ouro.AsyncClient(self.address) as client:
                bucket = await client.create_bucket("limits", conflict="strong")
                hourly, brief = limiter(bucket, 5, 3600, timeout=30), limiter(bucket, 1, 1, timeout=30)
                self.assertEqual(sum(await asyncio.gather(*(hourly.allow("ann") for _ in range(12)))), 5)
                self.assertTrue(await brief.allow("bob"))
                await asyncio.wait_for(until_allowed(brief), 60)
                with self.assertRaises(ouro.NotApplied):
                    await limiter(client.bucket("eventual"), 1, 1, timeout=30).allow("ann")
            with self.assertLogs(level="WARNING"):
                self.assertTrue(await limiter(ouro.AsyncClient(f"127.0.0.1:{free_ports(1)}").bucket("b"), 0, 1)
                                .allow("ann"))

        async def until_allowed(brief):
            while not await brief.allow("bob"):
                await asyncio.sleep(0.1)
        asyncio.run(check())

    def test_workers_share_the_jobs_retry_failures_and_stop_when_the_client_is_closed(self):
        jobs, calls = recipe("job_queue", "JobQueue")(self.client, "jobs", attempts=2, ttl=300), []

        def handle(payload):
            calls.append(payload)
            if payload == b"poison" or (payload == b"flaky" and calls.count(payload) == 1):
                raise RuntimeError("from the test")
        with self.assertLogs(level="ERROR"):
            jobs.submit(b"early")
            workers = [self.pool.submit(jobs.work, handle) for _ in range(2)]
            *_, poison = [jobs.submit(payload) for payload in (b"a", b"flaky", b"b", b"poison")]
            wait_until(lambda: [item.key.decode() for item in self.client.bucket("jobs").scan()] == [
                f"failed/{poison}"], 60, "only the failed job is left")
        self.assertCountEqual(calls, [b"early", b"a", b"b", b"flaky", b"flaky", b"poison", b"poison"])
        self.client.close()
        self.assertEqual([worker.result(30) for worker in workers], [None, None])

    def test_the_job_of_a_crashed_worker_runs_again(self):
        jobs, calls = recipe("job_queue", "JobQueue")(self.client, "crashes"), queue.SimpleQueue()
        jobs.submit(b"work")
        crashed = subprocess.run([sys.executable, "-B", "-c", CRASHING_WORKER, self.address], timeout=60, check=False,
                                 env={**os.environ, "PYTHONPATH": f"{SOURCES}:{RECIPES}"})
        self.assertEqual(crashed.returncode, 7)
        self.pool.submit(jobs.work, calls.put)
        self.assertEqual(calls.get(timeout=60), b"work")

    def test_a_profile_keeps_concurrent_changes_of_different_fields(self):
        profiles = recipe("user_profiles", "UserProfiles")(self.client)
        profiles.change("ann", {"name": "Ann", "phone": "555", "settings": {"theme": "light"}})
        list(self.pool.map(lambda fields: profiles.change("ann", fields),
                           [{"phone": None}, {"settings": {"theme": "dark"}}, {"settings": {"language": "fr"}}]))
        self.assertEqual(profiles.load("ann"), {"name": "Ann", "settings": {"theme": "dark", "language": "fr"}})
        profiles.delete("ann")
        self.assertIsNone(profiles.load("ann"))

    def test_a_cart_keeps_a_product_that_is_added_during_checkout_and_lets_products_expire(self):
        carts, orders = recipe("shopping_cart", "ShoppingCarts")(self.client), []
        list(self.pool.map(lambda product: carts.add("ann", product), ["milk", "rice", "tea", "milk"]))
        carts.remove("ann", "tea")

        def order(products):
            orders.append(products)
            carts.add("ann", "salt")
        carts.check_out("ann", order)
        carts.check_out("bob", order)
        self.assertEqual((orders, carts.contains("ann", "salt")), ([["milk", "rice"]], True))
        recipe("shopping_cart", "ShoppingCarts")(self.client, lifetime=1).add("ann", "fish")
        wait_until(lambda: carts.products("ann") == ["salt"], 60, "only the fish expires")

    def test_the_view_counter_counts_every_concurrent_view_and_can_be_reset(self):
        counter = recipe("view_counter", "ViewCounter")(self.client)
        list(self.pool.map(counter.record, ["/home"] * 20 + ["/about"]))
        self.assertEqual(counter.views_of(["/home", "/about", "/new"]), {"/home": 20, "/about": 1, "/new": 0})
        counter.reset("/home")
        self.assertEqual((counter.views("/home"), counter.record("/home"), counter.views("/home")), (0, 1, 1))

    def test_the_asyncio_program_in_the_manual_does_what_it_shows(self):
        program, = [block for block in documented("python") if "AsyncClient" in block]
        self.assertEqual(run(sys.executable, "-B", "-c", program, self.address, PYTHONPATH=str(SOURCES)),
                         "put b'ann'\n")


if __name__ == "__main__":
    main()
