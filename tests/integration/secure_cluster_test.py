#!/usr/bin/env python3
"""Secured clusters of real processes: nodes that lag or are lost, separate CAs, and what diagnostics show."""
import base64
import json
import re
import signal
import socket
import subprocess
import time

import cluster
from cluster import run_ouro, wait_until
from secure_nodes import SecureNodesTest


class SecureClusterTest(SecureNodesTest):
    def call(self, process, method, path, document=None):
        answer = process.node.ask(method, path, None if document is None else json.dumps(document))
        self.assertLess(answer.status, 300, answer)
        return answer.json() if answer.body else None

    def start(self, name, *more, data=None):
        process = self.process(name, data)
        process.start("--security-dir", str(self.issue(name)), *more)
        return process

    def new_token(self, process, user, role):
        self.call(process, "PUT", f"/v1/auth/users/{user}", {"roles": [role]})
        return self.call(process, "POST", "/v1/auth/tokens", {"user": user})

    def holder(self, process, token):
        node = process.node.with_token(token["token"])
        self.addCleanup(node.disconnect)
        return node


class Lagging(SecureClusterTest):
    def test_a_node_that_joins_from_a_snapshot_enforces_the_same_grants(self):
        first = self.start("n1")
        self.call(first, "PUT", "/v1/auth/roles/r", {"grants": [{"bucket": "b", "prefix": "a", "verbs": ["read"]}]})
        kept, revoked = self.new_token(first, "u", "r"), self.new_token(first, "u", "r")
        self.call(first, "DELETE", f"/v1/auth/tokens/{revoked['id']}")
        for version in range(52):  # 13 MB, and the log keeps at most 8 MiB
            grants = [{"bucket": "b", "prefix": f"{version}-{i}-".ljust(1000), "verbs": ["read"]} for i in range(250)]
            self.call(first, "PUT", "/v1/auth/roles/filler", {"grants": grants})
        second = self.start("n2", "--join", first.peer)
        self.assertEqual(self.holder(second, revoked).get("a", "b").status, 401)
        self.assertEqual([self.holder(second, kept).get(key, "b").status for key in "az"], [404, 403])

    def test_a_body_is_requested_only_when_its_token_is_known(self):
        first = self.start("n1")
        second = self.start("n2", "--join", first.peer)
        second.process.send_signal(signal.SIGSTOP)
        self.addCleanup(second.process.send_signal, signal.SIGCONT)
        token = self.new_token(first, "u", "admin")
        self.assertEqual(token["pending"], ["n2"])
        second.process.send_signal(signal.SIGCONT)

        def stored():
            answer = self.holder(second, token).put("large", bytes(100_000))
            if answer.status != 201:  # a node that resumes may think for a moment that its peer has gone silent
                self.assertEqual(answer.json()["code"], "quorum_not_met")
            return answer.status == 201

        wait_until(stored, 30, "the resumed node stores a value")

        # The epoch at its end says that the token is new, so only the leader can tell that it is false.
        false = f"ouro_{'1' * 16}_{'2' * 64}_999999"
        for length in (10, 100_000):
            head = (f"PUT /v1/kv/b/k HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {false}\r\n"
                    f"Content-Length: {length}\r\nExpect: 100-continue\r\n\r\n")
            with second.node.tls.wrap_socket(socket.create_connection((second.node.host, second.node.port), 30),
                                             server_hostname="localhost") as wire:
                wire.sendall(head.encode())
                self.assertEqual(wire.recv(100).split()[1], b"401")


class Lost(SecureClusterTest):
    def test_a_lost_node_is_banned(self):
        first = self.start("n1")
        second, third = self.start("n2", "--join", first.peer), self.start("n3", "--join", first.peer)
        self.commit(first)
        wait_until(lambda: len(self.call(first, "GET", "/v1/cluster")["metadata"]["voters"]) == 3, 60, "all vote")
        third.stop(signal.SIGKILL)
        lost = ["cluster", "lost", "n3", "--accept-data-loss", *self.flags(first)]
        wait_until(lambda: time.sleep(0.5) or run_ouro(*lost).returncode == 0, 60, "n3 is declared lost")
        joining = ["--security-dir", str(self.security / "nodes" / "n3"), "--join", second.peer]
        self.assertIn("lost", self.fails(third, *joining))
        self.assertIn("TLS key belongs to", self.fails(self.process("n4"), *joining))
        self.start("n4", "--join", second.peer, data="empty")


class SeparateAuthorities(SecureClusterTest):
    def test_nodes_and_clients_may_have_their_own_certificates_and_cas(self):
        authority = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"]
        self.sign("nodes", None, *authority)
        users = self.sign("users", "nodes", *authority)  # beneath the CA of the nodes
        (self.root / "admin.crt").write_text(self.sign("admin", "users") + users)

        def options(name, peer):
            public = self.issue(name)
            return ["--tls-cert-file", f"{public}/node.crt", "--tls-key-file", f"{public}/node.key",
                    "--peer-cert-file", f"{self.root}/{peer}.crt", "--peer-key-file", f"{self.root}/{peer}.key",
                    "--peer-ca-file", f"{self.root}/nodes.crt", "--client-ca-file", f"{self.root}/users.crt",
                    "--auth", "required", "--admin-token-file", f"{self.security}/admin.token"]

        first, second = self.process("n1"), self.process("n2")
        for name in ("n1", "n2"):
            self.sign(name, "nodes")
        first.start(*options("n1", "n1"))
        second.start(*options("n2", "n2"), "--join", first.peer)
        admin = second.node.with_certificate(self.root / "admin.crt", self.root / "admin.key")
        self.addCleanup(admin.disconnect)
        self.assertEqual(admin.ask("GET", "/v1/auth/whoami").json()["user"], "admin")

        self.assertIn("is not a node certificate", self.fails(self.process("n3"), *options("n3", "admin")))
        unaware = self.process("n3")  # without client_ca_file it takes the user's certificate for a node's
        unaware.launch(*options("n3", "admin")[:10], "--join", first.peer)
        wait_until(lambda: "it is not a node certificate" in first.text(), 30, "n1 rejects it")
        self.assertEqual(len(self.call(first, "GET", "/v1/cluster")["members"]), 2)


class Diagnostics(SecureClusterTest):
    def test_no_diagnostic_and_no_file_has_a_key_name_or_a_token(self):
        name = "planted77d1c0"
        first = self.start("n1", "--slow-request-ms", "1", "--log-level", "debug", "--audit-buckets", "*")
        second = self.start("n2", "--join", first.peer)
        self.commit(first)
        operator = self.holder(first, self.new_token(first, "olga", "operator"))
        self.call(first, "PUT", "/v1/buckets/strong", {"conflict": "strong", "shards": 1})
        lease = self.call(first, "POST", "/v1/leases/strong", {"ttl": 60})["lease"]
        self.call(first, "POST", f"/v1/locks/strong/{name}", {"lease": lease})
        self.call(first, "PUT", "/v1/auth/roles/r", {"grants": [{"bucket": "b", "prefix": name, "verbs": ["read"]}]})
        first.node.ask("DELETE", f"/v1/auth/tokens/{self.token}")  # the token in the place of its id
        operator.get(name, "b")
        for bucket in ("b", "strong"):
            self.assertEqual(first.node.put(name, name * 1000, bucket=bucket).status, 201)
        second.stop(signal.SIGKILL)
        for bucket, query in (("b", "?timeout=100&w=2&sloppy=false"), ("strong", "?timeout=100")):
            self.assertGreater(first.node.put(name, b"v", bucket=bucket, query=query).status, 500)
            first.node.ask("GET", f"/v1/kv/{bucket}?prefix={name}&timeout=100")
        self.assertIn(name.encode(), first.node.ask("GET", "/v1/slow").body)

        texts = {path: operator.ask("GET", path).body
                 for path, methods in self.call(first, "GET", "/openapi.json")["paths"].items()
                 if "get" in methods and "{" not in path and path != "/v1/events"}
        self.assertIn(b'"redacted":true', texts["/v1/slow"])
        first.stop()
        texts.update({path: path.read_bytes() for path in [first.log, *first.directory.rglob("*")] if path.is_file()})
        self.assertTrue(any(b'"key_sha256"' in text for text in texts.values()))
        planted = name.encode()[:12]
        for secret in (planted, planted.hex().encode(), base64.b64encode(planted), self.token[22:].encode()):
            self.assertEqual([place for place, text in texts.items() if secret in text], [], secret)


class Demo(SecureClusterTest):
    def test_the_secure_demo_generates_load(self):
        port = cluster.free_ports(2)
        demo = subprocess.Popen([cluster.OURO, "demo", "--secure", "--load", "--nodes", "1", "--json", "--dir",
                                 self.root / "demo", "--http-port", str(port), "--peer-port", str(port + 1)],
                                stdout=subprocess.PIPE)
        self.addCleanup(demo.communicate, timeout=30)
        self.addCleanup(demo.send_signal, signal.SIGINT)
        ready = next(json.loads(line) for line in demo.stdout if b'"ready":true' in line)
        with open(ready["admin_token_file"], encoding="ascii") as token:
            node = cluster.Node("n1", "127.0.0.1", port, cluster.tls_context(ready["ca_file"]), token.read().strip())
        self.addCleanup(node.disconnect)
        served = re.compile(rb'^ouro_http_requests_total{.*/v1/kv/.*"2..".*} \d{3}', re.M)
        wait_until(lambda: time.sleep(0.3) or served.search(node.ask("GET", "/metrics").body), 60, "load is served")


if __name__ == "__main__":
    cluster.main()
