#!/usr/bin/env python3
"""TLS with real processes: the secure demo and its clients, set-up, renewal, other CAs and bans."""
import hashlib
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
import unittest

import cluster
from cluster import run_ouro, wait_until
from secure_nodes import SecureNodesTest, tool


def connect(node, context=None, port=None):
    wire = socket.create_connection((node.host, port or node.port), timeout=cluster.REQUEST_SECONDS)
    return (context or node.tls).wrap_socket(wire, server_hostname="localhost")


def metric(node, series):
    return float(re.search(f"^{re.escape(series)} (.*)$", node.ask("GET", "/metrics").body.decode(), re.M)[1])


def fingerprint(certificate):
    public = tool("openssl", "x509", "-in", certificate, "-noout", "-pubkey")
    return hashlib.sha256(tool("openssl", "pkey", "-pubin", "-outform", "DER", input=public)).hexdigest()


class SecureDemo(cluster.ClusterTest):
    secure = True

    def client_certificate(self, user):
        done = run_ouro("security", "client", user, "--dir", self.cluster.security_dir, "--json")
        files = json.loads(done.stdout)
        return files["cert_file"], files["key_file"]

    def test_curl_works_with_tls_1_2_and_1_3(self):
        node = self.cluster.nodes[0]
        node.put("curl", b"value")
        for version in ("1.2", "1.3"):
            self.assertEqual(tool("curl", "-sS", "--noproxy", "*", f"--tlsv{version}", "--tls-max", version,
                                  "--cacert", self.cluster.ca_file, "-H", f"Authorization: Bearer {node.token}",
                                  f"https://localhost:{node.port}/v1/kv/test/curl"), b"value")

    @unittest.skipUnless(shutil.which("node"), "needs Debian's package nodejs")
    def test_node_js_works(self):
        node = self.cluster.nodes[1]
        script = """const [url, token] = process.argv.slice(1), headers = {Authorization: `Bearer ${token}`};
            fetch(url, {method: 'PUT', body: 'from node', headers}).then(() => fetch(url, {headers}))
              .then(response => response.text()).then(console.log)"""
        printed = tool("node", "-e", script, f"https://127.0.0.1:{node.port}/v1/kv/test/js", node.token,
                       env={**os.environ, "NODE_EXTRA_CA_CERTS": self.cluster.ca_file})
        self.assertEqual(printed, b"from node\n")

    def test_ciphers_without_authenticated_encryption_are_rejected(self):
        context = cluster.tls_context(self.cluster.ca_file)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-ECDSA-AES128-SHA256")
        with self.assertRaisesRegex(ssl.SSLError, "HANDSHAKE_FAILURE"):
            connect(self.cluster.nodes[0], context)

    def test_plain_http_is_told_to_use_https(self):
        node = self.cluster.nodes[0]
        answer = cluster.Node(node.name, node.host, node.port).put("plain", b"x" * 100_000)
        self.assertIn("https://", self.assert_problem(answer, 400, "tls_required")["detail"])

    def test_a_slow_reader_gets_every_byte(self):
        node, value = self.cluster.nodes[0], os.urandom(6 << 20)
        self.assertLess(node.put("large", value, query="?timeout=60000").status, 300)
        with connect(node) as wire:
            wire.sendall(f"GET /v1/kv/test/large?timeout=60000 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                         f"Authorization: Bearer {node.token}\r\n\r\n".encode())
            parts = []
            while part := wire.recv(16384):
                parts.append(part)
                time.sleep(0.002)
        self.assertTrue(b"".join(parts).partition(b"\r\n\r\n")[2] == value)

    def test_a_client_certificate_names_a_user_and_a_node_certificate_does_not(self):
        node = self.cluster.nodes[2]
        admin = self.alone(node.with_certificate(*self.client_certificate("admin")))
        self.assertEqual(admin.ask("GET", "/v1/auth/whoami").json()["user"], "admin")
        run_ouro("security", "node", "admin", "--host", "localhost", "--dir", self.cluster.security_dir)
        files = self.cluster.security_dir / "nodes" / "admin"
        machine = self.alone(node.with_certificate(files / "node.crt", files / "node.key"))
        self.assertEqual(machine.get("k").status, 401)

    def test_the_peer_port_accepts_no_client_certificate_and_no_missing_one(self):
        node = self.cluster.nodes[0]
        port = int(self.cluster.state()["members"][0]["peer"].rsplit(":", 1)[1])
        for context in (node.tls, node.with_certificate(*self.client_certificate("admin")).tls):
            with connect(node, context, port) as wire, self.assertRaisesRegex(ssl.SSLError, "ALERT"):
                wire.recv(1)
        wait_until(lambda: metric(node, 'ouro_tls_handshake_failures_total{port="peer"}') >= 2, 30, "both count")

    def test_members_are_listed_with_https_and_expiry_is_exported(self):
        node = self.cluster.nodes[0]
        for path, member in (("/v1/cluster", "members"), ("/v1/ring", "nodes"), ("/v1/overview", "nodes")):
            self.assertEqual({each["http"][:8] for each in node.ask("GET", path).json()[member]}, {"https://"})
        with connect(node) as wire:
            expires = ssl.cert_time_to_seconds(wire.getpeercert()["notAfter"])
        self.assertEqual(metric(node, 'ouro_tls_certificate_expiry_timestamp_seconds{certificate="http"}'), expires)

    def test_a_killed_node_comes_back(self):
        self.cluster.nodes[0].put("kept", b"value")
        self.cluster.kill("n2")
        self.cluster.start_node("n2")
        self.assertEqual(self.cluster.node("n2").get("kept").body, b"value")

    def test_secrets_are_in_no_log_setting_bundle_or_data_directory(self):
        security, bundle = self.cluster.security_dir, self.cluster.directory.parent / "bundle.tar"
        self.assertEqual(run_ouro("debug", "bundle", "--file", bundle, *self.cluster.cli_flags()).returncode, 0)
        shown = run_ouro("config", "show", "--config", self.cluster.directory / "n1" / "ouro.toml").stdout
        self.assertIn(b"node.key", shown)
        texts = [shown, bundle.read_bytes(), run_ouro("get", "b", "k", "--curl", *self.cluster.cli_flags()).stdout,
                 *(path.read_bytes() for path in self.cluster.directory.glob("n*/**/*") if path.is_file())]
        for path in (security / "admin.token", security / "master.key", security / "nodes" / "n1" / "node.key"):
            secret = next(line for line in path.read_bytes().splitlines() if line[:1] not in b"#-")
            self.assertFalse(any(secret in text for text in texts), path)


class SetUp(SecureNodesTest):
    def test_the_curl_lines_of_the_demo_work(self):
        port, output = cluster.free_ports(2), self.root / "demo.out"
        with open(output, "wb") as file:
            demo = subprocess.Popen([cluster.OURO, "demo", "--secure", "--nodes", "1", "--dir", self.root / "a demo",
                                     "--http-port", str(port), "--peer-port", str(port + 1)], stdout=file)
        self.addCleanup(demo.wait, 30)
        self.addCleanup(demo.send_signal, signal.SIGINT)
        wait_until(lambda: "Ctrl-C" in output.read_text(), cluster.START_SECONDS, "the demo is ready")
        printed = [tool("sh", "-c", line + " --fail --noproxy '*'")
                   for line in re.findall(r"^  (curl .*)$", output.read_text(), re.M)]
        self.assertEqual(len(printed), 3)
        self.assertNotIn("Bearer", output.read_text())  # it would be among the arguments of curl
        self.assertTrue(printed[1].endswith(b'{"country":"PT"}'), printed)

    def test_certificates_pass_strict_verification_and_keys_are_private(self):
        node = self.issue("n1")
        self.ouro("security", "client", "ann", "--dir", self.security)
        verify = ["openssl", "verify", "-x509_strict", "-CAfile", self.security / "ca.crt"]
        tool(*verify, "-purpose", "sslserver", "-verify_ip", "127.0.0.2", node / "node.crt")
        tool(*verify, "-purpose", "sslclient", node / "node.crt", self.security / "clients" / "ann.crt")
        for path in self.security.rglob("*"):
            self.assertEqual(path.stat().st_mode & 0o077 == 0, path.suffix != ".crt", path)
        self.assertFalse((node / "ca.key").exists())

    def test_a_node_gets_no_admin_credential(self):
        files, process = self.issue("n1"), self.process("n1")
        self.assertEqual([path for path in files.iterdir() if self.token[22:] in path.read_text()], [])
        process.start("--security-dir", str(files))
        self.assertEqual(process.node.ask("GET", "/v1/auth/whoami").json()["user"], "admin")
        digest = (files / "admin.token.digest").read_text().strip()
        for text in (digest, digest.replace("-digest", "")):
            client = process.node.with_token(text)
            self.addCleanup(client.disconnect)
            self.assertEqual(client.ask("GET", "/v1/auth/whoami").status, 401)

        self.ouro("token", "generate", self.root / "new.token")
        shutil.copy(self.root / "new.token.digest", files / "admin.token.digest")
        process.process.send_signal(signal.SIGHUP)
        flags = [*self.flags(process)[:-1], self.root / "new.token"]
        wait_until(lambda: run_ouro("user", "list", *flags).returncode == 0, 30, "the new token is enrolled")
        (self.root / "new.token").chmod(0o440)
        self.ouro("user", "list", *flags)
        (self.root / "new.token").chmod(0o644)
        self.assertIn(b"readable or writable by all users", run_ouro("user", "list", *flags).stderr)

    def test_nothing_is_overwritten_by_a_second_init_or_a_renewal(self):
        node = self.issue("n1")
        (node / "master.key").write_text("rotated")
        before = (self.security / "ca.key").read_bytes()
        self.assertEqual(run_ouro("security", "init", "--dir", self.security).returncode, 1)
        self.assertEqual(run_ouro("security", "node", "../x", "--host", "a", "--dir", self.security).returncode, 1)
        self.issue("n1")
        self.assertEqual((self.security / "ca.key").read_bytes(), before)
        self.assertEqual((node / "master.key").read_text(), "rotated")

    def test_a_key_that_everyone_can_read_is_rejected(self):
        files = self.issue("n1")
        (files / "node.key").chmod(0o644)
        self.assertIn("node.key is readable or writable by all users",
                      self.fails(self.process("n1"), "--security-dir", files))
        self.assertFalse((self.root / "n1").exists())


class Renewal(SecureNodesTest):
    def swap(self, mount, source):
        """Replaces the files of `mount` as Kubernetes does."""
        version = mount / f"..{time.monotonic_ns()}"
        shutil.copytree(source, version)
        (version / "node.key").chmod(0o440)
        (mount / "..new").symlink_to(version.name)
        (mount / "..new").rename(mount / "..data")
        for path in version.iterdir():
            if not (mount / path.name).is_symlink():
                (mount / path.name).symlink_to(f"..data/{path.name}")

    def test_renewals_are_noticed_and_an_invalid_pair_changes_nothing(self):
        mount, process = self.root / "mount", self.process("n1")
        files = self.issue("n1")
        self.swap(mount, files)
        process.start("--security-dir", str(mount))

        def serves_issued():
            with connect(process.node) as wire:
                return wire.getpeercert(True) == ssl.PEM_cert_to_DER_cert((files / "node.crt").read_text())

        for _ in range(2):
            self.swap(mount, self.issue("n1"))
            wait_until(serves_issued, 30, "the new certificate is served")
        shutil.copy(self.issue("other") / "node.key", files)
        self.swap(mount, files)
        wait_until(lambda: metric(process.node, "ouro_tls_reload_failing") == 1, 30, "the failure is exported")
        wait_until(lambda: b"is not the key of" in run_ouro("doctor", *self.flags(process)).stdout, 30, "doctor tells")
        self.assertTrue(serves_issued())
        self.swap(mount, self.issue("n1"))
        wait_until(lambda: serves_issued() and metric(process.node, "ouro_tls_reload_failing") == 0, 30, "it recovers")


class Membership(SecureNodesTest):
    def members(self, process):
        return [member["name"] for member in process.node.ask("GET", "/v1/cluster").json()["members"]]

    def test_removal_bans_the_last_key_and_frees_the_name(self):
        first, second, files = self.process("n1"), self.process("n2"), self.issue("n2")
        first.start("--security-dir", str(self.issue("n1")))
        joining = ["--security-dir", str(files), "--join", first.peer]
        second.start(*joining)
        self.assertIn("each node needs its own key", self.fails(self.process("n3"), *joining))

        renewed = fingerprint(self.issue("n2") / "node.crt").encode()
        wait_until(lambda: renewed in first.node.ask("GET", "/v1/cluster").body, 30, "the new key is recorded")
        second.stop()
        self.ouro("cluster", "unstage", "n2", *self.flags(first))
        first.stop()
        first.start("--security-dir", str(self.security / "nodes" / "n1"))
        self.assertIn("removed from the cluster", self.fails(second, *joining))
        successor = self.process("n2", data="empty")
        self.assertIn("removed from the cluster", self.fails(successor, *joining))
        self.assertEqual(self.members(first), ["n1"])
        self.issue("n2")
        successor.start(*joining)
        self.assertEqual(self.members(first), ["n1", "n2"])

    def test_the_ca_is_replaced_without_restarts_and_a_node_then_leaves_in_order(self):
        first, second, new = self.process("n1"), self.process("n2"), self.root / "new"
        directories = [self.issue("n1"), self.issue("n2")]
        first.arguments[-1] = "2"  # loops
        first.start("--security-dir", str(directories[0]))
        second.start("--security-dir", str(directories[1]), "--join", first.peer)
        self.ouro("security", "init", "--dir", new)
        old_ca, new_ca = (self.security / "ca.crt").read_text(), (new / "ca.crt").read_text()
        (self.security / "ca.crt").write_text(old_ca + new_ca)
        for directory in directories:
            (directory / "ca.crt").write_text(old_ca + new_ca)
        for directory in directories:
            issued = self.issue(directory.name, new)
            for name in ("node.key", "node.crt"):
                shutil.copy(issued / name, directory)
            (directory / "ca.crt").write_text(new_ca)
        keys = [fingerprint(directory / "node.crt").encode() for directory in directories]
        first.node = self.client(first, new / "ca.crt")

        def recorded():
            try:
                return all(key in first.node.ask("GET", "/v1/cluster").body for key in keys)
            except ssl.SSLCertVerificationError:
                return False

        wait_until(recorded, 30, "both nodes use the new CA")
        first.node.put("moved", b"value")
        self.commit(first)  # transfers open new connections
        self.ouro("cluster", "leave", "n2", *self.flags(first))
        self.commit(first)
        self.assertEqual(second.process.wait(60), 0, second.text())
        self.assertEqual(first.node.get("moved").body, b"value")

    def test_a_node_of_another_ca_cannot_join(self):
        first, other = self.process("n1"), self.root / "other"
        first.start("--security-dir", str(self.issue("n1")))
        self.ouro("security", "init", "--dir", other)
        files, outsider = self.issue("n2", other), self.process("n2")
        with open(files / "ca.crt", "a", encoding="ascii") as trusted:
            trusted.write((self.security / "ca.crt").read_text())
        outsider.launch("--security-dir", str(files), "--join", first.peer)
        wait_until(lambda: "was rejected" in first.text() and "unknown ca" in outsider.text(), 30, "both say why")
        self.assertEqual(self.members(first), ["n1"])

    def test_certificates_of_another_ca_with_an_intermediate_work(self):
        authority = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"]
        self.sign("root", None, *authority)
        intermediate = self.sign("issuer", "root", *authority)
        processes = []
        for name, anchor in (("n1", "root"), ("n2", "issuer")):
            leaf = self.sign(name, "issuer", f"subjectAltName=DNS:{name}.ouro.test,IP:127.0.0.1")
            (self.root / f"{name}.crt").write_text(leaf + intermediate)
            process = self.process(name)
            process.node = self.client(process, self.root / "root.crt").with_token(None)
            process.start("--tls-cert-file", f"{self.root}/{name}.crt", "--tls-key-file", f"{self.root}/{name}.key",
                          "--peer-ca-file", f"{self.root}/{anchor}.crt", "--peer-san", "*.ouro.test",
                          *(["--join", processes[0].peer] if processes else []))
            processes.append(process)
        self.assertEqual(self.members(processes[1]), ["n1", "n2"])


if __name__ == "__main__":
    cluster.main()
