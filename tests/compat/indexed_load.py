"""A client that writes with session keys to an indexed bucket, a counter and a strong document."""
import time
from typing import Any

import servers
from servers import Server
from strong_load import BANK, RetryingClient
from typed_load import is_stale_epoch

RANKED, INDEX = "ranked", "by-rank"
COUNTER, STRONG_DOCUMENT = "/v1/kv/counter/steps", f"/v1/kv/{BANK}/progress"
KEYS = 8


def create_bucket(nodes: list[Server]) -> None:
    servers.set_bucket(nodes, RANKED, {"type": "document", "sloppy": False})
    servers.create_index(nodes, RANKED, INDEX, {"fields": ["-rank"]})


class IndexedClient(RetryingClient):
    """The only writer of its keys. Each step moves one key to the top of the index, and counts itself."""

    kinds = ("indexed",)

    def __init__(self, index: int, load: Any) -> None:
        super().__init__(index, load)
        self.keys = [f"key{slot}" for slot in range(KEYS)]
        self.ranks: dict[str, int] = {}
        self.steps, self.session, self.birth = 0, 1, 0

    def is_retryable(self, response: servers.cluster.Answer) -> bool:
        return super().is_retryable(response) or is_stale_epoch(response)

    def idempotency_headers(self, retried: bool) -> dict[str, str]:
        return {"Idempotency-Key": f"o1.{self.session:016x}.{self.birth}", **({"Ouro-Retry": "1"} if retried else {})}

    def write(self, node: Server, method: str, target: str, document: object = None) -> tuple[Server, bool]:
        """Returns the node that responded, and whether it took a retry."""
        self.birth = max(self.birth + 1, time.time_ns() // 1000)
        response, node, retried = self.send(node, method, target, document)
        assert response.status < 300, f"{method} {target} on {node.name}: {response!r}"
        if retried:
            self.session += 1
        return node, retried

    def step(self, node: Server) -> None:
        self.steps += 1
        slot = self.random.randrange(KEYS)
        node, retried = self.write(node, "PATCH", f"/v1/kv/{RANKED}/{self.keys[slot]}?renew=true", {"rank": self.steps})
        self.ranks[self.keys[slot]] = self.steps
        if retried:  # a delayed attempt could win over a later patch of this key
            self.keys[slot] = f"key{slot}-{self.steps}"
        for target in (f"{COUNTER}?add=1", f"{STRONG_DOCUMENT}?add=1&field=steps"):
            node, _ = self.write(node, "POST", target)
        self.check(node)
        self.succeeded[node.name, "indexed"] += 1

    def ranking(self, node: Server, query: str) -> list[tuple[str, int]]:
        found, body = [], {"limit": KEYS}
        while True:
            response = self.send(node, "POST", f"/v1/query/{RANKED}/{INDEX}{query}", body)[0]
            assert response.status == 200, f"a query on {node.name}: {response!r}"
            page = response.json()
            found += [(item["key"], item["document"]["rank"]) for item in page["items"]]
            if not page["more"]:
                return found
            body["cursor"] = page["cursor"]

    def check(self, node: Server, query: str = "") -> None:
        for name, found, expected in (
                ("ranking", self.ranking(node, query), sorted(self.ranks.items(), key=lambda item: -item[1])),
                ("step counter", self.send(node, "GET", COUNTER + query)[0].json(), self.steps),
                ("strong document", self.send(node, "GET", STRONG_DOCUMENT)[0].json(), {"steps": self.steps})):
            self.require(found == expected, f"the {name} on {node.name} is {found}, not {expected}")

    def verify(self, node: Server) -> None:
        self.check(node, "?r=1")
