"""The scenario for what 0.4.0 lacks: DynamoDB tables, strong indexes, totals, quotas, scrubs and the autopilot."""
import json

import golden_strong_indexes
import golden_tables
import servers
from declared_interface import metric_facts
from dynamodb_calls import definition, headers_of
from observed_interface import Observer, field_facts

KEY = golden_tables.key_of("log", "0")
TABLE = {"TableName": "orders"}
ITEM = {**TABLE, "Key": KEY}
ABSENT = {**ITEM, "ConditionExpression": "attribute_not_exists(n)", "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}

# The first word of a name is the operation.
DYNAMODB_REQUESTS = {
    "CreateTable": definition("new", ["id"], {"id": "B"}),
    "CreateTable that exists": definition("orders", ["id"], {"id": "S"}),
    "DescribeTable": TABLE,
    "DescribeTable that is absent": {"TableName": "absent"},
    "DescribeTimeToLive": TABLE,
    "ListTables": {"Limit": 1},
    "UpdateTable": {**TABLE, "DeletionProtectionEnabled": True},
    "DeleteTable that is protected": TABLE,
    "DeleteTable": {"TableName": "empty"},
    "GetItem": {**ITEM, "ReturnConsumedCapacity": "TOTAL"},
    "GetItem without a key": {**TABLE, "Key": {}},
    "PutItem": {**TABLE, "Item": KEY},
    "UpdateItem": {**ITEM, "UpdateExpression": "SET m = n", "ReturnValues": "UPDATED_NEW"},
    "Query": {**golden_tables.query_of("orders", "log", "global"), "Limit": 1, "ProjectionExpression": "n"},
    "Scan": {**TABLE, "Select": "COUNT"},
    "BatchGetItem": {"RequestItems": {"orders": {"Keys": [KEY]}}},
    "BatchWriteItem": {"RequestItems": {"orders": [{"PutRequest": {"Item": KEY}}]}},
    "TransactGetItems": {"TransactItems": [{"Get": ITEM}]},
    "TransactWriteItems with a false condition": {"TransactItems": [{"Delete": ABSENT}]},
    "DeleteItem with a false condition": ABSENT,
    "DeleteItem": {**ITEM, "ReturnValues": "ALL_OLD"},
    "Nothing": {},
}

DOCUMENTS = (
    "/v1/backup/buckets/dynamodb", "/v1/buckets/limited", "/v1/buckets/members", "/v1/cluster/autopilot", "/v1/indexes",
    "/v1/indexes/members/email", "/v1/indexes/members/failed", "/v1/ring/routes/limited", "/v1/ring/routes/members",
    "/v1/scrub", "/v1/tables/dynamodb", "/v1/usage", "/v1/workers")

JSON_COMMANDS = (
    "add members price 0.5 --decimal", "cluster autopilot", "index show members email", "node workers", "scrub status",
    "query members ranking '{\"sum\":\"rank\"}'", "backup restore saved --table updated --as copy")

# name: method, target, body
BAD_REQUESTS = {
    "duplicate value": ("PUT", "/v1/kv/members/user/new", json.dumps({"email": "éa@log"})),
    "query of a failed index": ("POST", "/v1/query/members/failed", "{}"),
    "unique index of an eventual bucket": ("PUT", "/v1/indexes/limited/i", '{"fields":["a"],"unique":true}'),
    "native write of an item": ("PUT", "/v1/kv/dynamodb/k", "v"),
    "drop of a protected table": ("DELETE", "/v1/buckets/dynamodb"),
    "decimal add to a document": ("POST", "/v1/kv/members/user/log/a?add=0.5&decimal=1"),
}

EXIT_CASES = (
    "backup create saved", "backup restore saved --table absent", "backup restore saved --table updated",
    "backup restore saved --prefix orders", "index create members failed place --unique",
    "bucket set limited quota=1GiB", "scrub pause", "scrub resume", "scrub start", "cluster autopilot on",
    "cluster autopilot retire absent")


class TableObserver(Observer):
    """Takes one node through a fixed scenario and collects facts."""

    def observe(self) -> dict[str, set[str]]:
        servers.write_single_config(self.node)
        servers.start([self.node], self.binary)
        for module in (golden_tables, golden_strong_indexes):
            module.create([self.node])
            module.write(self.node, "log")
        return self.run_stages(self.tables, self.strong_indexes)

    def tables(self) -> None:
        self.dynamodb_requests(DYNAMODB_REQUESTS)

    def dynamodb_requests(self, requests: dict[str, dict]) -> None:
        for name, request in requests.items():
            response = self.node.ask("POST", "/", json.dumps(request), headers_of(name.split()[0]))
            self.facts.update(field_facts(name, response.json()))
            if response.status != 200:
                self.facts.add(f"error {response.status} {response.json()['__type']} for {name}")

    def strong_indexes(self) -> None:
        self.request("POST", "/v1/query/members/ranking",
                     {"sum": "rank", "min": "rank", "max": "rank", "group_by": "place"})
        self.request("POST", "/v1/update/members/ranking", {"where": {"place": "log"}, "patch": {"rank": 9}})
        for line in EXIT_CASES:
            self.command(line)
        for name, request in BAD_REQUESTS.items():
            self.error(name, *request)
        for line in JSON_COMMANDS:
            self.json_command(f"{line} --json")
        self.sample("strong_indexes", self.documents)

    def documents(self) -> None:
        self.generate_load()
        for target in DOCUMENTS:
            self.request("GET", target)
        self.facts |= metric_facts(self.node.ask("GET", "/metrics").body.decode())
