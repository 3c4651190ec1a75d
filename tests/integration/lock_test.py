#!/usr/bin/env python3
"""`ouro lock`: mutual exclusion, signals, renewals and the loss of the lease."""
import os
import pathlib
import pty
import signal
import socket
import subprocess
import threading

import cluster
from cluster import ClusterTest, has_open_files, wait_until

SECONDS = 60
# A command whose child ignores TERM. It writes the ids of both to the file "pids".
STUBBORN = "(trap '' TERM; while :; do sleep 1; done) & echo $$ $! > pids.new; mv pids.new pids; wait"
# Workers in the command's group, in a session of their own, and orphaned. Each ends once "done" exists.
WORKER = "sh -c 'echo $$ >> pids; until [ -e done ]; do sleep 0.1; done'"
WORKERS = f"{WORKER} & setsid {WORKER} & (setsid {WORKER} &); "


class Relay:
    """Forwards connections to a node until it hangs; from then on it accepts them and stays silent."""

    def __init__(self, node):
        self.node, self.hangs, self.sockets = node, False, [socket.create_server(("127.0.0.1", 0))]
        self.address = f"127.0.0.1:{self.sockets[0].getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        try:
            while True:
                pair = [self.sockets[0].accept()[0], socket.create_connection((self.node.host, self.node.port))]
                self.sockets += pair
                for ends in (pair, pair[::-1]):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()
        except OSError:  # closed
            pass

    def copy(self, source, target):
        try:
            while (data := source.recv(65536)) and not self.hangs:
                target.sendall(data)
        except OSError:  # closed
            pass

    def close(self):
        for each in self.sockets:
            each.close()


class Lock(ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = cls.cluster.nodes[0]
        cls.address = f"{cls.node.host}:{cls.node.port}"
        made = cls.node.ask("PUT", "/v1/buckets/jobs", '{"conflict":"strong"}')
        assert made.status == 201, made

    def setUp(self):
        self.name = self._testMethodName
        self.folder = pathlib.Path(self.temporary) / self.name
        self.folder.mkdir()

    def start(self, script, *options, nodes=None, **more):
        ouro = str(pathlib.Path(cluster.OURO).resolve())
        process = subprocess.Popen(
            [ouro, "lock", "jobs", self.name, *options, "--", "sh", "-c", script], cwd=self.folder,
            env={**os.environ, "OURO": ouro, "OURO_NODE": nodes or self.address}, stdin=subprocess.DEVNULL,
            preexec_fn=lambda: [signal.signal(each, signal.SIG_DFL) for each in (signal.SIGINT, signal.SIGHUP)], **more)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def relay(self):
        relay = Relay(self.node)
        self.addCleanup(relay.close)
        return relay

    def holder(self):
        answer = self.node.ask("GET", f"/v1/locks/jobs/{self.name}")
        return answer.json() if answer.status == 200 else None

    def await_file(self, name):
        wait_until((self.folder / name).exists, SECONDS, f"the command writes {name}")
        return (self.folder / name).read_text()

    def assert_ends_with_its_group(self, process, pids):
        self.assertEqual(process.wait(SECONDS), 4)
        wait_until(lambda: not any(map(has_open_files, pids.split())), 10, "the whole group is gone")

    def test_the_command_gets_the_fence_and_its_exit_code_is_returned(self):
        script = '"$OURO" put jobs fenced v --fence "$OURO_FENCE" && echo "$OURO_FENCE" > fence && exit 9'
        self.assertEqual(self.start(script).wait(SECONDS), 9)
        self.assertIsNone(self.holder())
        late = self.node.put("fenced", b"late", bucket="jobs", If_Fence=self.await_file("fence").strip())
        self.assert_problem(late, 412, "fenced")
        self.assertEqual(self.start("[ a,b = a,b ]").wait(SECONDS), 0)
        self.assertEqual(self.start("kill -KILL $$").wait(SECONDS), 128 + signal.SIGKILL)

    def test_a_name_with_slashes_dots_and_colons_is_locked_and_fenced_as_it_is(self):
        script = ('"$OURO" put jobs named v --fence "$OURO_FENCE" && "$OURO" del jobs named --fence "$OURO_FENCE" && '
                  '"$OURO" lease show jobs "$OURO_LEASE" > lease')
        for self.name in ("db:main/backup", "..", "/a//../b/", "a:0000100000000001"):
            self.assertEqual(self.start(script).wait(SECONDS), 0, self.name)
            self.assertEqual(self.await_file("lease").split()[-1], self.name)

    def test_times_take_units_and_the_command_inherits_the_connection(self):
        def lock(*flags):
            return cluster.run_ouro("lock", "jobs", self.name, "--node", self.address, *flags, "--",
                                    cluster.OURO, "lock", "jobs", self.name, "--wait", "0", "--", "true")

        done = lock("--ttl", "1m", "--wait", "30s")
        self.assertEqual((done.returncode, b"is held by another lease" in done.stderr), (4, True), done.stderr)
        done = lock("--ttl", "0")
        self.assertEqual((done.returncode, b"--ttl" in done.stderr), (2, True), done.stderr)

    def test_each_run_has_its_own_lease_and_runs_alone(self):
        script = 'mkdir inside && echo "$OURO_LEASE" >> leases && sleep 0.2 && rmdir inside'
        runs = [self.start(script) for _ in range(4)]
        self.assertEqual([run.wait(SECONDS) for run in runs], [0] * 4)
        self.assertEqual(len(set(self.await_file("leases").split())), 4)

    def test_a_waiter_that_gives_up_leaves_the_queue(self):
        self.start("touch started; exec sleep 600")
        self.await_file("started")
        for wait in ("0", "1"):
            self.assertEqual(self.start("touch ran", "--wait", wait).wait(SECONDS), 4)
        waiter = self.start("touch ran")
        wait_until(lambda: self.holder()["waiters"] == 1, SECONDS, "the waiter is queued")
        waiter.terminate()
        self.assertEqual(waiter.wait(SECONDS), 128 + signal.SIGTERM)
        self.assertEqual(self.holder()["waiters"], 0)
        self.assertFalse((self.folder / "ran").exists())

    def test_signals_reach_the_group_and_the_lock_outlasts_the_command(self):
        for name in ("TERM", "INT", "HUP"):
            inner = (f"trap 'touch got{name}; until [ -e done{name} ]; do sleep 0.1; done; exit 7' {name}; "
                     f"touch ready{name}; while :; do sleep 0.1; done")
            process = self.start(f'trap : {name}; sh -c "{inner}"; exit $?')
            self.await_file("ready" + name)
            process.send_signal(getattr(signal, "SIG" + name))
            self.await_file("got" + name)
            self.assertIsNotNone(self.holder())
            (self.folder / f"done{name}").touch()
            self.assertEqual(process.wait(SECONDS), 7)
            self.assertIsNone(self.holder())

    def start_workers(self, rest, *options, **more):
        """The process, and the ids of its three workers."""
        for name in ("pids", "done"):
            (self.folder / name).unlink(missing_ok=True)
        self.addCleanup((self.folder / "done").touch)
        process = self.start(WORKERS + rest, *options, **more)
        wait_until(lambda: len(self.await_file("pids").split()) == 3, SECONDS, "the workers start")
        return process, self.await_file("pids").split()

    def test_the_lock_is_kept_for_the_workers_that_outlive_the_command(self):
        for ending, code in (("exit 3", 3), ("kill -KILL $$", 128 + signal.SIGKILL)):
            process, pids = self.start_workers(ending, stderr=subprocess.PIPE, text=True)
            with process.stderr:
                self.assertRegex(process.stderr.readline(), "is kept until these processes end.*--command-only")
                self.assertEqual(self.start("true", "--wait", "0").wait(SECONDS), 4)
                (self.folder / "done").touch()
                self.assertEqual(process.wait(SECONDS), code)
            self.assertEqual((self.holder(), any(map(has_open_files, pids))), (None, False))

    def test_command_only_releases_the_lock_and_leaves_daemons_running(self):
        process, pids = self.start_workers("exit 3", "--command-only")
        self.assertEqual(process.wait(SECONDS), 3)
        self.assertEqual((self.holder(), all(map(has_open_files, pids))), (None, True))
        (self.folder / "done").touch()
        wait_until(lambda: not any(map(has_open_files, pids)), SECONDS, "the workers end")

    def test_command_only_still_ends_the_workers_of_an_interrupted_command(self):
        process, pids = self.start_workers("wait", "--command-only")
        process.send_signal(signal.SIGINT)
        process.wait(SECONDS)
        self.assertEqual((self.holder(), any(map(has_open_files, pids))), (None, False))

    def test_no_worker_is_left_when_a_signal_has_freed_the_lock(self):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGKILL):
            for send in (os.kill, os.killpg):
                with self.subTest(number=number, send=send):
                    process, pids = self.start_workers("wait", "--ttl", "600", start_new_session=True)
                    send(process.pid, number)
                    wait_until(lambda: self.holder() is None, SECONDS, "the lock is released")
                    self.assertFalse(any(map(has_open_files, pids)))

    def test_no_worker_is_left_when_the_process_that_renews_is_killed(self):
        process, pids = self.start_workers("echo $PPID > parent.new; mv parent.new parent; wait")
        os.kill(int(self.await_file("parent")), signal.SIGKILL)
        self.assertEqual(process.wait(SECONDS), 128 + signal.SIGKILL)
        self.assertFalse(any(map(has_open_files, pids)))

    def test_a_revoked_lease_ends_the_workers_outside_the_group(self):
        process, pids = self.start_workers("exit 0", "--ttl", "4")
        self.assertEqual(self.node.ask("DELETE", f"/v1/leases/jobs/{self.holder()['lease']}").status, 204)
        self.assert_ends_with_its_group(process, " ".join(pids))

    def test_the_command_reads_the_terminal_and_ctrl_c_ends_its_workers(self):
        for rest, code in (("wait", 128 + signal.SIGINT), ("exit 0", 0)):
            (self.folder / "pids").unlink(missing_ok=True)
            ouro, script = pathlib.Path(cluster.OURO).resolve(), f"read line && {{ {WORKERS} {rest}; }}"
            pid, terminal = pty.fork()
            if pid == 0:
                os.chdir(self.folder)
                signal.signal(signal.SIGINT, signal.SIG_DFL)
                os.execv(ouro, [ouro, "lock", "jobs", self.name, "--node", self.address, "--", "sh", "-c", script])
            self.addCleanup(os.close, terminal)
            os.write(terminal, b"go\n")
            wait_until(lambda: len(self.await_file("pids").split()) == 3, SECONDS, "the workers start")
            shown = b""
            while code == 0 and b"is kept" not in shown:
                shown += os.read(terminal, 4096)
            os.write(terminal, b"\x03")
            wait_until(lambda: not has_open_files(pid), SECONDS, "ouro lock exits")
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), code)
            self.assertEqual((self.holder(), any(map(has_open_files, self.await_file("pids").split()))), (None, False))

    def test_a_revoked_lease_ends_the_whole_group(self):
        process = self.start(STUBBORN, "--ttl", "4")
        pids = self.await_file("pids")
        self.assertEqual(self.node.ask("DELETE", f"/v1/leases/jobs/{self.holder()['lease']}").status, 204)
        self.assert_ends_with_its_group(process, pids)

    def test_the_holder_stops_by_itself_if_no_renewal_is_answered(self):
        relay = self.relay()
        process = self.start(STUBBORN, "--ttl", "4", nodes=relay.address)
        pids = self.await_file("pids")
        relay.hangs = True
        self.assert_ends_with_its_group(process, pids)

    def test_a_hung_renewal_is_retried_on_another_node(self):
        relay = self.relay()
        process = self.start("touch started; sleep 8", "--ttl", "6", nodes=f"{relay.address},{self.address}")
        self.await_file("started")
        relay.hangs = True
        self.assertEqual(process.wait(SECONDS), 0)


if __name__ == "__main__":
    cluster.main()
