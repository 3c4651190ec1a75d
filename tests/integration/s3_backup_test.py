"""`ouro backup` against the S3 servers of rclone and SeaweedFS, through a proxy that injects faults.

Run by `scripts/test --stage s3`. Needs rclone 1.65 or later and weed in PATH."""
import hashlib
import http.client
import http.server
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

import cluster
import s3_mock
from backup_fixture import BackupTest, contents, fill

ACCESS_KEY = "test-access-key"
SECRET_KEY = s3_mock.secret_of(ACCESS_KEY)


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


class ServerTests:
    """What must work on every server. A subclass has `open_bucket()`, which creates the empty bucket `self.bucket`
    and returns the server's port, and `put_objects(names)`."""

    def setUp(self):
        super().setUp()
        self.node, self.flags = self.single_node("n1")
        self.proxy = Proxy(self.open_bucket())
        self.addCleanup(self.proxy.server_close)
        self.addCleanup(self.proxy.shutdown)
        self.url = f"s3://{self.bucket}"
        self.environment = {**s3_mock.without_aws_settings(self.root), "AWS_ACCESS_KEY_ID": ACCESS_KEY,
                            "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
                            "AWS_ENDPOINT_URL_S3": f"http://127.0.0.1:{self.proxy.server_port}"}

    def test_a_round_trip_survives_server_errors_and_broken_connections(self):
        fill(self.node, "b", 1200)
        faults = [500, None, None, None, "reset", None, None, 503, None, None, None]
        self.proxy.fault = lambda *_: faults[len(self.proxy.requests) % len(faults)]
        destination = self.url + "/a b+c/prod"
        self.assertEqual(self.backup("create", destination, *self.flags)["keys"], 1200)
        self.assertEqual(self.backup("create", destination, *self.flags)["chunks_written"], 0)
        self.assertTrue(all(each["ok"] for each in self.backup("verify", destination)["backups"]))
        self.backup("restore", destination, *self.flags, "--bucket", "b", "--as", "copy")
        self.assertEqual(contents(self.node, "copy"), contents(self.node, "b"))

    def test_a_follower_survives_server_errors_and_broken_connections(self):
        def await_log():
            now_us = time.time() * 1e6
            cluster.wait_until(
                lambda: any(each["to_us"] > now_us for each in self.backup("list", self.url).get("intervals", [])),
                60, "the log reaches the present", interval=0.5)

        self.node.ask("PUT", "/v1/buckets/b", json.dumps({"conflict": "strong", "history": 3600}))
        faults = itertools.cycle([500, "reset", None, None])
        self.proxy.fault = lambda method, path: next(faults) if method == "PUT" and "/log/" in path else None
        follower = subprocess.Popen([cluster.OURO, "backup", "follow", self.url, "--interval", "1s", *self.flags],
                                    env={**os.environ, **self.environment})
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        await_log()
        fill(self.node, "b", 200, "first")
        self.backup("create", self.url, *self.flags)
        fill(self.node, "b", 100, "second")
        self.assertGreater(self.backup("prune", self.url, "--keep", "1")["log_objects_deleted"], 0)
        await_log()
        follower.terminate()
        self.assertEqual(follower.wait(30), 0)
        self.assertGreater(self.backup("verify", self.url)["log_objects"], 0)
        self.backup("restore", self.url, *self.flags, "--at", "latest", "--bucket", "b", "--as", "copy")
        self.assertEqual(contents(self.node, "copy"), contents(self.node, "b"))

    def test_wrong_credentials_and_buckets_fail_at_once(self):
        text = self.failure(7, "list", self.url + "/prod", AWS_SECRET_ACCESS_KEY="wrong-secret")
        self.assertIn("SignatureDoesNotMatch", text)
        self.assertNotIn("wrong-secret", text)
        self.assertIn("NoSuchBucket", self.failure(1, "list", "s3://absent/prod"))
        self.assertEqual(len(self.proxy.requests), 2)
        self.failure(2, "list", self.url, AWS_ACCESS_KEY_ID="", AWS_SHARED_CREDENTIALS_FILE="")
        credentials = self.root / "credentials"
        credentials.touch(0o600)
        credentials.write_text(f"[default]\naws_access_key_id={ACCESS_KEY}\naws_secret_access_key={SECRET_KEY}\n")
        self.run_backup(0, "list", self.url, "--s3-credentials-file", credentials,
                        AWS_SECRET_ACCESS_KEY="wrong-secret", AWS_PROFILE="")

    def test_prune_reads_every_page_and_stays_within_its_prefix(self):
        # Unreferenced chunks that sort first push the backup's own onto the second page.
        self.put_objects("prod/chunks/00/0000" + hashlib.sha256(b"%d" % i).hexdigest()[4:] for i in range(1050))
        for value in ("first", "second"):
            fill(self.node, "b", 10, value)
            for prefix in ("prod", "prod2"):
                self.backup("create", f"{self.url}/{prefix}", *self.flags)
        pruned = self.backup("prune", self.url + "/prod", "--keep", "1")
        self.assertEqual((len(pruned["deleted"]), pruned["chunks_deleted"]), (1, 1051))
        self.assertTrue(any("continuation-token=" in path for _, path in self.proxy.requests))
        for prefix, count in (("prod", 1), ("prod2", 2)):
            backups = self.backup("verify", f"{self.url}/{prefix}")["backups"]
            self.assertEqual([each["ok"] for each in backups], [True] * count)

    def test_a_run_that_is_paused_past_its_lock_writes_no_manifest(self):
        fill(self.node, "b", 10)
        self.backup("create", self.url + "/prod", *self.flags)
        fill(self.node, "b", 10, "changed")
        uploading, paused = threading.Event(), threading.Event()

        def hold_upload(method, path):
            if method == "PUT" and "/chunks/" in path:
                uploading.set()
                paused.wait(60)
        self.proxy.fault = hold_upload
        run = subprocess.Popen([cluster.OURO, "backup", "create", self.url + "/prod", *self.flags,
                                "--lock-ttl", "6"],
                               env={**os.environ, **self.environment}, stderr=subprocess.PIPE)
        self.addCleanup(run.kill)
        self.assertTrue(uploading.wait(60))
        self.assertIn("locked", self.failure(4, "prune", self.url + "/prod", "--keep", "1"))
        run.send_signal(signal.SIGSTOP)
        paused.set()
        self.assertEqual(self.backup("prune", self.url + "/prod", "--keep", "1")["chunks_deleted"], 1)
        run.send_signal(signal.SIGCONT)
        self.assertIn(b"expired", run.communicate(timeout=60)[1])
        self.assertEqual(run.returncode, 1)
        self.assertEqual([each["ok"] for each in self.backup("verify", self.url + "/prod")["backups"]], [True])


class RcloneTest(ServerTests, BackupTest):
    bucket = "backups"

    def open_bucket(self):
        (self.root / "s3" / self.bucket).mkdir(parents=True)
        port = cluster.free_ports(1)
        server = subprocess.Popen(
            ["rclone", "serve", "s3", self.root / "s3", "--addr", f"127.0.0.1:{port}",
             "--auth-key", f"{ACCESS_KEY},{SECRET_KEY}", "--config", self.root / "rclone.conf"],
            stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        cluster.wait_until(lambda: is_listening(port), 60, "rclone listens")
        return port

    def put_objects(self, names):
        """Works only before rclone first reads, and caches, the directory."""
        for name in names:
            path = self.root / "s3" / self.bucket / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("x")


class SeaweedTest(ServerTests, BackupTest):
    bucket_numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-weed-"))
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        identity = {"name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
                    "actions": ["Admin", "Read", "Write", "List"]}
        (directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        cls.port = cluster.free_ports(8)
        listeners = [f"-{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
        server = subprocess.Popen(
            ["weed", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
             *(f"{flag}={cls.port + offset}" for offset, flag in enumerate(listeners)),
             "-master.peers=none", "-master.volumeSizeLimitMB=16", "-volume.max=200", "-volume.minFreeSpace=0",
             "-filer.localSocket=filer.sock", "-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock",
             "-s3.port.iceberg=0", "-s3.domainName=localhost"],
            cwd=directory, env={"PATH": os.environ["PATH"], "HOME": str(directory), "TMPDIR": str(directory)},
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.addClassCleanup(server.wait)
        cls.addClassCleanup(server.kill)
        cluster.wait_until(lambda: is_listening(cls.port), 120, "SeaweedFS listens")

    def ask(self, method, path, query="", body=b"", **headers):
        """The response to a signed request that succeeds."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        request = s3_mock.Request(method, path, query, {"host": f"127.0.0.1:{self.port}", **headers}, body)
        request.sign(ACCESS_KEY)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        connection.request(method, f"{path}?{query}", body, request.headers)
        response = connection.getresponse()
        self.assertEqual(response.status, 200, response.read())
        connection.close()
        return response

    def open_bucket(self):
        self.bucket = f"backups{next(self.bucket_numbers)}"
        self.ask("PUT", f"/{self.bucket}")
        return self.port

    def put_objects(self, names):
        for name in names:
            self.ask("PUT", f"/{self.bucket}/{name}", body=b"x")

    def test_a_virtual_hosted_bucket_with_object_lock_keeps_backups(self):
        self.ask("PUT", "/locked", x_amz_bucket_object_lock_enabled="true")
        self.ask("PUT", "/locked", "object-lock=",
                 b'<ObjectLockConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
                 b"<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode>"
                 b"<Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
        where = ["s3://locked/prod", "--s3-endpoint", f"http://localhost:{self.proxy.server_port}",
                 "--s3-addressing", "virtual"]
        for value in ("first", "second"):
            fill(self.node, "b", 10, value)
            self.backup("create", *where, *self.flags)
        manifest = next(path for method, path in self.proxy.requests if method == "PUT" and "/manifests/" in path)
        self.assertEqual(self.ask("HEAD", "/locked" + manifest).headers["x-amz-object-lock-mode"], "COMPLIANCE")
        self.assertEqual(len(self.backup("prune", *where, "--keep", "1")["deleted"]), 1)
        self.backup("restore", *where, *self.flags, "--bucket", "b", "--as", "copy")
        self.assertEqual(contents(self.node, "copy"), contents(self.node, "b"))

    def test_server_side_encryption_is_applied(self):
        fill(self.node, "b", 10)
        self.backup("create", self.url, *self.flags, "--s3-sse", "AES256")
        chunk = next(path for method, path in self.proxy.requests if method == "PUT" and "/chunks/" in path)
        self.assertEqual(self.ask("HEAD", chunk).headers["x-amz-server-side-encryption"], "AES256")
        self.assertEqual([each["ok"] for each in self.backup("verify", self.url)["backups"]], [True])


if __name__ == "__main__":
    cluster.main()
