"""A client that moves a unique value between keys, and counts its steps in a DynamoDB table with an index."""
from typing import Any

import dynamodb_calls
import servers
from servers import Server
from strong_load import RetryingClient

TABLE, SEATS = "steps", "seats"
BUCKETS = ("dynamodb", SEATS)
KEYS = 6


def create_buckets(nodes: list[Server]) -> None:
    dynamodb_calls.create_table(nodes[0], dynamodb_calls.definition(
        TABLE, ["id"], {"id": "N", "kind": "S", "latest": "N"},
        GlobalSecondaryIndexes=[dynamodb_calls.index("recent", "kind", "latest")]))
    servers.set_bucket(nodes, SEATS, {"conflict": "strong", "shards": 2})
    servers.create_index(nodes, SEATS, "seat", {"fields": ["seat"], "unique": True})


class TableClient(RetryingClient):
    """The only writer of its table and its bucket."""

    kinds = ("table",)

    def __init__(self, index: int, load: Any) -> None:
        super().__init__(index, load)
        self.steps = 0
        self.steps_by_item: dict[int, list[int]] = {}

    def is_retryable(self, response: servers.cluster.Answer) -> bool:
        """As the AWS SDKs decide."""
        return response.status >= 500 or any(
            name in response.body for name in (b"ThrottlingException", b"TransactionInProgressException"))

    def call(self, node: Server, operation: str, **request: Any) -> tuple[dict, Server]:
        response, node, _ = self.send(node, "POST", "/", request, dynamodb_calls.headers_of(operation))
        assert response.status == 200, f"{operation} on {node.name}: {response!r}"
        return response.json(), node

    def step(self, node: Server) -> None:
        self.steps += 1
        item = self.random.randrange(KEYS)
        update = {"TableName": TABLE, "Key": {"id": {"N": str(item)}},
                  "UpdateExpression": "SET kind = :k, latest = :s ADD updates :one",
                  "ExpressionAttributeValues": {":k": {"S": "step"}, ":s": {"N": str(self.steps)}, ":one": {"N": "1"}}}
        _, node = self.call(node, "TransactWriteItems", ClientRequestToken=str(self.steps),
                            TransactItems=[{"Update": update}])
        self.steps_by_item.setdefault(item, []).append(self.steps)
        moved, node, _ = self.send(node, "POST", f"/v1/txn/{SEATS}", {"then": [
            {"op": "delete", "key": str(self.steps - 1)},
            {"op": "put", "key": str(self.steps), "value": '{"seat":1}'}]})
        assert moved.status == 200, f"moving the seat on {node.name}: {moved!r}"
        self.verify(node)
        self.succeeded[node.name, "table"] += 1

    def verify(self, node: Server) -> None:
        page, _ = self.call(node, "Query", TableName=TABLE, IndexName="recent", KeyConditionExpression="kind = :k",
                            ExpressionAttributeValues={":k": {"S": "step"}})
        found = [tuple(int(item[name]["N"]) for name in ("latest", "id", "updates")) for item in page["Items"]]
        expected = sorted((steps[-1], item, len(steps)) for item, steps in self.steps_by_item.items())
        self.require(found == expected, f"the table on {node.name} has {found}, not {expected}")
        duplicate = self.send(node, "PUT", f"/v1/kv/{SEATS}/duplicate", {"seat": 1})[0]
        self.require(b"unique_violation" in duplicate.body, f"a duplicate on {node.name} got {duplicate!r}")
