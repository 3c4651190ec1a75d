"""The scenario for what 0.3.0 lacks: indexes, queries, session keys, strong documents and restore locks."""
import json

import servers
from observed_interface import Observer

BUCKETS = {"docs": {"type": "document"}, "hits": {"type": "counter"}, "ledger": {"conflict": "strong", "shards": 1}}
ORDER = '{"total":1}'

JSON_COMMANDS = (
    "index create docs by-total total", "index list orders", "index show orders by-tenant", "query orders by-total {}",
    "query orders by-total '{\"count\":true}'", "query orders --scan {}", "index drop docs by-total",
    "add ledger t/1 1 --field total", "patch ledger t/1 {} --renew --ttl 1h", "del docs --prefix t/2")

# name: method, target, body, headers
BAD_REQUESTS = {
    "absent index": ("POST", "/v1/query/orders/absent", "{}"),
    "other definition of an index": ("PUT", "/v1/indexes/orders/by-total", '{"fields":["other"]}'),
    "index of counters": ("PUT", "/v1/indexes/hits/i", '{"fields":["total"]}'),
    "unknown operator": ("POST", "/v1/query/orders/by-total", '{"where":{"total":{"nothing":1}}}'),
    "query without its tenant": ("POST", "/v1/query/orders/by-tenant", "{}"),
    "too many index entries": ("PUT", "/v1/kv/orders/large", json.dumps({"total": list(range(50_000))})),
    "patch of text": ("PATCH", "/v1/kv/ledger/text", "{}"),
    "old session key": ("PUT", "/v1/kv/orders/k", "v", {"Idempotency-Key": f"o1.{'1' * 16}.1"}),
    "malformed retry": ("PUT", "/v1/kv/orders/k", "v", {"Idempotency-Key": "k", "Ouro-Retry": "nothing"}),
}

EXIT_CASES = (
    "index create orders by-total total --no-wait", "index create orders by-total other", "index show orders absent",
    "index drop orders absent", "query orders absent {}", "query orders by-total {", "query ledger --scan {}",
    "query orders by-total '{\"where\":{\"total\":0}}'", "del orders --prefix absent", "del orders --prefix ''",
    "patch ledger text {}", f"patch ledger t/1 {{}} --if-match {'0' * 16}", "scan ledger --reverse")


class QueryObserver(Observer):
    """Takes one node through a fixed scenario and collects facts."""

    def observe(self) -> dict[str, set[str]]:
        servers.write_single_config(self.node)
        servers.start([self.node], self.binary)
        return self.run_stages(self.queries, self.restoring)

    def write_data(self) -> None:
        node = self.node
        for bucket, properties in BUCKETS.items():
            servers.set_bucket([node], bucket, properties)
        servers.wait_until_available([node], "ledger")
        unseen = node.get("t/1", "orders").headers["ouro-context"]
        for bucket in ("orders", "docs", "ledger"):
            for key in ("t/1", "t/2"):
                node.put(key, ORDER, bucket=bucket)
        node.put("t/1", '{"total":1.0}', bucket="orders", Ouro_Context=unseen)
        node.put("text", "v", bucket="ledger")
        servers.create_index([node], "orders", "by-total", {"fields": ["total"]})
        servers.create_index([node], "orders", "by-tenant", {"fields": ["-total"], "delimiter": "/"})

    def queries(self) -> None:
        self.write_data()
        for target in ("/v1/indexes/orders", "/v1/indexes/orders/by-tenant", "/v1/backup/buckets/orders"):
            self.request("GET", target)
        for target in ("orders/by-total", "orders", "ledger"):
            for query in ({"limit": 1}, {"count": True}):
                self.request("POST", f"/v1/query/{target}", query)
        self.request("PUT", "/v1/buckets/orders?dry_run=warnings", {"durability": "os"})
        for name, request in BAD_REQUESTS.items():
            self.error(name, *request)
        for line in EXIT_CASES:
            self.command(line)
        for line in JSON_COMMANDS:
            self.json_command(f"{line} --json")

    def restoring(self) -> None:
        self.node.call("PUT", "/v1/backup/restores/1", {"buckets": [{"name": "orders"}]})
        servers.wait_until(lambda: self.node.get("t/2", "orders").status != 200, "the bucket is locked")
        self.error("key that is being restored", "GET", "/v1/kv/orders/t/2")
        self.error("backup during a restore", "GET", "/v1/backup/records/orders?since=1")
        self.request("GET", "/v1/backup")
        self.command("backup create during-restore")
