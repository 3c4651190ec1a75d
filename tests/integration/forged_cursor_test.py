#!/usr/bin/env python3
"""Watch cursors with a valid checksum that name boots which never ran."""
import base64
import ctypes
import re

from cluster import ClusterTest, main, wait_until

POLL = "/v1/watch/watched?feed=longpoll"
MARK_SIZE = 8
CURSOR_SEED = 0x66656564
TIMED_BOOT_MIN = 1 << 24


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def decode(token):
    return base64.urlsafe_b64decode(token + "==")


def forge(cursor, boots):
    """A version 1 cursor whose arc 0 has the first dot of each of these boots of node 1."""
    head = re.match(rb".(.{4}(?:[\x80-\xff]*[\x00-\x7f]){4})", decode(cursor[MARK_SIZE:]), re.DOTALL)[1]
    actors = varint(len(boots)) + b"".join(b"\1" + varint(boot) for boot in boots)
    content = b"\1" + head + actors + b"\0\1\1" + b"\2" * len(boots)
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.argtypes, xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    checksum = xxh3(content, len(content), CURSOR_SEED).to_bytes(8, "little")[:4]
    return cursor[:MARK_SIZE] + base64.urlsafe_b64encode(content + checksum).decode().rstrip("=")


class ForgedCursor(ClusterTest):
    size = 1

    def test_a_cursor_that_skips_many_closed_boots_is_too_old(self):
        node = self.cluster.nodes[0]
        self.assertEqual(node.ask("PUT", "/v1/buckets/watched", '{"watch":true}').status, 201)
        issued = node.ask("GET", POLL + "&timeout=1000").json()["cursor"]
        node.put("k", b"v", bucket="watched")
        self.cluster.kill(node.name)
        self.cluster.start_node(node.name)

        def begins_with_timed_boot():
            return decode(node.get("k", bucket="watched").headers["ouro-context"])[11] >= 128

        wait_until(begins_with_timed_boot, 120, "the first boot is closed", interval=1)
        for boots in ((1, 50_000), (1, TIMED_BOOT_MIN - 1), (1, TIMED_BOOT_MIN), (TIMED_BOOT_MIN - 1,)):
            self.assert_problem(node.ask("GET", f"{POLL}&since={forge(issued, boots)}"), 410, "cursor_too_old")
        self.assertEqual([event["key"] for event in node.ask("GET", f"{POLL}&since={issued}").json()["events"]], ["k"])


if __name__ == "__main__":
    main()
