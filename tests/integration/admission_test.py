#!/usr/bin/env python3
"""A crowd of clients with batches: the node's memory stays within its bound, and abandoned requests are not begun."""
import collections
import http.client
import json
import pathlib
import resource
import socket

import cluster
import process_test
from cluster import wait_until

MIB = 1 << 20
CLIENTS = 600
CONNECTION_ALLOWANCE = 64 << 10


def batch(client, count):
    puts = [{"op": "put", "bucket": "b", "key": f"{client}/{number}", "value": "v"} for number in range(count)]
    body = json.dumps({"ops": puts}, separators=(",", ":"))
    return f"POST /v1/batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def memory(server, name):
    return int(pathlib.Path(f"/proc/{server.process.pid}/status").read_text().split(name + ":")[1].split()[0]) * 1024


class Admission(process_test.ProcessTest):
    def setUp(self):
        super().setUp()
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.process = self.server()
        self.process.start("--memory-mib", "256")

    def send_together(self, requests, half_close=False):
        """The responses, as status and body. The last bytes of all requests arrive at nearly the same time."""
        node = self.process.node
        wires = [self.enterContext(socket.create_connection((node.host, node.port), 60)) for _ in requests]
        for wire, request in zip(wires, requests):
            wire.sendall(request[:-1])
        for wire, request in zip(wires, requests):
            wire.sendall(request[-1:])
            if half_close:
                wire.shutdown(socket.SHUT_WR)
        responses = []
        for wire in wires:
            with http.client.HTTPResponse(wire) as response:
                response.begin()
                responses.append((response.status, response.read()))
        return responses

    def skip_if_sanitized(self):
        if self.is_sanitized(self.process):
            self.skipTest("sanitizers multiply memory use")

    def test_a_burst_of_batches_stays_within_the_memory_bound(self):
        self.skip_if_sanitized()
        responses = self.send_together([batch(client % 20, 700) for client in range(CLIENTS)])
        statuses = collections.Counter(status for status, _ in responses)
        self.assertIn(set(statuses), ({200}, {200, 503}))
        bound = self.metric(self.process, "ouro_memory_bound_bytes") + CLIENTS * CONNECTION_ALLOWANCE
        self.assertLess(memory(self.process, "VmHWM"), bound, statuses)

    def test_slow_uploads_leave_room_for_the_bodies_of_another_bucket(self):
        node = self.process.node
        for number in range(40):  # the budget is 32 MiB
            wire = self.enterContext(socket.create_connection((node.host, node.port), 60))
            wire.sendall(f"PUT /v1/kv/slow/{number}?timeout=30000 HTTP/1.1\r\nHost: localhost\r\n"
                         f"Content-Length: {MIB}\r\n\r\n".encode() + bytes(1000))
        other = http.client.HTTPConnection(node.host, node.port, timeout=60)
        self.addCleanup(other.close)
        other.request("PUT", "/v1/kv/other/k?timeout=3000", bytes(MIB))
        self.assertEqual(other.getresponse().status, 201)

    def test_memory_returns_to_the_system_after_a_burst(self):
        self.skip_if_sanitized()
        before = memory(self.process, "RssAnon")
        node, wires = self.process.node, []
        head = b"PUT /v1/kv/b/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 16000\r\n\r\n"
        for _ in range(3000):  # each holds its buffers and an unfinished body
            wires.append(self.enterContext(socket.create_connection((node.host, node.port), 60)))
            wires[-1].sendall(head + bytes(15999))
        wait_until(lambda: memory(self.process, "RssAnon") > before + 80 * MIB, 30, "the node has grown")
        for wire in wires:
            wire.close()
        wait_until(lambda: memory(self.process, "RssAnon") < before + 64 * MIB, 60, "the node has shrunk")

    def test_a_half_closed_request_is_served_alone_and_not_begun_in_a_standing_queue(self):
        self.assertEqual(self.send_together([batch("alone", 1000)], half_close=True)[0][0], 200)
        responses = self.send_together([batch(client, 700) for client in range(CLIENTS)], half_close=True)
        rejected = [client for client, (status, _) in enumerate(responses) if status == 503]
        self.assertGreater(len(rejected), CLIENTS / 4)
        for client in rejected:
            self.assertEqual(json.loads(responses[client][1])["code"], "overloaded")
            self.assertEqual(self.process.node.get(f"{client}/0", "b").status, 404)


if __name__ == "__main__":
    cluster.main()
