#!/usr/bin/env python3
"""A node's process under ordinary operating conditions: limits, pipes, volumes and shutdown."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import resource
import shutil
import signal
import socket
import stat
import subprocess
import tempfile
import unittest

import cluster
from cluster import wait_until

MIB = 1 << 20
WAIT = 60
NOBODY = 65534


class ProcessTest(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
        self.addCleanup(shutil.rmtree, self.top, ignore_errors=True)

    def server(self, name="a", loops=1):
        server = cluster.Process(name, self.top / name)
        server.arguments[-2:] = ["--loops", str(loops)] if loops else []
        self.addCleanup(server.stop, signal.SIGKILL)
        return server

    def launch(self, server, *flags, binary=cluster.OURO, **popen):
        """Like Process.start, with arguments for Popen."""
        with open(server.log, "ab") as log:
            server.process = subprocess.Popen([binary, *server.arguments, *flags],
                                              **{"stdout": log, "stderr": log, **popen})
        wait_until(lambda: server.process.poll() is not None or server.is_ready(), WAIT, "ready")
        self.assertIsNone(server.process.poll(), server.text())

    def connect(self, server):
        wire = http.client.HTTPConnection(server.node.host, server.node.port, timeout=WAIT)
        self.addCleanup(wire.close)
        return wire

    def metric(self, server, series):
        """Read on a new connection; -1 if that fails."""
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(self.connect(server)) as wire:
            wire.request("GET", "/metrics")
            for line in wire.getresponse().read().decode().splitlines():
                if line.startswith(series + " "):
                    return float(line.split()[-1])
        return -1

    def is_sanitized(self, server):
        """Sanitizers multiply memory use."""
        maps = pathlib.Path(f"/proc/{server.process.pid}/maps").read_text()
        return "libasan" in maps or "libtsan" in maps

    def wait_for_log(self, server, text):
        wait_until(lambda: text in server.log.read_text(), WAIT, f"the log has {text!r}")


def open_watch(stack, node):
    """Starts a watch of bucket b that lasts as long as `stack`, and returns the first bytes of its response."""
    wire = stack.enter_context(socket.create_connection((node.host, node.port), WAIT))
    wire.sendall(b"GET /v1/watch/b HTTP/1.1\r\nHost: localhost\r\n\r\n")
    return wire.recv(64)


class OpenFiles(ProcessTest):
    def test_the_soft_limit_is_raised(self):
        server = self.server()
        self.launch(server, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (128, 512)))
        self.assertEqual(resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE), (512, 512))

    def test_idle_clients_leave_descriptors_for_storage_and_the_cause_is_reported(self):
        server = self.server()
        self.launch(server, "--memtable-mib", "1",
                    preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256)))
        address = (server.node.host, server.node.port)

        def doctor_names_it():
            return b"open files" in cluster.run_ouro("doctor", "--node", "%s:%d" % address).stdout

        with contextlib.ExitStack() as crowd:
            for _ in range(300):
                crowd.enter_context(socket.create_connection(address))
            self.wait_for_log(server, "open files are reserved")
            for number in range(6):  # each needs a new log segment and a new table
                self.assertEqual(server.node.put(f"k{number}", os.urandom(MIB)).status, 201)
            series = 'ouro_http_connections_rejected_total{limit="open_files"}'
            wait_until(lambda: self.metric(server, series) > 0, WAIT, "the metric counts them")
            wait_until(doctor_names_it, WAIT, "doctor names the cause")
        server.node.disconnect()
        wait_until(lambda: 0 < self.metric(server, "process_open_fds") < 100, WAIT, "the clients are gone")
        self.assertEqual(server.node.put("after", b"v").status, 201)

    def test_watches_have_a_limit_that_leaves_descriptors_for_other_clients(self):
        server = self.server(loops=2)
        self.launch(server, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024)))
        self.wait_for_log(server, "watches_max=640")
        self.assertLess(server.node.ask("PUT", "/v1/buckets/b", '{"watch":true}').status, 300)
        with contextlib.ExitStack() as crowd:
            for _ in range(640):
                self.assertIn(b" 200 ", open_watch(crowd, server.node))
            refused = server.node.ask("GET", "/v1/watch/b?feed=longpoll&timeout=1")
            self.assertEqual((refused.status, refused.json()["code"]), (503, "overloaded"))
            self.assertIn("640 watches", refused.json()["detail"])
            self.assertIn("retry-after", refused.headers)
            server.node.disconnect()
            self.assertEqual(server.node.put("key", b"v").status, 201)
        wait_until(lambda: server.node.ask("GET", "/v1/watch/b?feed=longpoll&timeout=1").status == 200,
                   WAIT, "closed watches make room")

    def test_requests_that_wait_leave_descriptors_to_others_and_end_with_their_client(self):
        server = self.server(loops=2)
        self.launch(server, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024)))
        self.wait_for_log(server, "watches_max=640")
        node = server.node
        self.assertLess(node.ask("PUT", "/v1/buckets/b", '{"watch":true}').status, 300)
        self.assertLess(node.ask("PUT", "/v1/buckets/s", '{"conflict":"strong"}').status, 300)
        wait_until(lambda: node.ask("POST", "/v1/leases/s", '{"ttl":600}').status < 300, WAIT, "a leader")
        holder, waiter = (node.ask("POST", "/v1/leases/s", '{"ttl":600}').json()["lease"] for _ in range(2))
        self.assertEqual(node.ask("POST", "/v1/locks/s/l", json.dumps({"lease": holder})).status, 200)
        body = json.dumps({"lease": waiter, "wait": 60})
        host = f"Host: {node.host}:{node.port}"

        def status(*request):
            """On a new connection. None if that is closed, as happens for a moment after a burst."""
            node.disconnect()
            with contextlib.suppress(OSError):
                return node.ask(*request).status

        def watch_status():
            return status("GET", "/v1/watch/b?feed=longpoll&timeout=1")

        for request in (f"GET /v1/watch/b?feed=longpoll&timeout=600000 HTTP/1.1\r\n{host}\r\n\r\n",
                        f"POST /v1/locks/s/l HTTP/1.1\r\n{host}\r\nContent-Length: {len(body)}\r\n\r\n{body}"):
            with self.subTest(request.split()[1]):
                with contextlib.ExitStack() as crowd:
                    for _ in range(800):
                        client = crowd.enter_context(socket.create_connection((node.host, node.port)))
                        with contextlib.suppress(OSError):  # rejected
                            client.sendall(request.encode())
                    wait_until(lambda: status("GET", "/v1/kv/b/absent") == 404, WAIT, "the burst has passed")
                    wait_until(lambda: watch_status() == 503, WAIT, "the limit is reached")
                    wait_until(lambda: status("PUT", "/v1/kv/b/key", "v") in (201, 204), WAIT, "a write")
                wait_until(lambda: watch_status() == 200, WAIT, "abandoned requests make room")


class Memory(ProcessTest):
    def assert_within_bound(self, server, allowance=0):
        proc = pathlib.Path(f"/proc/{server.process.pid}")
        if not self.is_sanitized(server):
            peak = int((proc / "status").read_text().split("VmHWM:")[1].split()[0]) * 1024
            self.assertLess(peak, self.metric(server, "ouro_memory_bound_bytes") + allowance)

    def test_large_values_wait_their_turn_within_the_memory_bound(self):
        servers = [self.server(name, loops=2) for name in "ab"]
        servers[0].start("--memory-mib", "64")
        servers[1].start("--memory-mib", "64", "--join", servers[0].peer)
        cluster.commit_staged(servers[0].node)
        value = os.urandom(8 * MIB)

        def ask(method, number):
            with contextlib.closing(self.connect(servers[number % 2])) as wire:
                wire.request(method, f"/v1/kv/b/k{number}?timeout=60000", value if method == "PUT" else None)
                response = wire.getresponse()
                body = response.read()
                return response.status, body == value or body[:300]

        with concurrent.futures.ThreadPoolExecutor(24) as clients:
            self.assertEqual(set(clients.map(ask, ["PUT"] * 24, range(24))), {(201, b"")})
            self.assertEqual(set(clients.map(ask, ["GET"] * 24, range(24))), {(200, True)})
        for server in servers:
            self.assert_within_bound(server, allowance=64 * len(value))

    def test_bodies_beyond_the_budget_are_not_read(self):
        server = self.server(loops=2)
        server.start("--memory-mib", "64")
        head = b"PUT /v1/kv/%s/k?timeout=60000 HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n"
        # One tenant alone does not get the whole budget.
        unfinished = [memoryview(head % (bucket, 8 * MIB) + b"x" * (8 * MIB - 1)) for bucket in (b"b", b"c")]
        with contextlib.ExitStack() as stack:
            sent = {stack.enter_context(socket.create_connection((server.node.host, server.node.port))): 0
                    for _ in range(64)}

            def two_are_read_and_the_others_wait():
                for number, wire in enumerate(sent):
                    with contextlib.suppress(BlockingIOError):
                        sent[wire] += wire.send(unfinished[number % 2][sent[wire]:], socket.MSG_DONTWAIT)
                return (list(sent.values()).count(len(unfinished[0])) >= 2
                        and self.metric(server, "ouro_http_bodies_waiting") == 62)

            wait_until(two_are_read_and_the_others_wait, 40, "the budget of 16 MiB is used up")
            self.assertEqual(server.node.put("small", b"v").status, 201)
            self.assert_within_bound(server)

    def test_the_default_number_of_loops_follows_cpu_affinity(self):
        server = self.server(loops=None)
        self.launch(server, preexec_fn=lambda: os.sched_setaffinity(0, [min(os.sched_getaffinity(0))]))
        self.wait_for_log(server, " loops=1 ")


class LogReader(ProcessTest):
    def test_a_node_outlives_the_reader_of_its_log(self):
        server = self.server()
        reader, writer = os.pipe()
        os.close(reader)
        self.launch(server, stdout=writer, stderr=writer)
        os.close(writer)
        self.assertEqual(server.node.put("k", b"v").status, 201)
        wait_until(lambda: self.metric(server, "ouro_log_lines_dropped_total") > 0, WAIT, "drops are counted")
        self.assertEqual(server.stop(), 0)

    def test_a_node_serves_and_stops_while_the_reader_of_its_log_stalls(self):
        server = self.server()
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, b"x" * 4096)
        os.set_blocking(writer, True)
        self.launch(server, stdout=writer, stderr=writer)
        os.close(writer)
        self.assertEqual(server.node.put("k", b"v").status, 201)
        self.assertIn(b"process limits", server.node.ask("GET", "/v1/log").body)
        self.assertEqual(server.stop(), 0)


class Volumes(ProcessTest):
    def open_paths(self, top):
        return [path for path in (top, *top.rglob("*")) if path.lstat().st_mode & 0o077]

    def test_group_and_other_permissions_are_removed_at_every_start(self):
        server = self.server()
        server.directory.mkdir()
        server.directory.chmod(0o755)
        self.launch(server)
        server.node.put("k", b"kept")
        self.assertEqual(server.stop(), 0)
        for path in (server.directory, *server.directory.rglob("*")):
            path.chmod(0o2770 if path.is_dir() else 0o660)
        self.launch(server)
        self.assertEqual(server.node.get("k").body, b"kept")
        self.assertEqual(server.stop(), 0)
        self.assertEqual(self.open_paths(server.directory), [])

    def test_a_directory_with_other_files_is_left_unchanged(self):
        server = self.server()
        server.directory.mkdir()
        notes = server.directory / "notes.txt"
        notes.write_text("not the node's")
        server.directory.chmod(0o755)
        notes.chmod(0o644)
        self.launch(server)
        self.wait_for_log(server, "it also holds notes.txt")
        self.assertEqual(server.stop(), 0)
        self.assertEqual(self.open_paths(server.directory), [server.directory, notes])

    @unittest.skipUnless(os.geteuid() == 0, "needs root to run the node as another user")
    def test_an_unprivileged_node_starts_on_a_volume_that_belongs_to_root(self):
        server = self.server()
        binary = shutil.copy(cluster.OURO, self.top / "ouro")
        os.chmod(binary, 0o755)
        self.top.chmod(0o711)
        (server.directory / "lost+found").mkdir(mode=0o700, parents=True)
        server.directory.chmod(0o755)
        refused = subprocess.run([binary, *server.arguments], user=NOBODY, group=NOBODY, extra_groups=[], cwd="/",
                                 capture_output=True, text=True, timeout=WAIT, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(f"chown {NOBODY} {server.directory}", refused.stderr)
        os.chown(server.directory, 0, NOBODY)
        server.directory.chmod(0o2770)
        self.launch(server, binary=binary, user=NOBODY, group=NOBODY, extra_groups=[], cwd="/")
        self.assertEqual(server.node.put("k", b"v").status, 201)
        self.wait_for_log(server, "it belongs to user 0")
        self.assertEqual(stat.S_IMODE((server.directory / "data").stat().st_mode), 0o700)

    def test_files_named_on_the_command_line_may_be_symbolic_links(self):
        server = self.server()
        (self.top / "real.toml").write_text("slow_request_ms = 1234\nhttp_names = []\n")
        link = self.top / "link.toml"
        link.symlink_to("real.toml")
        self.launch(server, "--config", str(link))
        self.assertIn(b"1234", server.node.ask("GET", "/v1/config").body)
        put = cluster.run_ouro("put", "test", "k", f"@{link}", "--node", f"127.0.0.1:{server.node.port}")
        self.assertEqual(put.returncode, 0, put.stderr)


class Shutdown(ProcessTest):
    def begin(self, server, method, target, body=None, **headers):
        """Sends a request on a connection that the node has already accepted."""
        wire = self.connect(server)
        wire.request("GET", "/livez")
        wire.getresponse().read()
        wire.request(method, target, body, headers)
        return wire

    def stop_cleanly(self, server):
        server.node.disconnect()
        server.process.send_signal(signal.SIGTERM)
        self.assertEqual(server.process.wait(WAIT), 0, server.text())
        self.assertIn("node stopped", server.text())

    def test_watches_and_event_streams_end_without_using_the_drain_time(self):
        server = self.server(loops=2)
        server.start("--drain-seconds", "3600")
        self.assertLess(server.node.ask("PUT", "/v1/buckets/w", '{"watch":true}').status, 300)
        polls = [self.begin(server, "GET", "/v1/watch/w?feed=longpoll&timeout=600000") for _ in range(4)]
        watch = self.begin(server, "GET", "/v1/watch/w").getresponse()
        events = self.begin(server, "GET", "/v1/events").getresponse()
        self.stop_cleanly(server)
        for poll in polls:
            self.assertIn("cursor", json.loads(poll.getresponse().read()))
        self.assertIn(b"event: cursor", watch.read())
        self.assertIn(b"event: bye", events.read())

    def start_list(self, drain_seconds):
        """A streamed list that is larger than the socket buffers, and that the client does not read."""
        server = self.server()
        server.start("--drain-seconds", str(drain_seconds))
        for number in range(32):
            self.assertEqual(server.node.put(f"k{number}", b"v" * MIB, query="?timeout=60000").status, 201)
        wire = self.begin(server, "GET", "/v1/kv/test?values=1&timeout=60000", Accept="application/x-ndjson")
        response = wire.getresponse()
        self.assertEqual(response.status, 200)
        return server, response

    def test_a_list_in_progress_is_completed_within_the_drain_time(self):
        server, response = self.start_list(3600)
        server.process.send_signal(signal.SIGTERM)
        wait_until(lambda: self.metric(server, "process_open_fds") < 0, WAIT, "the listener closes")
        self.assertEqual(len(response.read().splitlines()), 32)
        self.assertEqual(server.process.wait(WAIT), 0)

    def test_a_list_and_an_upload_that_outlast_the_drain_time_do_not_end_cleanly(self):
        server, response = self.start_list(0)
        upload = self.begin(server, "PUT", "/v1/kv/test/half", b"x" * 100, **{"Content-Length": str(MIB)})
        self.stop_cleanly(server)
        self.assertRaises((http.client.IncompleteRead, ConnectionError), response.read)
        self.assertRaises(ConnectionError, upload.getresponse)

    def test_a_wait_for_hint_delivery_holds_up_neither_its_node_nor_a_peer(self):
        servers = [self.server(name) for name in "abc"]
        servers[0].start("--drain-seconds", "3600")
        for server in servers[1:]:
            server.start("--join", servers[0].peer, "--drain-seconds", "3600")
        cluster.commit_staged(servers[0].node)
        servers[2].stop(signal.SIGKILL)
        sync = self.begin(servers[0], "POST", "/v1/hints/sync", '{"target":"c","timeout_ms":3600000}')
        self.assertEqual(servers[0].node.put("k", b"v", query="?timeout=60000").status, 201)
        self.stop_cleanly(servers[1])
        self.stop_cleanly(servers[0])
        self.assertTrue(json.loads(sync.getresponse().read())["retryable"])

    def test_a_long_request_of_a_peer_does_not_hold_up_the_shutdown(self):
        """At this rate, the scrub's checksums of one arc take a minute."""
        servers = [self.server(name) for name in "ab"]
        members = "".join(f'[[node]]\nid = {number}\nname = "{server.name}"\nhost = "127.0.0.1"\n'
                          f"http_port = {server.node.port}\npeer_port = {server.node.port + 1}\n"
                          for number, server in enumerate(servers, 1))
        for server in servers:
            config = self.top / f"{server.name}.toml"
            config.write_text(f'self = "{server.name}"\n[cluster]\nid = "a1"\narcs = 2\nn = 2\n{members}')
            server.arguments = ["serve", "--config", str(config), "--data-dir", str(server.directory), "--loops", "1"]
            server.launch("--transfer-mib-per-second", "1")
        wait_until(lambda: all(server.is_ready() for server in servers), WAIT, "ready")
        self.assertLess(servers[0].node.ask("PUT", "/v1/buckets/test", '{"placement":"/"}').status, 300)
        for number in range(60):
            self.assertEqual(servers[0].node.put(f"k/{number}", os.urandom(MIB), query="?timeout=60000").status, 201)

        def bytes_read():
            return max(int(pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()[1]) for server in servers)

        address = f"127.0.0.1:{servers[0].node.port}"
        started = cluster.run_ouro("scrub", "start", "--kind", "replicas", "--node", address)
        self.assertEqual(started.returncode, 0, started.stderr)
        before = bytes_read()
        wait_until(lambda: bytes_read() > before + 2 * MIB, WAIT, "the scrub reads values")
        for server in reversed(servers):
            self.stop_cleanly(server)


if __name__ == "__main__":
    cluster.main()
