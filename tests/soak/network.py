"""The soak's private network: cuts between addresses, and a load balancer."""
import contextlib
import itertools
import os
import random
import select
import socket
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

from harness import tool

# When the first process of a PID namespace ends, the kernel kills the others, so no node outlives the soak.
UNSHARE = ["unshare", "--user", "--map-root-user", "--mount", "--net", "--pid", "--mount-proc", "--kill-child"]
# On loopback all connections come from 127.0.0.1. This gives a node's connections its own address.
CONNECT_SOURCE = """
#include <arpa/inet.h>
int connect(int file, const struct sockaddr* to, socklen_t size) {
  struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr = {inet_addr(getenv("OURO_BIND"))}};
  if (to->sa_family == AF_INET && bind(file, (struct sockaddr*)&from, sizeof from) != 0) return -1;
  return syscall(SYS_connect, file, to, size);
}
"""


def enter_namespaces():
    """Runs this program again in namespaces of its own, where it may mount and route without being root."""
    if "OURO_SOAK_UNSHARED" not in os.environ:
        if subprocess.run([*UNSHARE, "true"], check=False).returncode:
            sys.exit("the soak needs user namespaces: allow them, or run it as root")
        os.execvpe("unshare", [*UNSHARE, sys.executable, "-B", *sys.argv], {**os.environ, "OURO_SOAK_UNSHARED": "1"})
    os.environ["PATH"] += ":/usr/sbin"  # for tc
    tool("ip", "link", "set", "lo", "up")
    # Local addresses are normally looked up before any other rule applies.
    tool("ip", "rule", "add", "priority", 100, "lookup", "local")
    tool("ip", "rule", "delete", "priority", 0)


@contextlib.contextmanager
def partition(side, other_side, peer_port_only=False):
    """Drops all packets between two lists of machines, or only those to the peer ports of `side`.

    Open connections fall silent, and are not reset."""
    def selectors(machine, other):
        inward = f"from {other.host} to {machine.host}"
        if peer_port_only:
            return [f"{inward} ipproto 6 dport {machine.node.port + 1}"]
        return [inward, f"from {machine.host} to {other.host}"]

    def change(verb):
        rules = (f"rule {verb} priority {priority} {selector} unreachable\n"
                 for pair in itertools.product(side, other_side) for selector in selectors(*pair))
        tool("ip", "-batch", "-", input="".join(rules).encode())

    priority = 50 if peer_port_only else len(side)  # keeps the rules of concurrent partitions distinct
    change("add")
    try:
        yield
    finally:
        change("delete")


@contextlib.contextmanager
def narrow_links(nodes: list[Any], mbit: int) -> Iterator[None]:
    """Limits what reaches the peer port of each node, behind a queue of 50 ms. Only one block may run at a time."""
    commands = ["qdisc add dev lo root handle 1: htb"]
    for number, node in enumerate(nodes, 1):
        commands += [f"class add dev lo parent 1: classid 1:{number} htb rate {mbit}mbit "
                     "burst 128k cburst 128k quantum 65536",
                     f"qdisc add dev lo parent 1:{number} bfifo limit {mbit * 6250 + (128 << 10)}",
                     f"filter add dev lo parent 1: protocol ip u32 match ip dst {node.host} "
                     f"match ip dport {node.port + 1} 0xffff flowid 1:{number}"]
    tool("tc", "-batch", "-", input="\n".join([*commands, ""]).encode())
    try:
        yield
    finally:
        tool("tc", "qdisc", "delete", "dev", "lo", "root")


class Balancer(socketserver.ThreadingTCPServer):
    """Passes TCP through to a machine whose health check passes, as the manual's HAProxy does."""
    daemon_threads = True

    def __init__(self, machines):
        super().__init__(("127.0.0.1", 0), None)
        self.machines, self.port = machines, self.server_address[1]
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        machine = random.choice([each for each in self.machines if each.serving] or self.machines)
        with contextlib.suppress(OSError), socket.create_connection((machine.host, machine.node.port)) as server:
            other_end = {request: server, server: request}
            for end in other_end:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select(list(other_end), [], [])[0]:
                    if not (part := end.recv(1 << 18)):
                        return
                    other_end[end].sendall(part)
