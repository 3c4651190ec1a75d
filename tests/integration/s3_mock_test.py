"""The S3 client of `ouro backup` against mocks on loopback: credentials, addressing, headers and stalls."""
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import time

import cluster
import s3_mock
from backup_fixture import BackupTest, fill
from s3_mock import error, secret_of, token_of

DESTINATION = "s3://backups/prod"


def profile(title, key):
    return (f"[{title}]\naws_access_key_id = {key}\naws_secret_access_key = {secret_of(key)}\n"
            f"aws_session_token = {token_of(key)}\n")


def process_output(key):
    return json.dumps({"Version": 1, "AccessKeyId": key, "SecretAccessKey": secret_of(key),
                       "SessionToken": token_of(key), "Expiration": s3_mock.timestamp(3600)})


def is_chunk(request, method):
    return request.method == method and "/chunks/" in request.path


class MockTest(BackupTest):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.mkdtemp(prefix="ouro-backup-")
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        process = cluster.Process("n1", pathlib.Path(directory) / "n1")
        cls.addClassCleanup(process.stop)
        process.start()
        fill(process.node, "b", 20)
        cls.node, cls.flags = process.node, ["--node", f"127.0.0.1:{process.node.port}"]

    def setUp(self):
        super().setUp()
        self.s3 = self.start_mock()
        self.environment = {**s3_mock.without_aws_settings(self.root), "AWS_ENDPOINT_URL": self.s3.url}
        self.write(".aws/credentials", profile("default", "first"))

    def start_mock(self, tls=None):
        mock = s3_mock.Mock(tls)
        self.addCleanup(mock.server_close)
        self.addCleanup(mock.shutdown)
        return mock

    def write(self, name, text, mode=0o600):
        path, new = self.root / name, self.root / "new"
        path.parent.mkdir(exist_ok=True)
        new.write_text(text)
        new.chmod(mode)
        return str(new.rename(path))

    def run_backup(self, code, *arguments, **environment):
        for record in "last", "last/follower":  # the tests empty one destination again and again
            self.node.ask("DELETE", f"/v1/backup/{record}")
        done = super().run_backup(code, *arguments, **environment)
        self.assertNotIn(b"s3cret", done.stdout + done.stderr)
        return done

    def create(self, *arguments, **environment):
        """The messages of a backup that succeeds."""
        return self.run_backup(0, "create", DESTINATION, *self.flags, *arguments, **environment).stderr.decode()

    def keys_used(self):
        return sorted({request.access_key for request in self.s3.requests if request.method != "POST"})

    def expire_during_backup(self, key, issue_new, late=0):
        """`key` expires at the first upload of a chunk. `issue_new` is called after `late` rejections."""
        rejections, expired = [], threading.Event()

        def rule(request):
            if is_chunk(request, "PUT"):
                expired.set()
            if not expired.is_set() or request.access_key != key:
                return None
            rejections.append(request)
            if len(rejections) == late + 1:
                issue_new()
            return error(400, "ExpiredToken", f"{request.headers['x-amz-security-token']} has expired")
        self.s3.rule = rule

    def test_a_profile_supplies_the_keys_and_the_region(self):
        self.write(".aws/credentials", profile("default", "first") + profile("nightly", "named"))
        self.write(".aws/config", "[default]\nregion = us-west-1\n[profile nightly]\nregion = eu-west-3\n", 0o644)
        self.create(AWS_PROFILE="nightly")
        self.assertEqual({request.region for request in self.s3.requests}, {"eu-west-3"})
        self.assertEqual(self.keys_used(), ["named"])

    def test_keys_in_a_file_that_all_users_can_read_are_rejected(self):
        self.write(".aws/credentials", profile("default", "first"), 0o644)
        self.assertIn("chmod", self.failure(2, "list", DESTINATION))
        self.assertEqual(self.s3.requests, [])

    def test_a_credentials_file_is_read_again_even_if_it_is_renewed_late(self):
        self.expire_during_backup("first", lambda: self.write(".aws/credentials", profile("default", "second")), late=1)
        self.assertIn("[hidden] has expired", self.create("--parallel", "1"))
        self.assertEqual(self.keys_used(), ["first", "second"])

    def test_credentials_that_have_expired_before_the_run_fail_at_once(self):
        self.s3.rule = lambda request: error(400, "ExpiredToken")
        self.assertIn("ExpiredToken", self.failure(7, "list", DESTINATION))
        self.assertEqual(len(self.s3.requests), 1)

    def test_a_credential_process_is_run_again_when_its_credentials_expire(self):
        output = self.write("an output", process_output("first"))
        self.write(".aws/config", f'[profile tool]\ncredential_process = cat "{output}"\n')
        self.expire_during_backup("first", lambda: self.write("an output", process_output("second")))
        self.create("--s3-profile", "tool")
        self.assertEqual(self.keys_used(), ["first", "second"])

    def test_a_failing_credential_process_is_reported_without_its_arguments_and_output(self):
        self.write(".aws/config", "[profile tool]\ncredential_process = sh -c 'echo s3cret; echo s3cret >&2; exit 3'\n")
        self.assertIn("credential_process sh [arguments hidden] exited with code 3",
                      self.failure(7, "list", DESTINATION, "--s3-profile", "tool"))

    def use_web_identity(self):
        sts = self.start_mock()
        self.environment.update(AWS_WEB_IDENTITY_TOKEN_FILE=self.write("token", "s3cret.one\n", 0o644),
                                AWS_ROLE_ARN="arn:aws:iam::1:role/a+b", AWS_ENDPOINT_URL_STS=sts.url)
        return sts

    def test_a_web_identity_token_is_exchanged_again_after_its_rotation(self):
        sts = self.use_web_identity()
        sts.rule = lambda request: error(400, "IDPCommunicationError") if len(sts.requests) == 1 else None
        self.expire_during_backup("sts1", lambda: self.write("token", "s3cret.two"))
        self.assertIn("IDPCommunicationError: rejected; retrying", self.create())
        self.assertEqual([(form["WebIdentityToken"], form["RoleArn"]) for form in sts.sts_forms],
                         [("s3cret.one", "arn:aws:iam::1:role/a+b"), ("s3cret.two", "arn:aws:iam::1:role/a+b")])
        self.assertEqual(self.keys_used(), ["sts1", "sts2"])

    def test_a_rejected_web_identity_token_is_neither_shown_nor_sent_elsewhere(self):
        sts = self.use_web_identity()
        _, body, _ = error(400, "InvalidIdentityToken", "s3cret.one is not valid")
        sts.rule = lambda request: (400, b"<ErrorResponse>" + body + b"</ErrorResponse>", {})
        self.assertIn("InvalidIdentityToken: [hidden] is not valid", self.failure(7, "list", DESTINATION))
        sts.rule = lambda request: error(307, "TemporaryRedirect", Location=self.s3.url)
        self.failure(7, "list", DESTINATION)
        self.assertEqual(self.s3.requests, [])

    def use_container_agent(self):
        """The agent issues the key `NAME` for the token `s3cret.NAME`."""
        agent = self.start_mock()
        (self.root / ".aws/credentials").unlink()
        self.environment.update(AWS_CONTAINER_CREDENTIALS_FULL_URI=agent.url + "/v1/credentials",
                                AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=self.write("token", "s3cret.first", 0o644))
        return agent

    def test_container_credentials_are_fetched_again_with_the_rotated_token(self):
        agent = self.use_container_agent()

        def issue(request):
            key = request.headers["Authorization"].removeprefix("s3cret.")
            body = {"AccessKeyId": key, "SecretAccessKey": secret_of(key), "Token": token_of(key),
                    "Expiration": s3_mock.timestamp(3600)}
            return 503 if len(agent.requests) == 1 else 200, json.dumps(body).encode(), {}
        agent.rule = issue
        self.expire_during_backup("first", lambda: self.write("token", "s3cret.second"))
        self.assertIn("status 503; retrying", self.create())
        self.assertEqual({(request.method, request.path) for request in agent.requests}, {("GET", "/v1/credentials")})
        self.assertEqual(self.keys_used(), ["first", "second"])

    def test_a_rejected_container_token_is_neither_shown_nor_sent_elsewhere(self):
        agent = self.use_container_agent()
        for response, text in (((400, b"s3cret.first", {}), "status 400"), ((200, b"s3cret", {}), "not a JSON object"),
                               ((307, b"", {"Location": self.s3.url}), "status 307")):
            agent.rule = lambda request, fixed=response: fixed
            self.assertIn(text, self.failure(7, "list", DESTINATION))
        self.assertEqual((len(agent.requests), self.s3.requests), (3, []))

    def follow(self):
        """Starts a follower. Returns a function that waits for a condition on its messages, and fails if it exits."""
        self.node.ask("PUT", "/v1/buckets/followed", json.dumps({"history": 3600}))
        self.addCleanup(self.node.ask, "DELETE", "/v1/buckets/followed")
        log = self.root / "log"
        with log.open("w") as stream:
            process = subprocess.Popen([cluster.OURO, "backup", "follow", DESTINATION, "--interval", "1s", *self.flags],
                                       stderr=stream, env={**os.environ, **self.environment})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def runs_until(holds):
            cluster.wait_until(lambda: holds(log.read_text()) or process.poll() is not None, 60, log.read_text, 0.1)
            self.assertIsNone(process.poll(), log.read_text())
        runs_until(lambda messages: "took base backup" in messages)
        return runs_until

    def assert_log_continues(self, runs_until):
        before = set(self.s3.objects)
        fill(self.node, "followed", 1)
        runs_until(lambda _: any(name.startswith("prod/log") for name in set(self.s3.objects) - before))

    def test_a_missing_token_file_stops_a_follower_only_at_its_start(self):
        self.use_web_identity()
        self.failure(2, "follow", DESTINATION, *self.flags, AWS_WEB_IDENTITY_TOKEN_FILE=str(self.root / "absent"))
        runs_until = self.follow()
        (self.root / "token").unlink()
        self.s3.rule = lambda request: error(400, "ExpiredToken") if request.access_key == "sts1" else None
        runs_until(lambda messages: "cannot renew" in messages)
        self.write("token", "")
        runs_until(lambda messages: "is empty" in messages)
        self.write("token", "s3cret.two")
        self.assert_log_continues(runs_until)

    def test_a_missing_ca_file_stops_a_follower_only_at_its_start(self):
        certificate, key, ca_file = self.root / "s3.crt", self.root / "s3.key", self.root / "ca.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s3", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.s3 = self.start_mock(tls)
        self.s3.rule = lambda request: (*self.s3.serve_bucket(request)[:2], {"Connection": "close"})
        self.environment.update(AWS_ENDPOINT_URL=self.s3.url, AWS_CA_BUNDLE=str(ca_file))
        self.failure(2, "follow", DESTINATION, *self.flags)
        shutil.copy(certificate, ca_file)
        runs_until = self.follow()
        ca_file.unlink()
        runs_until(lambda messages: "retrying" in messages)
        shutil.copy(certificate, ca_file)
        self.assert_log_continues(runs_until)

    def test_an_endpoint_with_a_path_works_in_both_addressing_styles(self):
        self.s3.base_path = "/object store/v1"
        endpoint = f"localhost:{self.s3.server_port}"
        flags = ["--s3-endpoint", f"http://{endpoint}/object%20store/v1/"]
        self.create(*flags)
        self.assertEqual({request.headers["Host"] for request in self.s3.requests}, {endpoint})
        self.s3.requests.clear()
        # libcurl resolves the subdomains of localhost to loopback by itself.
        backups = self.backup("verify", DESTINATION, *flags, "--s3-addressing", "virtual")["backups"]
        self.assertEqual([each["ok"] for each in backups], [True])
        self.assertEqual({request.headers["Host"] for request in self.s3.requests}, {"backups." + endpoint})

    def test_only_uploads_have_the_headers_of_server_side_encryption(self):
        for flags, expected in ((["--s3-sse", "AES256"], ("AES256", None)),
                                (["--s3-sse-kms-key", "alias/k"], ("aws:kms", "alias/k")), ([], (None, None))):
            self.s3.requests.clear()
            self.create(*flags)
            sent = {(request.method == "PUT", request.headers["x-amz-server-side-encryption"],
                     request.headers["x-amz-server-side-encryption-aws-kms-key-id"]) for request in self.s3.requests}
            self.assertEqual(sent, {(True, *expected), (False, None, None)})
        self.failure(2, "list", DESTINATION, "--s3-sse", "AES256", "--s3-sse-kms-key", "alias/k")

    def test_the_region_that_a_response_names_is_used_but_not_its_address(self):
        elsewhere = self.start_mock()
        for response in (error(301, "PermanentRedirect", x_amz_bucket_region="eu-west-3", Location=elsewhere.url),
                         error(400, "AuthorizationHeaderMalformed", extra="<Region>eu-west-3</Region>")):
            self.s3.requests.clear()
            self.s3.rule = lambda request, wrong=response: wrong if request.region != "eu-west-3" else None
            self.assertEqual(self.create().count("the bucket is in region eu-west-3"), 1)
            self.assertEqual([request.region for request in self.s3.requests].count("us-east-1"), 1)
        self.assertEqual(elsewhere.requests, [])

    def test_endless_redirects_end_with_an_error(self):
        self.s3.rule = lambda request: error(301, "PermanentRedirect", x_amz_bucket_region=request.region + "x")
        self.assertIn("check the endpoint", self.failure(1, "list", DESTINATION))
        self.assertEqual(len(self.s3.requests), 2)

    def test_a_manifest_is_written_once_despite_a_conflict_and_a_lost_response(self) -> None:
        conditions = []

        def rule(request: s3_mock.Request) -> object:
            if request.method != "PUT" or "/manifests/" not in request.path:
                return None
            conditions.append(request.headers["If-None-Match"])
            if len(conditions) == 1:
                return error(409, "ConditionalRequestConflict")
            response = self.s3.serve_bucket(request)
            return error(500, "InternalError") if len(conditions) == 2 else response
        self.s3.rule = rule
        self.assertNotIn("no conditional writes", self.create())
        self.assertEqual(conditions, ["*"] * 3)

    def test_a_server_that_rejects_or_ignores_conditions_works_with_a_warning(self) -> None:
        for response in (error(501, "NotImplemented"), error(400, "InvalidArgument"), (200, b"", {})):
            self.s3.rule = lambda request, fixed=response: fixed if request.headers["If-None-Match"] else None
            self.assertEqual(self.create().count("no conditional writes"), 1)
        self.assertEqual([each["ok"] for each in self.backup("verify", DESTINATION)["backups"]], [True] * 3)

    def test_a_server_that_fails_conditions_on_new_names_works_without_deletes(self) -> None:
        for response in (error(404, "NoSuchKey"), error(412, "PreconditionFailed"), error(403, "AccessDenied")):
            def rule(request: s3_mock.Request, fault: object = response) -> object:
                if request.method == "DELETE":
                    return error(403, "AccessDenied")
                is_new = not any(request.path.endswith(key) for key in self.s3.objects)
                return fault if request.headers["If-None-Match"] and is_new else None
            self.s3.rule = rule
            self.assertEqual(self.create().count("no conditional writes"), 1)
        self.assertEqual([each["ok"] for each in self.backup("verify", DESTINATION)["backups"]], [True] * 3)

    def test_a_follower_that_lost_its_lock_waits_until_it_may_write_again(self) -> None:
        runs_until = self.follow()
        refusals = {"GET": error(404, "NoSuchKey"), "PUT": error(403, "AccessDenied")}
        self.s3.rule = lambda request: refusals.get(request.method) if "/locks/" in request.path else None
        runs_until(lambda messages: "AccessDenied" in messages)
        self.s3.rule = lambda request: None
        self.assert_log_continues(runs_until)

    def test_an_archived_object_is_requested_once(self):
        self.create()
        self.s3.requests.clear()
        self.s3.rule = lambda request: error(403, "InvalidObjectState") if is_chunk(request, "GET") else None
        done = cluster.run_ouro("backup", "verify", DESTINATION, **self.environment)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"the object is archived", done.stdout + done.stderr)
        paths = [request.path for request in self.s3.requests if is_chunk(request, "GET")]
        self.assertEqual(len(paths), len(set(paths)))

    def test_a_stalled_request_is_retried_and_logged(self):
        stalled, finished = threading.Lock(), threading.Event()
        self.addCleanup(finished.set)

        def stall_once(request):
            if is_chunk(request, "PUT") and stalled.acquire(blocking=False):
                finished.wait(300)
        self.s3.rule = stall_once
        self.assertRegex(self.create("--s3-stall-timeout", "1"),
                         r"warning: PUT .*/chunks/.*: no progress for 1000 ms; retrying \(attempt 2\)")

    def test_a_slow_upload_is_not_a_stall(self):
        self.node.ask("PUT", "/v1/kv/large/k", os.urandom(900_000))
        self.addCleanup(self.node.ask, "DELETE", "/v1/buckets/large")
        self.s3.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        gaps = []

        def read_slowly(stream, size):
            body = b""
            while size > 500_000 and len(body) < size:
                began = time.monotonic()
                time.sleep(0.08)
                body += stream.read(min(16384, size - len(body))) or b"?" * size
                gaps.append(time.monotonic() - began)
            return body or stream.read(size)
        self.s3.read_body = read_slowly
        messages = self.create("--s3-stall-timeout", "2")
        self.assertGreater(sum(gaps), 4)
        if max(gaps) > 0.2:
            self.skipTest("the machine is so busy that the upload may have stalled")
        self.assertNotRegex(messages, "PUT .*/chunks/.*no progress")


if __name__ == "__main__":
    cluster.main()
