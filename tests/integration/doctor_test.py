#!/usr/bin/env python3
"""Lasting faults reach `ouro doctor` once, with a remedy that ends them, and nothing else does."""
import datetime
import http.server
import json
import os
import shutil
import signal
import subprocess
import threading
import unittest

import cluster
from cluster import run_ouro, wait_until
from secure_nodes import SecureNodesTest, tool

SECONDS = 60


class DoctorTest(SecureNodesTest):
    def complaints(self, process):
        """The findings that need attention, apart from those about the size of a test's cluster and machine."""
        done = run_ouro("doctor", "--json", *self.flags(process))
        expected = ("fewer nodes", "staged change", "from this shell", "of its disk free", "responds slowly")
        found = [each for each in json.loads(done.stdout)
                 if each["grade"] != "ok" and not any(text in each["what"] for text in expected)]
        # The verdict sums up the other findings, so it counts only if there are none.
        return [each for each in found if " available." not in each["what"]] or found

    def await_only(self, process, text):
        """Waits until the one complaint is about `text`, and returns it."""
        found = []

        def is_only():
            found[:] = self.complaints(process)
            return len(found) == 1 and text in found[0]["what"]

        try:
            wait_until(is_only, SECONDS, f"doctor reports only {text!r}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {found}") from None
        return found[0]

    def await_none(self, process):
        wait_until(lambda: not self.complaints(process), SECONDS, "doctor reports nothing")

    def paste(self, process, command):
        """Runs a remedy in a shell."""
        environment = {**os.environ, "OURO_NODE": self.flags(process)[1], "OURO_CA_FILE": str(self.security / "ca.crt"),
                       "OURO_TOKEN_FILE": str(self.security / "admin.token"), "BINARY": os.path.abspath(cluster.OURO)}
        done = subprocess.run(["sh", "-c", 'ouro() { "$BINARY" "$@"; }; ' + command], cwd=self.root, env=environment,
                              capture_output=True, timeout=SECONDS, check=False)
        self.assertEqual(done.returncode, 0, (command, done.stderr))

    def started(self, name, *more):
        process = self.process(name)
        process.start("--security-dir", str(self.issue(name)), *more)
        return process

    def founded(self):
        """A cluster of three nodes."""
        processes = [self.process(name) for name in ("n1", "n2", "n3")]
        for process in processes:
            process.arguments += ["--security-dir", str(self.issue(process.name)), "--bootstrap-expect", "3",
                                  "--join", *(each.peer for each in processes)]
            process.launch()
        wait_until(lambda: all(process.is_ready() for process in processes), SECONDS, "the cluster is founded")
        self.await_none(processes[0])
        return processes

    def metrics(self, process):
        return process.node.ask("GET", "/metrics").body.decode()


class Certificates(DoctorTest):
    def authority(self, name, first_day, last_day):
        """A CA in the directory `name`, valid between two days counted from today."""
        directory = self.root / name
        directory.mkdir()
        (directory / "index").touch()
        (directory / "ca.conf").write_text(
            "[ca]\ndefault_ca=d\n[d]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=p\n"
            "x509_extensions=e\n[p]\ncommonName=supplied\n[e]\nbasicConstraints=critical,CA:TRUE\n"
            "keyUsage=critical,keyCertSign\nsubjectKeyIdentifier=hash\n")
        now = datetime.datetime.now(datetime.timezone.utc)
        start, end = (f"{now + datetime.timedelta(days):%Y%m%d%H%M%S}Z" for days in (first_day, last_day))
        tool("openssl", "req", "-new", "-config", os.devnull, "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-noenc", "-subj", f"/CN={name}", "-keyout", "ca.key", "-out", "request", cwd=directory)
        tool("openssl", "ca", "-batch", "-notext", "-config", "ca.conf", "-selfsign", "-keyfile", "ca.key",
             "-in", "request", "-startdate", start, "-enddate", end, "-out", "ca.crt", cwd=directory)
        return (directory / "ca.crt").read_text()

    def test_one_key_on_all_nodes_is_one_problem_until_each_has_its_own(self):
        processes, shared = self.founded(), self.issue("shared")
        for process in processes:
            for name in ("node.key", "node.crt"):
                shutil.copy(shared / name, self.security / "nodes" / process.name)
        wait_until(lambda: any("each of" in each["what"] and "uses the TLS key of" in each["what"]
                               and each["grade"] == "problem" for each in self.complaints(processes[0])),
                   SECONDS, "doctor reports the key")
        self.assertEqual(sum('ouro_node_fault{code="peer_key_rejected"} 1' in self.metrics(process)
                             for process in processes), 2)
        for process in processes:
            self.issue(process.name)
        self.await_none(processes[0])

    def test_a_step_that_is_skipped_in_replacing_the_ca_is_reported_before_a_connection_fails(self):
        processes, new = self.founded(), self.root / "new"
        self.ouro("security", "init", "--dir", new, "--secrets-from", self.security)
        files = {process.name: self.security / "nodes" / process.name for process in processes}
        old_ca, new_ca = ((each / "ca.crt").read_text() for each in (self.security, new))
        for directory in (self.security, files["n1"]):
            (directory / "ca.crt").write_text(old_ca + new_ca)

        def renew(name):
            issued = self.issue(name, new)
            for file in ("node.key", "node.crt"):
                shutil.copy(issued / file, files[name])

        renew("n1")
        finding = self.await_only(processes[1], "n1 has a certificate whose CA is not trusted by n2 and n3")
        self.assertEqual((finding["grade"], finding["code"]), ("problem", "peer_ca_untrusted"))
        self.assertIn(f"problem  {finding['what']} [peer_ca_untrusted]\n         {finding['fix']}\n",
                      run_ouro("doctor", *self.flags(processes[1])).stdout.decode())
        for name in ("n2", "n3"):
            self.paste(processes[1], finding["fix"].replace("CA_CERTIFICATE", "new/ca.crt")
                       .replace("PEER_CA_FILE", f"security/nodes/{name}/ca.crt"))
        self.await_none(processes[1])

        (files["n1"] / "ca.crt").write_text(new_ca)
        self.await_only(processes[1], "each of n2 and n3 has a certificate whose CA is not trusted by n1")
        renew("n2")
        renew("n3")
        self.await_none(processes[1])

    def test_a_renewal_that_drops_a_host_in_use_is_reported(self):
        config, issue = self.root / "ouro.toml", ("security", "node", "n1", "--dir", self.security)
        config.write_text('http_names = ["kv.example", "old.example", "proxy.example"]\n')
        self.ouro(*issue, *(f"--host={host}" for host in ("127.0.0.2", "kv.example", "old.example", "unused.example")))
        process = self.process("n1")
        process.start("--security-dir", str(self.security / "nodes/n1"), "--config", str(config),
                      "--advertise", "127.0.0.2")
        self.await_none(process)
        self.ouro(*issue, "--host", "127.0.0.3")
        self.await_only(process, "no longer covers 127.0.0.2, kv.example, old.example, so")
        config.write_text('http_names = ["kv.example", "proxy.example"]\n')
        self.ouro("config", "reload", *self.flags(process))
        finding = self.await_only(process, "no longer covers 127.0.0.2, kv.example, so")
        self.paste(process, finding["fix"].replace("NAME", "n1") + " --dir security")
        self.await_none(process)

    def test_only_a_ca_in_use_is_reported(self):
        files, process = self.issue("n1"), self.process("n1")
        own = (files / "ca.crt").read_text()
        (files / "ca.crt").write_text(self.authority("retired", -900, -100) + self.authority("team", -900, 9) + own)
        process.start("--security-dir", str(files))
        wait_until(lambda: 'certificate="client_ca"' in self.metrics(process), SECONDS, "the expiry is exported")
        self.await_none(process)

        self.ouro("security", "client", "admin", "--dir", self.root / "team", "--days", "5")
        client = process.node.with_certificate(*(self.root / f"team/clients/admin.{kind}" for kind in ("crt", "key")))
        self.addCleanup(client.disconnect)
        self.assertEqual(client.ask("GET", "/v1/auth/whoami").json()["user"], "admin")
        self.await_only(process, "(client_ca) that expires in 8 days")
        (files / "ca.crt").write_text(own)
        self.await_none(process)

    def test_a_retired_ca_does_not_hide_the_expiry_of_the_live_one(self):
        live = self.authority("live", -900, 9)
        self.ouro("security", "node", "n1", "--host", "127.0.0.2", "--dir", self.root / "live", "--days", "5")
        files, process = self.root / "live/nodes/n1", self.process("n1")
        for name in ("master.key", "admin.token.digest"):
            shutil.copy(self.security / name, files)
        (files / "ca.crt").write_text(self.authority("retired", -900, -100) + live)
        (self.security / "ca.crt").write_text(live)
        process.node = self.client(process)
        process.start("--security-dir", str(files))
        finding = self.await_only(process, "(client_ca, peer_ca) that expires in 8 days")
        self.paste(process, finding["fix"].replace("OLD", "live"))

    def test_an_expired_copy_of_the_root_in_the_chain_is_not_reported(self):
        files, process = self.issue("n1"), self.process("n1")
        self.authority("retired", -900, -100)
        tool("openssl", "x509", "-x509toreq", "-in", self.security / "ca.crt", "-key", self.security / "ca.key",
             "-out", self.root / "request")
        cross_signed = tool("openssl", "ca", "-batch", "-notext", "-config", "ca.conf", "-cert", "ca.crt",
                            "-keyfile", "ca.key", "-in", self.root / "request", "-preserveDN",
                            "-startdate", "20200101000000Z", "-enddate", "20210101000000Z", cwd=self.root / "retired")
        (files / "node.crt").write_bytes((files / "node.crt").read_bytes() + cross_signed)
        process.start("--security-dir", str(files))
        wait_until(lambda: 'certificate="peer"' in self.metrics(process), SECONDS, "the expiry is exported")
        self.assertEqual([each for each in self.complaints(process) if "certificate" in each["what"]], [])

    def test_a_node_that_keeps_failing_its_handshakes_is_reported(self):
        first, outsider, other = self.started("n1"), self.process("n2"), self.root / "other"
        self.ouro("security", "init", "--dir", other)
        outsider.launch("--security-dir", str(self.issue("n2", other)), "--join", first.peer)
        self.await_only(first, "keeps failing TLS handshakes")


class Secrets(DoctorTest):
    def test_a_missing_master_key_is_reported_until_it_is_there_or_declined(self):
        first, second = self.started("n1"), self.process("n2")
        (self.security / "master.key").rename(self.root / "safe")
        issued = run_ouro("security", "node", "n2", "--host", "127.0.0.2", "--dir", self.security)
        self.assertIn(b"will not encrypt its data", issued.stderr)
        files = self.security / "nodes" / "n2"
        second.arguments += ["--security-dir", str(files), "--join", first.peer]
        second.start()
        finding = self.await_only(first, "n2 does not encrypt its data")

        second.stop()
        (files / "master.key").touch(0o600)
        (files / "master.key").write_text("plain\n")
        second.start()
        self.await_only(first, "n2 does not encrypt its files, although other nodes do")

        second.stop()
        shutil.copy(self.root / "safe", files / "master.key")
        second.start()
        self.paste(second, finding["fix"])
        self.await_none(first)

    def test_a_new_ca_keeps_the_secrets_and_a_second_admin_token_is_reported(self):
        kept, fresh = self.root / "kept", self.root / "fresh"
        self.assertEqual(run_ouro("security", "init", "--dir", kept, "--secrets-from", fresh).returncode, 1)
        self.ouro("security", "init", "--dir", kept, "--secrets-from", self.security)
        files = self.issue("n2", kept)
        for name, same in (("master.key", True), ("admin.token.digest", True), ("ca.crt", False)):
            self.assertEqual((files / name).read_bytes() == (self.security / name).read_bytes(), same, name)

        first, second = self.started("n1"), self.process("n2")
        self.assertIn("--secrets-from", self.ouro("security", "init", "--dir", fresh))
        files = self.issue("n2")
        for name in ("master.key", "admin.token.digest"):
            shutil.copy(fresh / name, files)
        second.start("--security-dir", str(files), "--join", first.peer)
        self.await_only(first, "2 different admin tokens")
        [stray] = [token["id"] for token in first.node.ask("GET", "/v1/auth/tokens").json()["tokens"]
                   if token["id"] not in self.token]
        self.ouro("token", "revoke", stray, *self.flags(first))
        self.await_none(first)
        self.assertIn(b"2 different master keys", run_ouro("doctor", *self.flags(first)).stdout)

    def test_a_reload_waits_for_the_slow_key_commands_of_all_nodes(self):
        command = self.root / "fetch-key"
        command.touch(0o700)
        command.write_text(f"#!/bin/sh\ncat {self.security}/master.key\n")
        first = self.started("n1", "--encryption-key-command", str(command))
        self.started("n2", "--encryption-key-command", str(command), "--join", first.peer)
        self.await_none(first)
        command.write_text(f"#!/bin/sh\nsleep 2\ncat {self.security}/master.key\n")
        self.assertEqual(self.ouro("config", "reload", *self.flags(first)).count("no changes"), 2)
        command.write_text("#!/bin/sh\nexit 1\n")
        self.assertEqual(run_ouro("config", "reload", *self.flags(first)).returncode, 1)
        done = run_ouro("config", "reload", "--json", *self.flags(first))
        rejected = sorted(node["node"] for node in json.loads(done.stdout)["nodes"] if "error" in node)
        self.assertEqual((done.returncode, rejected), (1, ["n1", "n2"]))
        self.await_only(first, "each of n1 and n2 cannot reload its master keys")


class Settings(DoctorTest):
    def test_a_reload_that_fails_or_needs_a_restart_is_reported(self):
        config = self.root / "ouro.toml"
        config.write_text("")
        process = self.started("n1", "--config", str(config))
        config.write_text('log_level = "loud"\n')
        process.process.send_signal(signal.SIGHUP)
        finding = self.await_only(process, "would not start again")
        config.write_text("memory_mib = 99\n")
        self.paste(process, finding["fix"])
        self.await_only(process, "needs a restart to apply changed settings: memory_mib")
        config.write_text("")
        self.paste(process, finding["fix"])
        self.await_none(process)

    def test_a_collector_that_is_away_is_reported(self):
        config = self.root / "ouro.toml"
        config.write_text(f'trace_endpoint = "http://127.0.0.1:{cluster.free_ports(1)}"\ntrace_one_in = 1\n')
        process = self.started("n1", "--config", str(config))
        process.node.put("k", b"value")
        finding = self.await_only(process, "cannot export traces")
        config.write_text("")
        self.paste(process, finding["fix"])
        self.await_none(process)

    def test_an_ignored_zone_is_reported_but_a_deliberate_change_is_not(self):
        process = self.started("n1", "--weight", "2")
        self.ouro("cluster", "weight", "n1", "3", *self.flags(process))
        self.commit(process)
        process.stop()
        process = self.started("n1", "--weight", "3", "--zone", "b")
        self.paste(process, self.await_only(process, "ignores its setting zone = b")["fix"])
        self.ouro("cluster", "weight", "n1", "4", *self.flags(process))
        self.commit(process)
        self.await_none(process)

    def test_a_join_without_effect_is_reported(self):
        self.started("n1").stop()
        self.await_only(self.started("n1", "--join", f"127.0.0.1:{cluster.free_ports(1)}"), "ignores --join")


class Wording(DoctorTest):
    def test_a_node_that_is_down_is_one_finding_however_many_shards_miss_it(self):
        first, _, third = self.founded()
        for bucket in ("s", "t"):
            self.assertEqual(first.node.ask("PUT", f"/v1/buckets/{bucket}", '{"conflict":"strong","shards":4}').status,
                             201)
            wait_until(lambda: first.node.put("k", b"value", bucket=bucket).status < 300, SECONDS, "a write")
        third.stop(signal.SIGKILL)

        def degraded():
            advice = first.node.ask("GET", "/v1/overview").json()["advice"]
            return [each.get("caused_by") for each in advice if each["code"] == "shard_degraded"]

        wait_until(lambda: degraded() == ["node_down"], SECONDS, "the leaders miss n3")
        self.await_only(first, "n3 has been unreachable")

    def test_a_pasted_remedy_passes_a_name_as_one_word(self):
        first, second, name = self.started("n1"), self.process("n2"), "-n2;touch${IFS}marker'"
        second.arguments[1:3] = [f"--name={name}"]
        second.start("--security-dir", str(self.issue("n2")), "--join", first.peer)
        second.stop(signal.SIGKILL)
        wait_until(lambda: run_ouro("cluster", "lost", "--accept-data-loss", *self.flags(first), "--",
                                    name).returncode == 0, SECONDS, "it is declared lost")
        self.paste(first, self.await_only(first, "was declared lost")["fix"])
        self.assertFalse((self.root / "marker").exists())
        self.await_none(first)


class Outages(DoctorTest):
    def doctor(self, process, *more):
        done = run_ouro("doctor", "--json", *more, *self.flags(process), timeout=2 * SECONDS)
        return done.returncode, json.loads(done.stdout)

    def test_the_verdict_leads_and_the_cause_precedes_its_consequences(self):
        first, second, third = self.founded()
        second.stop(signal.SIGKILL)
        third.stop(signal.SIGKILL)
        wait_until(lambda: "no_leader" in [each["code"] for each in self.doctor(first)[1]], SECONDS, "no leader")
        status, findings = self.doctor(first)
        self.assertEqual(status, 1)
        self.assertRegex(findings[0]["what"], r"^0 of \d+ arcs are available\. n[23] and n[23] are down\.$")
        self.assertEqual([each["code"] for each in findings[:3]], ["", "node_down", "arcs_unavailable"])
        self.assertNotRegex(findings[1]["what"], r"hints|\b0 s")

    def test_wait_succeeds_only_once_the_cluster_is_fully_replicated(self):
        first, _, third = self.founded()
        third.stop(signal.SIGKILL)
        wait_until(lambda: "n3 is down" in self.doctor(first)[1][0]["what"], SECONDS, "n3 is missed")
        self.assertLess(first.node.put("k", b"value").status, 300)
        self.assertEqual(self.doctor(first)[0], 0)
        status, findings = self.doctor(first, "--wait", "1")
        self.assertEqual(status, 1)
        self.assertIn("the cluster is not fully replicated after 1 s", [each["what"] for each in findings])
        third.launch()
        status, findings = self.doctor(third, "--wait", str(SECONDS))  # it does not listen yet
        self.assertEqual(status, 0, findings)
        self.assertIn("fully replicated", findings[0]["what"])
        self.assertEqual(run_ouro("doctor", "--wait=-1", *self.flags(first)).returncode, 2)


class FailingRoutes(http.server.BaseHTTPRequestHandler):
    def log_message(self, *arguments: object) -> None:
        pass

    def do_GET(self) -> None:
        status = {"/v1/indexes": 500, "/v1/auth/status": 403, "/v1/encryption": 404}.get(self.path, 200)
        self.respond(status, {"code": "mock", "detail": "from the mock", "status": status,
                              "retryable": False, "indeterminate": False})

    def respond(self, status, document):
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json" if status == 200 else "application/problem+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class BusyDisk(FailingRoutes):
    def do_GET(self):
        if self.path != "/v1/encryption":
            return super().do_GET()
        keys = {"enabled": True, "active_key": "k1"}
        self.respond(200, {"nodes": [{"node": "n1", "stale": False, "outdated_files": 0, **keys},
                                     {"node": "n2", "stale": True, "error": "busy", "key_error": "no file", **keys},
                                     {"node": "n3", "stale": True, "error": "no response"}]})


class SkippedChecks(unittest.TestCase):
    def doctor(self, handler):
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
            done = run_ouro("doctor", "--json", "--node", f"127.0.0.1:{server.server_port}")
            server.shutdown()
        return done

    def test_a_node_that_cannot_list_its_files_does_not_pass_as_encrypted(self):
        findings = [each["what"] for each in json.loads(self.doctor(BusyDisk).stdout)]
        self.assertEqual([each for each in findings if "encrypt" in each or "master key" in each],
                         ["could not check the encryption of n2's files: busy",
                          "n2 cannot reload its master keys, and may not restart: no file"])

    def test_a_failed_check_is_named_unless_its_route_is_forbidden(self) -> None:
        done = self.doctor(FailingRoutes)
        skipped = [each["what"] for each in json.loads(done.stdout) if "could not check" in each["what"]]
        self.assertEqual((done.returncode, skipped), (0, ["could not check indexes: 500 from the mock",
                                                          "could not check encryption: 404 from the mock"]))


if __name__ == "__main__":
    cluster.main()
