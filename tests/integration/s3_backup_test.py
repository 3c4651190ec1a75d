"""`ouro backup` against rclone's S3 server with authentication, through a proxy that injects faults.

Run by `scripts/test --stage s3`. Needs rclone 1.65 or later in PATH."""
import hashlib
import http.client
import http.server
import os
import signal
import socket
import subprocess
import threading

import cluster
from backup_fixture import BackupTest, contents, fill

ACCESS_KEY, SECRET_KEY = "test-access-key", "test/secret+key"


class Proxy(http.server.ThreadingHTTPServer):
    """Forwards requests unchanged. `fault(method, path)` gives a status to return, "reset", or None."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.server.requests.append((self.command, self.path))
            fault = self.server.fault(self.command, self.path)
            status, answer = fault, b"<Error><Code>SlowDown</Code><Message>injected</Message></Error>"
            if not isinstance(fault, int):
                upstream = http.client.HTTPConnection("127.0.0.1", self.server.upstream, timeout=60)
                upstream.request(self.command, self.path, body or None, dict(self.headers))
                response = upstream.getresponse()
                status, answer = response.status, response.read()
                upstream.close()
            if fault == "reset":  # after the request took effect
                self.close_connection = True
                return
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_PUT = do_DELETE = forward

        def log_message(self, *_):
            pass

    def __init__(self, upstream):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.upstream, self.requests, self.fault = upstream, [], lambda method, path: None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        pass  # tests kill clients


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class S3BackupTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.bucket = self.root / "s3" / "backups"
        self.bucket.mkdir(parents=True)
        self.node, self.flags = self.single_node("n1")
        self.environment = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
                            "AWS_SESSION_TOKEN": "", "AWS_REGION": "us-east-1"}
        port = cluster.free_ports(1)
        server = subprocess.Popen(
            ["rclone", "serve", "s3", self.bucket.parent, "--addr", f"127.0.0.1:{port}",
             "--auth-key", f"{ACCESS_KEY},{SECRET_KEY}", "--config", self.root / "rclone.conf"],
            stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        cluster.wait_until(lambda: is_listening(port), 60, "rclone listens")
        self.proxy = Proxy(port)
        self.addCleanup(self.proxy.server_close)
        self.addCleanup(self.proxy.shutdown)
        self.environment["AWS_ENDPOINT_URL_S3"] = f"http://127.0.0.1:{self.proxy.server_port}"

    def test_a_round_trip_survives_server_errors_and_broken_connections(self):
        fill(self.node, "b", 1200)
        faults = [500, None, None, None, "reset", None, None, 503, None, None, None]
        self.proxy.fault = lambda *_: faults[len(self.proxy.requests) % len(faults)]
        destination = "s3://backups/a b+c/prod"
        self.assertEqual(self.backup("create", destination, *self.flags)["keys"], 1200)
        self.assertEqual(self.backup("create", destination, *self.flags)["chunks_written"], 0)
        self.assertTrue(all(each["ok"] for each in self.backup("verify", destination)["backups"]))
        self.backup("restore", destination, *self.flags, "--bucket", "b", "--as", "copy")
        self.assertEqual(contents(self.node, "copy"), contents(self.node, "b"))

    def test_wrong_credentials_and_buckets_fail_at_once(self):
        text = self.failure(7, "list", "s3://backups/prod", AWS_SECRET_ACCESS_KEY="wrong-secret")
        self.assertIn("SignatureDoesNotMatch", text)
        self.assertNotIn("wrong-secret", text)
        self.assertIn("NoSuchBucket", self.failure(1, "list", "s3://absent/prod"))
        self.assertEqual(len(self.proxy.requests), 2)
        self.failure(2, "list", "s3://backups", AWS_ACCESS_KEY_ID="", AWS_SHARED_CREDENTIALS_FILE="")
        credentials = self.root / "credentials"
        credentials.touch(0o600)
        credentials.write_text(f"[default]\naws_access_key_id={ACCESS_KEY}\naws_secret_access_key={SECRET_KEY}\n")
        self.run_backup(0, "list", "s3://backups", "--s3-credentials-file", credentials,
                        AWS_SECRET_ACCESS_KEY="wrong-secret", AWS_PROFILE="")

    def test_prune_reads_every_page_and_stays_within_its_prefix(self):
        # Unreferenced chunks that sort first push the backup's own onto the second page. They are
        # written before rclone first reads, and caches, the directory.
        (self.bucket / "prod/chunks/00").mkdir(parents=True)
        for i in range(1050):
            (self.bucket / "prod/chunks/00" / ("0000" + hashlib.sha256(b"%d" % i).hexdigest()[4:])).write_text("x")
        for value in ("first", "second"):
            fill(self.node, "b", 10, value)
            for prefix in ("prod", "prod2"):
                self.backup("create", f"s3://backups/{prefix}", *self.flags)
        pruned = self.backup("prune", "s3://backups/prod", "--keep", "1")
        self.assertEqual((len(pruned["deleted"]), pruned["chunks_deleted"]), (1, 1051))
        self.assertTrue(any("continuation-token=" in path for _, path in self.proxy.requests))
        for prefix, count in (("prod", 1), ("prod2", 2)):
            backups = self.backup("verify", f"s3://backups/{prefix}")["backups"]
            self.assertEqual([each["ok"] for each in backups], [True] * count)

    def test_a_run_that_is_paused_past_its_lock_writes_no_manifest(self):
        fill(self.node, "b", 10)
        self.backup("create", "s3://backups/prod", *self.flags)
        fill(self.node, "b", 10, "changed")
        uploading, paused = threading.Event(), threading.Event()

        def hold_upload(method, path):
            if method == "PUT" and "/chunks/" in path:
                uploading.set()
                paused.wait(60)
        self.proxy.fault = hold_upload
        run = subprocess.Popen([cluster.OURO, "backup", "create", "s3://backups/prod", *self.flags, "--lock-ttl", "6"],
                               env={**os.environ, **self.environment}, stderr=subprocess.PIPE)
        self.addCleanup(run.kill)
        self.assertTrue(uploading.wait(60))
        self.assertIn("locked", self.failure(4, "prune", "s3://backups/prod", "--keep", "1"))
        run.send_signal(signal.SIGSTOP)
        paused.set()
        self.assertEqual(self.backup("prune", "s3://backups/prod", "--keep", "1")["chunks_deleted"], 1)
        run.send_signal(signal.SIGCONT)
        self.assertIn(b"expired", run.communicate(timeout=60)[1])
        self.assertEqual(run.returncode, 1)
        self.assertEqual([each["ok"] for each in self.backup("verify", "s3://backups/prod")["backups"]], [True])


if __name__ == "__main__":
    cluster.main()
