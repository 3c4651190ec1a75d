"""A golden DynamoDB table whose index has several attributes in each key: how it is written, and its checks."""
import unittest
from collections.abc import Sequence

import servers
from dynamodb_calls import call, create_table, definition, index, items
from golden_types import PLACES
from servers import Server

BUCKET, TABLE = "helpdesk", "tickets"
ENDPOINT = f"/v1/dynamodb/{BUCKET}"
TYPES = {"id": "S", "place": "S", "team": "B", "state": "S", "rank": "N"}
KEY_SCHEMA = [{"AttributeName": name, "KeyType": role}
              for name, role in (("place", "HASH"), ("team", "HASH"), ("state", "RANGE"), ("rank", "RANGE"))]
TEAM = {"B": "AP8="}
SORT_KEYS = (("open", "-1"), ("open", "9"), ("open", "10"), ("open\0", "0"), ("opened", "-5"))  # ascending


def items_of(place: str) -> list[dict]:
    """In the order of the index."""
    return [{"id": {"S": f"{place}/{9 - number}"}, "place": {"S": place}, "team": TEAM, "state": {"S": state},
             "rank": {"N": rank}} for number, (state, rank) in enumerate(SORT_KEYS)]


def create(nodes: list[Server]) -> None:
    servers.set_bucket(nodes, BUCKET, {"conflict": "strong", "type": "dynamodb", "shards": 1})
    indexes = [{**index("composite"), "KeySchema": KEY_SCHEMA}]
    create_table(nodes[0], definition(TABLE, ["id"], TYPES, GlobalSecondaryIndexes=indexes), ENDPOINT)


def write(node: Server, place: str) -> None:
    servers.wait_until_available([node], BUCKET)
    first, *_ = wanted = items_of(place)
    other_team = {**first, "id": {"S": f"{place}/other"}, "team": {"B": "AA=="}}
    for item in ({**first, "state": {"S": "replaced"}}, other_team, *wanted):
        call(node, "PutItem", ENDPOINT, TableName=TABLE, Item=item)


def assert_written(test: unittest.TestCase, node: Server, places: Sequence[str]) -> None:
    def query(place: str, condition: str = "", **values: dict) -> list[dict]:
        names = {"#p": "place", "#t": "team", **({"#s": "state", "#r": "rank"} if condition else {})}
        return items(node, "Query", endpoint=ENDPOINT, TableName=TABLE, IndexName="composite",
                     KeyConditionExpression=f"#p = :p AND #t = :t{condition}", ExpressionAttributeNames=names,
                     ExpressionAttributeValues={f":{name}": value
                                                for name, value in {"p": {"S": place}, "t": TEAM, **values}.items()})

    servers.wait_until_available([node], BUCKET)
    [described] = call(node, "DescribeTable", ENDPOINT, TableName=TABLE)["Table"]["GlobalSecondaryIndexes"]
    test.assertEqual(described["KeySchema"], KEY_SCHEMA)
    for place in places:
        test.assertEqual(query(place), items_of(place))
        test.assertEqual(query(place, " AND #s = :s AND #r > :r", s={"S": "open"}, r={"N": "0"}), items_of(place)[1:3])


class CompositeKeyChecks:
    """Mixed into the Cluster of golden_test.py."""

    def test_every_node_queries_an_index_with_composite_keys(self) -> None:
        for node in self.nodes:
            assert_written(self, node, PLACES)
