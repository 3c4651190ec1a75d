#!/usr/bin/env python3
"""Long-lived TLS 1.3 connections update their keys, and traffic continues."""
import os
import ssl
import subprocess

import cluster
from cluster import wait_until
from secure_nodes import Recorder, SecureNodesTest

VALUE = os.urandom(4 << 20)
# The handshake message has five bytes, and its record adds a content type and a tag.
KEY_UPDATE_RECORD = 5 + 1 + 16


def key_updates(stream):
    """The number of KeyUpdate messages in one direction of a connection. Every frame between nodes is longer."""
    count = position = 0
    while position + 5 <= len(stream):
        size = int.from_bytes(stream[position + 3:position + 5], "big")
        count += size == KEY_UPDATE_RECORD
        position += 5 + size
    return count


class PeerKeyUpdates(SecureNodesTest):
    def test_both_directions_between_nodes_are_updated_without_reconnecting(self):
        first, second = self.process("n1"), self.process("n2")
        recorder = Recorder([process.node.port + 1 for process in (first, second)])
        self.addCleanup(recorder.close)
        for process in (first, second):
            process.arguments += ["--security-dir", str(self.issue(process.name)), "--advertise", "127.0.0.2",
                                  "--bootstrap-expect", "2", "--join",
                                  *(f"127.0.0.2:{each.node.port + 1}" for each in (first, second))]
        first.launch()
        with open(second.log, "ab") as log:
            second.process = subprocess.Popen([cluster.OURO, *second.arguments], stdout=log, stderr=log)
        wait_until(lambda: first.is_ready() and second.is_ready(), 60, "the cluster is founded")
        self.assertEqual(first.node.ask("PUT", "/v1/buckets/single", '{"n":1}').status, 201)

        for reader, owner in ((first, second), (second, first)):
            with self.subTest(sender=owner.name):
                key = next(key for key in map(str, range(1000)) if self.owner_of(first, key) == owner.name)
                wait_until(lambda: owner.node.put(key, VALUE, bucket="single", query="?timeout=30000").status < 300,
                           60, "the value is stored")
                before = [len(stream) for stream in recorder.streams]
                for _ in range(20):
                    self.assertTrue(reader.node.get(key, "single", "?timeout=30000").body == VALUE)
                before += [0] * (len(recorder.streams) - len(before))
                [sent] = [stream for stream, size in zip(recorder.streams, before) if len(stream) - size > 1 << 20]
                self.assertIn(key_updates(sent), (1, 2))

    def owner_of(self, process, key):
        return process.node.ask("GET", f"/v1/ring/locate/single/{key}").json()["primary"]


class ClientKeyUpdates(SecureNodesTest):
    def test_a_client_reads_across_an_update(self):
        process, updates = self.process("n1"), []
        process.start("--security-dir", str(self.issue("n1")))
        self.assertLess(process.node.put("large", VALUE, query="?timeout=30000").status, 300)

        def note(_connection, direction, _version, content, message, _data):
            if content == ssl._TLSContentType.HANDSHAKE and message == ssl._TLSMessageType.KEY_UPDATE:
                updates.append(direction)

        process.node.tls._msg_callback = note
        connection = process.node.connect()
        self.addCleanup(connection.close)
        for _ in range(260):
            connection.request("GET", "/v1/kv/test/large?timeout=30000", headers=process.node.headers())
            self.assertTrue(connection.getresponse().read() == VALUE)
        self.assertEqual(updates, ["read"])


if __name__ == "__main__":
    cluster.main()
