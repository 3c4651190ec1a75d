"""Requests of the DynamoDB API, sent with a server's bearer token."""
import json
from typing import Any

import servers
from servers import Server

STREAM_OPERATIONS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")


def headers_of(operation: str) -> dict[str, str]:
    service = "DynamoDBStreams" if operation in STREAM_OPERATIONS else "DynamoDB"
    return {"X-Amz-Target": f"{service}_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}


def call(node: Server, operation: str, endpoint: str = "/", **request: Any) -> dict:
    response = node.ask("POST", endpoint, json.dumps(request), headers_of(operation))
    assert response.status == 200, f"{operation} on {node.name}: {response!r}"
    return response.json()


def key_schema(*names: str) -> list[dict]:
    return [{"AttributeName": name, "KeyType": role} for name, role in zip(names, ("HASH", "RANGE"))]


def index(name: str, *keys: str) -> dict:
    return {"IndexName": name, "KeySchema": key_schema(*keys), "Projection": {"ProjectionType": "ALL"}}


def definition(name: str, keys: list[str], types: dict[str, str], **more: Any) -> dict:
    """A CreateTable request. `types` has the attributes of the table's and its indexes' keys."""
    return {"TableName": name, "KeySchema": key_schema(*keys), "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": each, "AttributeType": kind} for each, kind in types.items()],
            **more}


def create_table(node: Server, request: dict, endpoint: str = "/") -> None:
    """Retries a 503, as the AWS SDKs do: creating the bucket of the first table can time out on a busy machine."""
    def is_created() -> bool:
        response = node.ask("POST", endpoint, json.dumps(request), headers_of("CreateTable"))
        assert response.status in (200, 503) or b"ResourceInUseException" in response.body, response
        return response.status != 503

    name = request["TableName"]
    servers.wait_until(is_created, f"table {name} is created")
    servers.wait_until(
        lambda: call(node, "DescribeTable", endpoint, TableName=name)["Table"]["TableStatus"] == "ACTIVE",
        f"table {name} is active")


def items(node: Server, operation: str, **request: Any) -> list[dict]:
    """The items of all pages of a Query or a Scan."""
    found = []
    while True:
        page = call(node, operation, **request)
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            return found
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
