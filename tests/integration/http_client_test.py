"""The command's HTTP client against servers of this test: TLS, tokens, and libcurl's defaults."""
import http.server
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest

import cluster

TOKEN = "planted-secret-token"
RECORD = b'{"bucket":"b","key":"k","value":"v"}'


class Server(http.server.ThreadingHTTPServer):
    """Records requests. `respond` gives (status, headers, body), or None to close the connection."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def serve(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.server.requests.append((self.command, self.path, self.headers))
            response = self.server.respond(self)
            if response is None:
                self.close_connection = True
                return
            status, headers, body = response
            self.send_response(status)
            for name, value in {**headers, "Content-Length": len(body)}.items():
                self.send_header(name, str(value))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_PATCH = do_POST = do_DELETE = do_CONNECT = serve

        def log_message(self, *_):
            pass

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.requests, self.respond = [], lambda _: (200, {}, b"{}")
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        pass  # clients reject certificates here


def problem(status, code, **headers):
    body = json.dumps({"code": code, "detail": "the detail"}).encode()
    return lambda _: (status, {"Content-Type": "application/problem+json", **headers}, body)


def full_problem(status, code, retryable=False):
    document = {"status": status, "code": code, "detail": "the detail", "retryable": retryable,
                "indeterminate": False}
    return status, {"Content-Type": "application/problem+json"}, json.dumps(document).encode()


def batches(server):
    return sum(path == "/v1/batch" for _, path, _ in server.requests)


class HttpClientTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-client-"))
        cls.addClassCleanup(shutil.rmtree, cls.root)
        cls.own, cls.other = cls.root / "own", cls.root / "other"
        for arguments in (["init", "--dir", cls.own], ["init", "--dir", cls.other],
                          ["node", "n1", "--host", "127.0.0.1", "--dir", cls.own],
                          ["client", "ana", "--dir", cls.own]):
            done = cluster.run_ouro("security", *arguments)
            assert done.returncode == 0, done.stderr
        cls.token_file = cls.root / "token"
        cls.token_file.write_text(TOKEN + "\n")
        cls.token_file.chmod(0o600)
        cls.trust = ["--ca-file", cls.own / "ca.crt"]

    def server(self, tls=False, client_certificates=False, certificate=None):
        context = None
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            stem = certificate or self.own / "nodes/n1/node"
            context.load_cert_chain(f"{stem}.crt", f"{stem}.key")
            if client_certificates:
                context.verify_mode = ssl.CERT_REQUIRED
                context.load_verify_locations(self.own / "ca.crt")
        server = Server(context)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def ouro(self, code, *arguments, **more):
        done = cluster.run_ouro(*arguments, **more)
        text = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, code, text)
        self.assertNotIn(TOKEN, text)
        return text

    def test_every_kind_of_command_uses_tls_and_the_token(self):
        server = self.server(tls=True)
        server.respond = problem(401, "unauthenticated")
        for command in (["get", "b", "k"], ["put", "b", "k", "v"], ["ring", "show"], ["cluster", "status"],
                        ["bucket", "list"], ["scan", "b"], ["export", "b"], ["bench"],
                        ["debug", "bundle", "--file", self.root / "bundle.tar"],
                        ["backup", "create", self.root / "backups"]):
            with self.subTest(command):
                server.requests.clear()
                text = self.ouro(7, *command, "--node", server.address, *self.trust, "--token-file", self.token_file)
                self.assertIn("OURO_TOKEN", text)
                self.assertEqual(server.requests[0][2]["Authorization"], f"Bearer {TOKEN}")

    def test_denials_and_rate_limits_have_their_exit_codes(self):
        server = self.server()
        for respond, code, hint in ((problem(403, "forbidden"), 7, "roles"),
                                    (problem(403, "read_only"), 1, "the detail"),
                                    (problem(429, "rate_limited", **{"Retry-After": 3}), 5, "in 3 s")):
            server.respond = respond
            self.assertIn(hint, self.ouro(code, "get", "b", "k", "--node", server.address, OURO_TOKEN=TOKEN))

    def test_certificate_and_host_name_are_verified(self):
        server = self.server(tls=True)
        put = ["put", "b", "k", "v", "--node", f"https://{server.address}"]
        self.assertIn("--ca-file", self.ouro(7, *put, OURO_TOKEN=TOKEN))
        self.ouro(7, *put, OURO_TOKEN=TOKEN, OURO_CA_FILE=str(self.other / "ca.crt"))
        self.assertEqual(server.requests, [])
        self.ouro(0, *put, *self.trust)

        stem = self.root / "elsewhere"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=elsewhere.test", "-keyout", f"{stem}.key", "-out", f"{stem}.crt"],
                       check=True, capture_output=True)
        misnamed = self.server(tls=True, certificate=stem)
        self.assertIn("name", self.ouro(7, "get", "b", "k", "--node", misnamed.address, "--ca-file", f"{stem}.crt"))
        self.assertEqual(misnamed.requests, [])

    def test_the_systems_cas_are_not_trusted_beside_a_ca_file(self):
        if subprocess.run(["unshare", "-rm", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace, to stand in for the system's CAs")
        system = self.root / "system"
        system.mkdir()
        for name in ("ca-certificates.crt", "own.pem"):
            shutil.copy(self.own / "ca.crt", system / name)
        subprocess.run(["openssl", "rehash", system], check=True, capture_output=True)
        node = f"https://{self.server(tls=True).address}"
        for flags, code in (([], 0), (["--ca-file", self.other / "ca.crt"], 7)):
            done = subprocess.run(["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"',
                                   system, cluster.OURO, "get", "b", "k", "--node", node, *flags],
                                  capture_output=True, timeout=60, check=False)
            self.assertEqual(done.returncode, code, done.stderr)

    def test_a_client_certificate_is_presented_and_its_key_must_be_private(self):
        server = self.server(tls=True, client_certificates=True)
        key = shutil.copy(self.own / "clients/ana.key", self.root)
        get = ["get", "b", "k", "--node", server.address, *self.trust]
        flags = ["--client-cert-file", self.own / "clients/ana.crt", "--client-key-file", key]
        self.ouro(0, *get, *flags)
        os.chmod(key, 0o644)
        self.assertIn("ana.key", self.ouro(2, *get, *flags))
        self.assertEqual(len(server.requests), 1)

    def test_dots_in_keys_proxy_variables_and_netrc_change_nothing(self):
        server, proxy = self.server(), self.server()
        (self.root / ".netrc").write_text("default login netrc password secret\n")
        variables = dict.fromkeys(("http_proxy", "https_proxy", "all_proxy", "ALL_PROXY"), f"http://{proxy.address}")
        self.ouro(0, "del", "odd", "../cities/./porto", "--node", server.address,
                  HOME=str(self.root), no_proxy="", NO_PROXY="", **variables)
        (_, path, headers), = server.requests
        self.assertEqual(path, "/v1/kv/odd/../cities/./porto")
        self.assertNotIn("Authorization", headers)
        self.assertEqual(proxy.requests, [])

    def test_a_redirect_takes_the_token_nowhere(self):
        server, elsewhere = self.server(), self.server()
        server.respond = lambda _: (307, {"Location": f"http://{elsewhere.address}/"}, b"")
        self.ouro(1, "get", "b", "k", "--node", server.address, OURO_TOKEN=TOKEN)
        self.assertEqual(elsewhere.requests, [])

    def test_tools_send_requests_only_to_the_named_nodes(self):
        down, named, member = self.server(), self.server(), self.server()
        ring = json.dumps({"nodes": [{"http": f"http://{each.address}"} for each in (named, member)]}).encode()
        listing = b'{"items":[{"key":"k"}]}'

        def respond(request):
            """The first response would start discovery, and the later ones failover."""
            if request.path == "/v1/ring" or request.path.startswith("/v1/kv/"):
                return 200, {}, ring if request.path == "/v1/ring" else listing
            if len(named.requests) == 1:
                return 200, {}, b'{"lease":"1","cluster":"1","time_us":1,"era":0,"nodes":2,"feature_level":8,' \
                                b'"unreachable":[]}'
            return full_problem(503, "overloaded", True) if len(named.requests) < 4 else full_problem(403, "forbidden")

        down.respond, named.respond = lambda _: full_problem(503, "overloaded", True), respond
        nodes = f"{down.address},{named.address}"
        for command in (["import", "-"], ["export", "b"], ["backup", "create", self.root / "named"],
                        ["lock", "b", "job", "--", "true"]):
            with self.subTest(command):
                named.requests.clear()
                self.ouro(7, *command, stdin=RECORD, OURO_NODE=nodes, OURO_TOKEN=TOKEN)
                self.assertGreaterEqual(len(named.requests), 4)
                for _, path, headers in named.requests:
                    self.assertEqual(headers["Authorization"], None if path == "/livez" else f"Bearer {TOKEN}")
                self.assertNotIn("/v1/ring", [path for _, path, _ in named.requests])
                self.assertEqual(member.requests, [])

    def test_backups_restores_and_imports_stop_at_a_cluster_below_the_base_level(self):
        process, saved, server = cluster.Process("n1", self.root / "source"), self.root / "saved", self.server()
        self.addCleanup(process.stop)
        process.start()
        process.node.put("k", "v")
        self.ouro(0, "backup", "create", saved, "--node", f"127.0.0.1:{process.node.port}")
        info = {**process.node.ask("GET", "/v1/backup").json(), "feature_level": 7}
        server.respond = lambda request: ((200, {}, json.dumps(info).encode()) if request.path == "/v1/backup"
                                          else full_problem(403, "forbidden"))
        for command in (["backup", "create", saved], ["backup", "restore", saved, "--yes"], ["import", "-"]):
            with self.subTest(command):
                server.requests.clear()
                info["feature_level"] = 7
                code = 1 if command[0] == "import" else 2
                self.assertIn("at feature level 7", self.ouro(code, *command, "--node", server.address, stdin=RECORD))
                self.assertEqual({request[:2] for request in server.requests}, {("GET", "/v1/backup")})
                info["feature_level"] = 8
                self.ouro(7, *command, "--node", server.address, stdin=RECORD)

    def test_an_import_repeats_a_batch_whose_response_is_lost_only_with_its_idempotency_key(self):
        first, second = self.server(), self.server()
        first.respond = lambda request: (200, {}, b"{}") if request.command == "GET" else None
        self.ouro(6, "import", "-", "--node", first.address, stdin=RECORD)
        self.assertEqual(batches(first), 1)
        first.requests.clear()
        second.respond = lambda _: full_problem(403, "forbidden")
        self.ouro(6, "import", "-", "--node", f"{first.address},{second.address}", stdin=RECORD)
        keys = [headers["Idempotency-Key"] for _, path, headers in first.requests + second.requests
                if path == "/v1/batch"]
        self.assertEqual((batches(first), batches(second), len(set(keys) - {None})), (1, 1, 1))
        self.assertEqual(keys[0], keys[1])

    def test_an_import_stops_at_a_read_only_node_as_a_put_does(self):
        first, second = self.server(), self.server()
        first.respond = lambda request: (200, {}, b"{}") if request.command == "GET" else full_problem(403, "read_only")
        self.ouro(1, "import", "-", "--node", f"{first.address},{second.address}", stdin=RECORD)
        self.assertEqual((batches(first), batches(second)), (1, 0))

    def test_an_import_does_not_return_to_a_node_that_gave_no_response(self):
        first, second = self.server(), self.server()
        first.respond = lambda _: None
        second.respond = lambda _: (200, {}, b'{"results":[{"status":201}]}')
        self.ouro(0, "import", "-", "--node", f"{first.address},{second.address}", stdin=RECORD)
        self.assertEqual((batches(first), batches(second)), (0, 1))

    def test_an_export_repeats_a_batch_of_reads_on_the_next_node(self):
        first, second = self.server(), self.server()
        first.respond = lambda request: (200, {}, b'{"items":[{"key":"k"}]}') if request.command == "GET" else None
        second.respond = lambda _: full_problem(403, "forbidden")
        self.ouro(7, "export", "b", "--node", f"{first.address},{second.address}")
        self.assertEqual((batches(first), batches(second)), (1, 1))

    def test_a_node_that_is_down_does_not_hide_the_error_of_another(self):
        server, down = self.server(), self.server()
        server.respond = lambda _: full_problem(503, "quorum_not_met", True)
        down.shutdown()
        down.server_close()
        nodes = f"{server.address},{down.address}"
        self.assertIn("quorum_not_met", self.ouro(5, "import", "-", "--node", nodes, stdin=RECORD))

    def test_an_import_tries_a_refused_batch_or_operation_six_times(self):
        refusal = full_problem(503, "overloaded", True)
        for code, response in ((5, refusal), (1, (200, {}, b'{"results":[%s]}' % refusal[2]))):
            server = self.server()
            server.respond = lambda _, response=response: response
            self.assertIn("overloaded", self.ouro(code, "import", "-", "--node", server.address, stdin=RECORD))
            self.assertEqual(batches(server), 6)

    def test_a_write_is_not_resent_when_its_reused_connection_dies(self):
        server = self.server()
        properties = b'{"name":"b","configured":true,"n":3}'
        preview = "/v1/buckets/b?dry_run=warnings"
        server.respond = lambda request: ((200, {}, properties) if request.command == "GET" or request.path == preview
                                          else None)
        self.ouro(6, "bucket", "set", "b", "ttl=5", "--node", server.address)
        self.assertEqual([(method, path) for method, path, _ in server.requests],
                         [("GET", "/v1/buckets/b"), ("PATCH", preview), ("PATCH", "/v1/buckets/b")])

    def test_another_services_response_does_not_make_an_index_ready(self):
        server = self.server()
        server.respond = lambda _: (200, {}, b"<html></html>")
        self.assertIn("cannot parse", self.ouro(1, "index", "create", "b", "i", "field", "--node", server.address))

    def test_a_curl_line_works_and_holds_no_secret(self):
        server = self.server(tls=True)
        for flags in (["--token-file", self.token_file], []):
            line = self.ouro(0, "get", "b", "../k", "--node", server.address, *self.trust, *flags, "--curl",
                             OURO_TOKEN=TOKEN)
            subprocess.run(line, shell=True, check=True, capture_output=True, timeout=60,
                           env={"PATH": os.environ["PATH"], **({} if flags else {"OURO_TOKEN": TOKEN})})
            _, path, headers = server.requests.pop()
            self.assertEqual((path, headers["Authorization"]), ("/v1/kv/b/../k", f"Bearer {TOKEN}"))

    def test_a_debug_bundle_holds_no_token(self):
        bundle = self.root / "debug.tar"
        self.ouro(0, "debug", "bundle", "--file", bundle, "--node", self.server().address, OURO_TOKEN=TOKEN)
        self.assertNotIn(TOKEN.encode(), bundle.read_bytes())

    def test_traces_reach_a_collector_over_tls(self):
        collector = self.server(tls=True)
        process = cluster.Process("n1", self.root / "data")
        self.addCleanup(process.stop)
        process.start("--trace-endpoint", f"https://{collector.address}", "--trace-one-in", "1",
                      "--trace-ca-file", self.own / "ca.crt")
        process.node.put("k", "v")
        cluster.wait_until(lambda: collector.requests, 30, "the collector gets spans")
        self.assertEqual(collector.requests[0][:2], ("POST", "/v1/traces"))


if __name__ == "__main__":
    cluster.main()
