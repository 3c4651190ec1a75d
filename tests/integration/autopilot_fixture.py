"""Nodes with TLS and the autopilot, and clients that remember what was acknowledged."""
import collections
import http.client
import itertools
import json
import random
import shutil
import signal
import threading
import time

import cluster
from secure_nodes import SecureNodesTest, tool

ROUTE = "/v1/cluster/autopilot"
SECONDS = 180
# The disk is empty, or 85% full while the file FULL exists, unless that gives its total and its free bytes.
# Syncs block while the file HANGING exists, and are slow while SLOW does.
DISK_SOURCE = """
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>
int statvfs64(const char* path, struct statvfs64* disk) {
  unsigned long total = 100UL << 30, room = total;
  FILE* full = fopen(getenv("FULL"), "re");
  if (full && fscanf(full, "%lu %lu", &total, &room) != 2) room = 15UL << 30;
  if (full) fclose(full);
  *disk = (struct statvfs64){.f_bsize = 1, .f_frsize = 1, .f_blocks = total, .f_bfree = room, .f_bavail = room};
  return 0;
}
int statvfs(const char* path, struct statvfs* disk) { return statvfs64(path, (struct statvfs64*)disk); }
int fstatvfs64(int file, struct statvfs64* disk) { return statvfs64("", disk); }
int fstatvfs(int file, struct statvfs* disk) { return statvfs("", disk); }
int fdatasync(int file) {
  while (access(getenv("HANGING"), F_OK) == 0) usleep(50000);
  if (getenv("SLOW") && access(getenv("SLOW"), F_OK) == 0) usleep(250000);
  return syscall(SYS_fdatasync, file);
}
"""


class Clients:
    """Write and delete plain and strong keys, and increment counters, through all running nodes."""

    def __init__(self, servers):
        self.servers, self.ending, self.numbers = servers, threading.Event(), itertools.count()
        self.keys, self.attempts, self.increments = {}, [], []
        self.threads = [threading.Thread(target=self.run) for _ in range(2)]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def run(self):
        nodes = {}
        while not self.ending.wait(0.1):
            server = random.choice([each for each in list(self.servers.values()) if each.process])
            try:
                self.operate(nodes.setdefault(server, server.node.clone()), next(self.numbers))
            except (OSError, http.client.HTTPException):
                continue  # the node is down, so nothing was acknowledged
        for node in nodes.values():
            node.disconnect()

    def operate(self, node, number):
        if number % 4 == 0:
            path = f"/v1/kv/counters/{number % 25}"
            self.attempts.append(path)
            if node.ask("POST", f"{path}?add=1").status < 300:
                self.increments.append(path)
            return
        strong, deletes = number % 4 == 1, number % 5 == 0
        path = f"/v1/kv/{'strong' if strong else 'plain'}/{number}"
        target = path + ("?consistency=strict" if deletes and not strong else "")
        value = path.encode() * 50
        if node.ask("PUT", target, value).status < 300 and (not deletes or node.ask("DELETE", target).status < 300):
            self.keys[path] = None if deletes else value


class AutopilotTest(SecureNodesTest):
    """Node number i is called "ni" and is in zone i % 3. Node 1 always runs."""

    def found(self, founders, arcs):
        tool("cc", "-shared", "-fPIC", "-x", "c", "-", "-o", self.root / "disk.so", input=DISK_SOURCE.encode())
        self.servers, self.epoch, self.reasons = {}, 0, set()
        tables = f'[cluster]\nid = "{random.getrandbits(63) + 1:016x}"\nseed = "1"\narcs = {arcs}\n'
        for number in range(1, founders + 1):
            port = self.add(number).node.port
            tables += (f'[[node]]\nid = {number}\nname = "n{number}"\nhost = "127.0.0.1"\nhttp_port = {port}\n'
                       f'peer_port = {port + 1}\nzone = "z{number % 3}"\n')
        for server in self.servers.values():
            config = self.root / f"{server.name}.toml"
            config.write_text(f'self = "{server.name}"\n{tables}')
            server.arguments = ["serve", "--config", config, "--data-dir", server.directory, "--autopilot"]
        self.first = self.servers[1].node
        self.start(*self.servers)
        self.timers()
        self.admin("bucket", "set", "counters", "type=counter")
        self.admin("bucket", "set", "strong", "conflict=strong", "shards=4")
        self.clients = Clients(self.servers)
        self.addCleanup(self.clients.stop)

    def add(self, number):
        server = self.process(f"n{number}")
        while any(abs(server.node.port - other.node.port) < 2 for other in self.servers.values()):
            server = self.process(f"n{number}")
        self.servers[number] = server
        self.addCleanup(server.stop, signal.SIGKILL)
        server.arguments += ["--zone", f"z{number % 3}", "--join", self.servers[1].peer]
        server.environment = {
            "LD_PRELOAD": self.root / "disk.so", "FULL": self.root / f"full-{number}",
            "HANGING": self.root / f"hanging-{number}", "OURO_SECURITY_DIR": self.issue(server.name),
            "OURO_LOOPS": "1", "OURO_MEMORY_MIB": "128", "OURO_MEMTABLE_MIB": "16"}
        return server

    def start(self, *numbers):
        for number in numbers:
            (self.servers.get(number) or self.add(number)).launch()
        for number in numbers:
            self.until(self.servers[number].is_ready, self.servers[number].text)

    def kill(self, *numbers):
        for number in numbers:
            self.servers[number].stop(signal.SIGKILL)

    def wipe(self, number):
        self.kill(number)
        shutil.rmtree(self.servers[number].directory)

    def admin(self, *words):
        return self.ouro(*words, *self.flags(self.servers[1]))

    def timers(self, down_after=None, stable_for=2):
        body = json.dumps({"down_after_seconds": down_after, "stable_for_seconds": stable_for})
        self.until(lambda: self.first.ask("PUT", ROUTE, body).status == 200)

    def document(self):
        return self.first.ask("GET", ROUTE).json()

    def until(self, holds, explain=None):
        end = time.monotonic() + SECONDS
        while not holds():
            if time.monotonic() > end:
                self.fail(explain() if explain else
                          self.admin("cluster", "autopilot") + self.admin("cluster", "status"))
            time.sleep(0.2)

    def acts(self, *actions):
        """Waits for each of these actions to occur after the last call of settles()."""
        self.until(lambda: set(actions) <= {each["action"] for each in self.document()["actions"]
                                            if each["epoch"] > self.epoch})

    def refuses(self, reason):
        """Waits until the refusal shows everywhere."""
        def running():
            return [server for server in self.servers.values() if server.process and server.is_ready()]

        metric = f'ouro_autopilot_refusals{{reason="{reason}"}} '.encode()
        self.until(lambda: any(each["reason"] == reason for each in self.document()["refusals"]))
        self.until(lambda: f"({reason})" in self.admin("cluster", "autopilot") and f"({reason})" in self.doctor())
        self.until(lambda: any(not server.node.ask("GET", "/metrics").body.split(metric)[1].startswith(b"0")
                               for server in running()))
        self.until(lambda: any(f"({reason})" in log.read_text() for log in self.root.glob("*/audit/*")))
        self.reasons.add(reason)

    def doctor(self):
        return cluster.run_ouro("doctor", *self.flags(self.servers[1])).stdout.decode()

    def settles(self):
        """Waits until exactly the running nodes are members, and all own arcs."""
        def is_settled():
            status, document = self.first.ask("GET", "/v1/cluster").json(), self.document()
            self.epoch = document["epoch"]
            members = {(member["name"], member["status"], member["reachable"]) for member in status["members"]}
            return (members == {(server.name, "active", True) for server in self.servers.values() if server.process}
                    and not (status["change"] or document["out"] or document["waiting"] or document["refusals"]))
        self.until(is_settled)

    def verify(self):
        """Reads every key that was acknowledged, and returns their number."""
        self.clients.stop()
        self.assertGreater(min(len(self.clients.keys), len(self.clients.increments)), 10)
        for server in self.servers.values():
            if server.process:
                self.admin("hints", "sync", server.name)
        for path, value in self.clients.keys.items():
            answer = self.first.ask("GET", path)
            self.assertEqual(None if answer.status == 404 else answer.body, value, path)
        for path, least in collections.Counter(self.clients.increments).items():
            total = int(self.first.ask("GET", path).body)
            self.assertIn(total, range(least, self.clients.attempts.count(path) + 1), path)
        return len(self.clients.keys)
