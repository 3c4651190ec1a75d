"""The writes with session keys in a golden cluster, and their checks."""
import json
import secrets
from typing import Any

import servers
from golden_types import PLACES
from servers import Server

BUCKETS = {f"retried-{name}": name for name in ("value", "document", "counter")}
# The number of writes of each key. A key remembers 256 sessions, so the key `table` has forgotten its first.
WRITES = {"table": 260, "log": 3, "hint": 3}


def send(node: Server, bucket: str, key: str, number: int, headers: dict[str, str]) -> servers.cluster.Answer:
    """Write `number` of a key, counted from 1. Afterwards the key holds that number."""
    target = f"/v1/kv/{bucket}/{key}"
    if BUCKETS[bucket] == "counter":
        return node.ask("POST", f"{target}?add=1", None, headers)
    return node.ask("PUT" if BUCKETS[bucket] == "value" else "PATCH", target, json.dumps({"n": number}), headers)


def cluster_time(node: Server) -> str:
    batch = {"ops": [{"op": "get", "bucket": "plain", "key": "absent"}]}
    return node.ask("POST", "/v1/batch", json.dumps(batch), servers.JSON).headers["ouro-time"]


def create_buckets(nodes: list[Server]) -> None:
    for bucket, name in BUCKETS.items():
        servers.set_bucket(nodes, bucket, {"type": name})


def write_sessions(node: Server, place: str) -> dict[str, Any]:
    """Each write has its own session. Returns the first and the last two writes of each key."""
    recorded = []
    for bucket in BUCKETS:
        for number in range(1, WRITES[place] + 1):
            session_key = f"o1.{secrets.token_hex(8)}.{cluster_time(node)}"
            response = send(node, bucket, place, number, {"Idempotency-Key": session_key})
            assert response.status < 300, (bucket, place, response)
            if number == 1 or number > WRITES[place] - 2:
                recorded.append({"bucket": bucket, "number": number, "session_key": session_key,
                                 "etag": response.headers.get("etag")})
    return {f"{place}_sessions": recorded}


class SessionChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_a_retry_with_a_session_key_succeeds_if_it_is_remembered_and_is_never_applied(self) -> None:
        node = self.nodes[2]
        for place in PLACES:
            for write in self.expected[f"{place}_sessions"]:
                bucket, last = write["bucket"], WRITES[place]
                with self.subTest(place=place, bucket=bucket, number=write["number"]):
                    retry = send(node, bucket, place, write["number"],
                                 {"Idempotency-Key": write["session_key"], "Ouro-Retry": "1"})
                    if (place, write["number"]) == ("table", 1):
                        self.assertEqual((retry.status, retry.json()["code"]), (409, "attempt_too_old"))
                    else:
                        self.assertLess(retry.status, 300, retry)
                        if BUCKETS[bucket] == "value":
                            self.assertEqual(retry.headers["etag"], write["etag"])
                    self.assertEqual(node.call("GET", f"/v1/kv/{bucket}/{place}?r=3"),
                                     last if BUCKETS[bucket] == "counter" else {"n": last})
