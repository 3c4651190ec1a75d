#!/usr/bin/env python3
"""How both Python clients read what proxies and broken servers send, and leave servers that send nothing."""
import asyncio
import contextlib
import gzip
import http.server
import itertools
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
import zlib

from python_client import ouro

OK = b"HTTP/1.1 200 OK\r\n"
CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
REJECTED = b'{"code":"too_large","retryable":false,"indeterminate":false}'


def encoded(coding, body):
    return OK + b"Content-Encoding: %s\r\nContent-Length: %d\r\n\r\n%s" % (coding, len(body), body)


@contextlib.contextmanager
def server(response, piece, tls=None):
    """Sends `response` in pieces after the head of each connection's first request, and no more."""
    def serve(listener):
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            try:
                connection = tls.wrap_socket(connection, server_side=True) if tls else connection
            except OSError:
                continue
            with connection, contextlib.suppress(OSError), connection.makefile("rb") as request:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while request.readline().strip():
                    pass
                for start in range(0, len(response), piece):
                    connection.sendall(response[start:start + piece])
                connection.shutdown(socket.SHUT_WR)
                request.read()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve, args=[listener])
        thread.start()
        try:
            yield f"localhost:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


class Gateway(http.server.BaseHTTPRequestHandler):
    """Accepts each write after an unsolicited 100 Continue, and closes its connection."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *arguments):
        pass

    def do_PUT(self):
        self.wfile.write(CONTINUE)
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b'HTTP/1.1 204 X\r\nOuro-Cluster: a.1\r\nETag: "1"\r\nConnection: close\r\n\r\n')
        self.close_connection = True


def blocking(address, call, **options):
    with ouro.Client(address, discover=False, timeout=30, attempt_timeout=30, **options) as client:
        return call(client.bucket("b"))


def with_asyncio(address, call, **options):
    async def run():
        async with ouro.AsyncClient(address, discover=False, timeout=30, attempt_timeout=30, **options) as client:
            return await call(client.bucket("b"))
    return asyncio.run(run())


class Responses(unittest.TestCase):
    def test_every_framing_is_read_however_it_is_split(self):
        for response, piece, client in itertools.product([
                OK + b"content-LENGTH:  5 \r\n\r\nhello",
                CHUNKED + b"2;note=1\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n",
                CHUNKED + b"5\r\nhello\r\n0\r\nTrailer: 1\r\n\r\n",
                b"HTTP/1.0 200 OK\r\n\r\nhello",
                b"HTTP/1.1 103 Early Hints\r\nLink: <a>\r\n\r\nHTTP/1.1 200\r\nContent-Length: 5\r\n\r\nhello",
                CONTINUE * 2 + encoded(b"identity", b"hello"),
                encoded(b"gzip", gzip.compress(b"hello")),
                encoded(b"Deflate", zlib.compress(b"hello")),
        ], (1, 1000), (blocking, with_asyncio)):
            with self.subTest(response=response, client=client.__name__), server(response, piece) as address:
                self.assertEqual(client(address, lambda bucket: bucket.get("k")).value, b"hello")

    def test_a_head_may_hold_all_the_metadata_of_a_value(self):
        meta = b"".join(b"Ouro-Meta-%d: %s\r\n" % (number, b"x" * 1000) for number in range(70))
        for client in (blocking, with_asyncio):
            with server(OK + meta + b"Content-Length: 0\r\n\r\n", 1 << 20) as address:
                self.assertEqual(len(client(address, lambda bucket: bucket.get("k")).values[0].meta), 70)

    def test_the_common_name_identifies_a_server_only_if_its_certificate_has_no_dns_name(self):
        for names, client in itertools.product(([], ["-addext", "subjectAltName=DNS:other"]), (blocking, with_asyncio)):
            with self.subTest(names=names, client=client.__name__), tempfile.TemporaryDirectory() as folder:
                subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=localhost",
                                "-keyout", "key", "-out", "crt", *names], cwd=folder, check=True, capture_output=True)
                tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                tls.load_cert_chain(f"{folder}/crt", f"{folder}/key")
                with server(encoded(b"identity", b"hello"), 1000, tls) as address:
                    try:
                        result = client(address, lambda bucket: bucket.get("k"), ca_file=f"{folder}/crt").value
                    except ouro.NotApplied as error:
                        result = error.code
                self.assertEqual(result, "untrusted" if names else b"hello")

    def test_a_broken_response_is_never_taken_for_a_value(self):
        for (response, detail), client in itertools.product([
                (b"SSH-2.0\r\n\r\n", "not HTTP"),
                (OK + b"Content-Length: 6\r\n\r\nhello", "closed before"),
                (OK + b"Content-Length: -5\r\n\r\nhello", "invalid Content-Length"),
                (OK + b"Content-Length: 999999999999\r\n\r\nhello", "response is too large"),
                (OK + b"Name: " + b"x" * 270000, "head is too large"),
                (CONTINUE * 15000, "head is too large"),
                (CONTINUE, "closed before"),
                (OK + b"Content-Length: 5\r\nContent-Length: 4\r\n\r\nhello", "invalid Content-Length"),
                (OK + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "unsupported Transfer-Encoding"),
                (encoded(b"br", b"hello"), "unsupported Content-Encoding"),
                (encoded(b"gzip", b"hello"), "cannot be decompressed"),
                (encoded(b"gzip", gzip.compress(b"hello")[:-4]), "cannot be decompressed"),
                (CHUNKED + b"5\r\nhello\r\n", "closed before"),
                (CHUNKED + b"2\r\nhello\r\n0\r\n\r\n", "invalid chunk"),
                (CHUNKED + b"ffffffffff\r\nhello", "response is too large"),
        ], (blocking, with_asyncio)):
            with self.subTest(detail=detail, client=client.__name__), server(response, 1 << 20) as address:
                with self.assertLogs("ouro", "DEBUG") as logs:
                    for timeout in (0.02, 0.2, 2, 20):  # a loaded machine needs longer to get the response
                        if detail not in str(logs.output):
                            self.assertRaises(ouro.NotApplied, client, address,
                                              lambda bucket: bucket.get("k", timeout=timeout))
                self.assertIn(detail, str(logs.output))

    def test_a_rejection_that_comes_before_the_end_of_the_request_is_reported(self):
        response = b"HTTP/1.1 413 X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(REJECTED), REJECTED)
        for client in (blocking, with_asyncio):
            with server(response, 1000) as address, self.assertRaisesRegex(ouro.NotApplied, "too_large"):
                client(address, lambda bucket: bucket.put("k", bytes(16 << 20)))


class Gateways(unittest.TestCase):
    def setUp(self):
        self.gateway = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Gateway)
        self.address = f"127.0.0.1:{self.gateway.server_port}"
        threading.Thread(target=self.gateway.serve_forever, args=[0.05]).start()
        self.addCleanup(self.gateway.server_close)
        self.addCleanup(self.gateway.shutdown)

    def test_an_upload_continues_after_an_interim_response(self):
        for client in (blocking, with_asyncio):
            self.assertEqual(client(self.address, lambda bucket: bucket.put("k", bytes(32 << 20))).etag, "1")


class HungNodes(unittest.TestCase):
    def setUp(self):
        self.addresses = []
        for _ in range(2):
            listener = socket.create_server(("127.0.0.1", 0))
            self.addCleanup(listener.close)
            self.addresses.append(f"127.0.0.1:{listener.getsockname()[1]}")

    def test_short_cancelled_calls_add_up_and_leave_the_node(self):
        client = ouro.AsyncClient(self.addresses, attempt_timeout=60)
        first = client.nodes[0]
        for _ in range(20):
            if client.nodes[0] == first:
                with self.assertRaises(asyncio.TimeoutError):
                    asyncio.run(asyncio.wait_for(client.bucket("b").get("k"), 0.05))
        self.assertNotEqual(client.nodes[0], first)

    def test_interrupted_calls_leave_the_node(self):
        def interrupt(*_):
            raise TimeoutError
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        client = ouro.Client(self.addresses, attempt_timeout=60)
        first = client.nodes[0]
        for _ in range(5):
            if client.nodes[0] == first:
                with self.assertRaises(TimeoutError):
                    signal.setitimer(signal.ITIMER_REAL, 0.3)
                    client.bucket("b").get("k")
        self.assertNotEqual(client.nodes[0], first)


if __name__ == "__main__":
    unittest.main(verbosity=2)
