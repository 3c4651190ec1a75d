#!/usr/bin/env python3
"""The Python client's bound on connections, and its renewed certificates, against a stub server."""
import asyncio
import concurrent.futures
import http.server
import json
import os
import pathlib
import shutil
import ssl
import threading
import time
import unittest
from urllib.parse import parse_qs, urlsplit

from cluster import main, wait_until
from python_client import ouro
from secure_nodes import SecureNodesTest

from ouro._blocking_runtime import BlockingRuntime, run
from ouro._limiter import Limiter, Permit
from ouro._runtime import NEVER

SECONDS = 60


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *arguments):
        pass

    def setup(self):
        super().setup()
        self.server.connections.append(self.client_address)

    def serve(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        key = parse_qs(urlsplit(self.path).query).get("key", [""])[0]
        self.server.keys.append(key)
        if key == "held":
            self.server.gate.wait(SECONDS)
        body = json.dumps({"lease": "01" * 8, "cursor": "c", "events": []})
        if isinstance(self.connection, ssl.SSLSocket):
            body, self.close_connection = self.connection.getpeercert()["serialNumber"], True
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Stub(http.server.ThreadingHTTPServer):
    """Holds requests for the key `held` until `gate` is set. With TLS, a value is the client's serial number."""

    request_queue_size = 1024

    def __init__(self, test, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address, self.gate = f"127.0.0.1:{self.server_port}", threading.Event()
        self.connections, self.keys = [], []
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        for cleanup in (self.server_close, self.shutdown, self.gate.set):
            test.addCleanup(cleanup)

    def handle_error(self, request, client_address):
        pass  # clients hang up on purpose


class Bound(unittest.TestCase):
    def setUp(self):
        self.stub = Stub(self)

    def client(self, kind, **options):
        return kind(self.stub.address, discover=False, timeout=SECONDS, attempt_timeout=SECONDS, **options)

    def test_a_gather_uses_at_most_100_connections_by_default(self):
        async def gather():
            async with self.client(ouro.AsyncClient) as client:
                return await asyncio.gather(*(client.bucket("b").get(str(key)) for key in range(600)))
        self.assertEqual(len(asyncio.run(gather())), 600)
        self.assertLessEqual(len(self.stub.connections), 100)

    def test_threads_share_the_connections(self):
        with self.client(ouro.Client, max_connections=3) as client, concurrent.futures.ThreadPoolExecutor(24) as pool:
            self.assertEqual(len(list(pool.map(client.bucket("b").get, map(str, range(300))))), 300)
        self.assertLessEqual(len(self.stub.connections), 3)
        self.assertRaises(ValueError, ouro.Client, max_connections=0)

    def test_waiters_are_served_in_order_and_cancelled_ones_leave_the_queue(self):
        async def queue():
            async with self.client(ouro.AsyncClient, max_connections=1) as client:
                calls = [asyncio.create_task(client.bucket("b").get(key)) for key in ("held", "1", "2", "3", "4")]
                await asyncio.to_thread(wait_until, lambda: self.stub.keys, SECONDS, "the first request arrives")
                for cancelled in calls[:2] + calls[3:4]:
                    cancelled.cancel()
                await asyncio.wait(calls)
        asyncio.run(queue())
        self.assertEqual(self.stub.keys, ["held", "2", "4"])

    def test_a_full_client_times_out_unsent_but_serves_watches_renewals_and_a_child_process(self):
        with self.client(ouro.Client, max_connections=1) as client, concurrent.futures.ThreadPoolExecutor() as pool:
            bucket = client.bucket("b")
            with ouro.Lease(bucket, ttl=600) as lease:
                held = pool.submit(bucket.get, "held")
                wait_until(lambda: "held" in self.stub.keys, SECONDS, "the connection is in use")
                with self.assertRaises(ouro.NotApplied) as caught:
                    bucket.put("queued", "v", timeout=0.1)
                self.assertEqual(caught.exception.code, "queue_timeout")
                self.assertNotIn("queued", self.stub.keys)
                lease.renew()
                self.assertIsNone(bucket.watch().next(0.1))
                if (child := os.fork()) == 0:
                    try:
                        bucket.get("child", timeout=10)
                    finally:
                        os._exit(0)
                os.waitpid(child, 0)
                self.assertIn("child", self.stub.keys)
                self.assertFalse(held.done())
                self.stub.gate.set()

    def test_a_permit_that_was_dropped_without_a_release_is_free_again(self):
        limiter, first = Limiter(BlockingRuntime(), 1), Permit()
        self.assertTrue(run(limiter.acquire(first, time.monotonic(), NEVER)))
        self.assertFalse(run(limiter.acquire(Permit(), time.monotonic(), NEVER)))
        del first
        self.assertTrue(run(limiter.acquire(Permit(), time.monotonic(), NEVER)))


class Refusing(Handler):
    """The server ends with its first response."""

    def do_GET(self):
        self.server.server_close()
        body = json.dumps({"code": "restoring", "detail": "locked", "retryable": True,
                           "indeterminate": False}).encode()
        self.send_response(503)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


class Cause(unittest.TestCase):
    def test_a_refusal_is_reported_although_later_attempts_reach_no_node(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Refusing))
        server.connections = []
        threading.Thread(target=server.handle_request, daemon=True).start()
        bucket = self.enterContext(ouro.Client(f"127.0.0.1:{server.server_port}", discover=False)).bucket("b")
        self.assertRaisesRegex(ouro.NotApplied, "restoring", bucket.get, "k", timeout=3)
        self.assertRaisesRegex(ouro.NotApplied, "unreachable", bucket.get, "k", timeout=1)


class Renewal(SecureNodesTest):
    def authority(self, name):
        """A stub and a client certificate of a new CA."""
        folder = self.root / name
        self.ouro("security", "init", "--dir", folder)
        node = self.issue("n1", folder)
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=folder / "ca.crt")
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_cert_chain(node / "node.crt", node / "node.key")
        return Stub(self, tls), folder

    def certificate(self, folder, user):
        issued = json.loads(self.ouro("security", "client", user, "--dir", folder, "--json"))
        return issued["cert_file"], issued["key_file"]

    def install(self, **files):
        for name, source in files.items():
            shutil.copyfile(source, self.root / name)

    def client(self, nodes):
        before = pathlib.Path.cwd()
        os.chdir(self.root)
        try:
            return ouro.Client(nodes, discover=False, ca_file="ca", cert_file="cert", key_file="key").bucket("b")
        finally:
            os.chdir(before)

    def test_the_previous_certificate_serves_until_both_of_its_files_are_renewed(self):
        stub, folder = self.authority("first")
        (old_cert, old_key), (new_cert, new_key) = self.certificate(folder, "old"), self.certificate(folder, "new")
        self.install(ca=folder / "ca.crt", cert=old_cert, key=old_key)
        bucket = self.client(stub.address)
        old = bucket.get("k").value
        self.install(cert=new_cert)
        self.assertEqual(bucket.get("k").value, old)
        (self.root / "key").unlink()
        self.assertEqual(bucket.get("k").value, old)
        self.assertRaises(OSError, self.client, stub.address)
        self.install(key=new_key)
        self.assertNotEqual(bucket.get("k").value, old)

    def test_a_ca_without_key_usages_is_trusted(self):
        self.sign("plain", None, "basicConstraints=critical,CA:true")
        self.sign("server", "plain", "subjectAltName=IP:127.0.0.1")
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.security / "ca.crt")
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_cert_chain(self.root / "server.crt", self.root / "server.key")
        cert, key = self.certificate(self.security, "app")
        self.install(ca=self.root / "plain.crt", cert=cert, key=key)
        self.assertTrue(self.client(Stub(self, tls).address).get("k").value)

    def test_a_replaced_ca_file_is_followed(self):
        stub, folder = self.authority("first")
        cert, key = self.certificate(folder, "app")
        self.install(ca=self.security / "ca.crt", cert=cert, key=key)
        bucket = self.client(stub.address)
        with self.assertRaises(ouro.NotApplied) as caught:
            bucket.get("k")
        self.assertEqual(caught.exception.code, "untrusted")
        self.install(ca=folder / "ca.crt")
        self.assertTrue(bucket.get("k").value)


if __name__ == "__main__":
    main()
