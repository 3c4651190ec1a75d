"""A client that updates a document, a counter and a set, and checks every result."""
import servers
from strong_load import RetryingClient

BUCKETS = {name: {"type": name, "sloppy": False} for name in ("document", "counter", "set")}
KEYS = [f"key{number}" for number in range(16)]
NAMES_MAX = 4  # of a document's fields and a set's members, before the oldest is removed


def is_stale_epoch(response: servers.cluster.Answer) -> bool:
    return response.status == 409 and response.json()["code"] == "stale_epoch"


class TypedClient(RetryingClient):
    """The only writer of its buckets. A key's document has the fields that its set has as members."""

    kinds = ("typed",)

    def __init__(self, index, load):
        super().__init__(index, load)
        self.sums, self.names = dict.fromkeys(KEYS, 0), {key: [] for key in KEYS}
        self.retried = set()  # names that are never removed: a delayed attempt may add them again

    def is_retryable(self, response):
        return super().is_retryable(response) or is_stale_epoch(response)

    def step(self, node):
        key, amount, name = self.random.choice(KEYS), self.random.randrange(1, 1000), f"{self.requests:08}"
        removed = [each for each in self.names[key] if each not in self.retried][:-NAMES_MAX]
        for method, target, body in (("POST", f"counter/{key}?add={amount}", None),
                                     ("PATCH", f"document/{key}", {name: 1, **dict.fromkeys(removed)}),
                                     ("PATCH", f"set/{key}", {"add": [name], "remove": removed})):
            response, node, retried = self.send(node, method, f"/v1/kv/{target}", body)
            assert response.status < 300, f"{method} {target} on {node.name}: {response!r}"
            if retried:
                self.retried.add(name)
        self.sums[key] += amount
        self.names[key] = [each for each in (*self.names[key], name) if each not in removed]
        self.check(node, key)
        self.succeeded[node.name, "typed"] += 1

    def check(self, node, key, query=""):
        document, counter, page = (self.send(node, "GET", f"/v1/kv/{bucket}/{key}{query}")[0].json()
                                   for bucket in BUCKETS)
        for bucket, found, expected in (("document", list(document), self.names[key]),
                                        ("counter", counter, self.sums[key]),
                                        ("set", page.get("members"), self.names[key])):
            self.require(found == expected, f"the {bucket} {key} on {node.name} is {found}, not {expected}")

    def verify(self, node):
        for key in filter(self.names.get, KEYS):
            self.check(node, key, "?r=1&pr=1")
