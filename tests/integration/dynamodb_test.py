#!/usr/bin/env python3
"""Items, batches, transactions, Query and Scan of the DynamoDB API, with boto3 on three nodes."""
import concurrent.futures
import itertools
import zlib
from decimal import Decimal

import cluster
from dynamodb_fixture import DynamoDBTest, index, items, pages

INVALID = "ValidationException"


def fill(table, all_items):
    with table.batch_writer() as batch:
        for item in all_items:
            batch.put_item(Item=item)


def add(table, key, amount, **more):
    return {"TableName": table.name, "Key": {"id": key}, "UpdateExpression": "ADD n :n",
            "ExpressionAttributeValues": {":n": amount}, **more}


def count(table, key):
    return table.get_item(Key={"id": key})["Item"]["n"]


class Api(DynamoDBTest):
    def test_every_type_is_returned_as_written(self):
        table = self.table()
        item = {"id": "a/b:c", "text": "é\"\0", "empty": "", "exact": Decimal("0." + "7" * 38), "bytes": b"\0\xff",
                "yes": True, "nothing": None, "texts": {"a", "b"}, "numbers": {1, -2}, "blobs": {b"x"},
                "nested": [{"$SS": ["a"]}, []]}
        table.put_item(Item=item)
        key = {"id": item["id"]}
        self.assertEqual(table.get_item(Key=key)["Item"], item)
        self.assertEqual(table.get_item(Key=key, ProjectionExpression="yes, nested[1]")["Item"],
                         {"yes": True, "nested": [[]]})
        self.assertEqual(table.delete_item(Key=key, ReturnValues="ALL_OLD")["Attributes"], item)
        self.assertNotIn("Item", table.get_item(Key=key))

    def test_a_failed_condition_changes_nothing(self):
        table = self.table()
        table.put_item(Item={"id": "a", "n": 1}, ConditionExpression="attribute_not_exists(id)")
        failed = "ConditionalCheckFailedException"
        self.assert_error(failed, table.put_item, Item={"id": "a"}, Expected={"id": {"Exists": False}})
        self.assert_error(failed, self.client.update_item, **add(table, "a", 5, ConditionExpression="n > :n"))
        refused = self.send("DeleteItem", {
            "TableName": table.name, "Key": {"id": {"S": "a"}}, "ConditionExpression": "attribute_exists(x)",
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD"})
        self.assertEqual((refused.status, refused.json()["Item"]["n"]), (400, {"N": "1"}))
        self.assertEqual(count(table, "a"), 1)

    def test_an_update_returns_the_requested_values(self):
        table = self.table()
        old = {"id": "a", "n": 1, "kept": True}
        for mode, expected in {"NONE": None, "ALL_OLD": old, "UPDATED_OLD": {"n": 1}, "UPDATED_NEW": {"n": 3},
                               "ALL_NEW": {**old, "n": 3}}.items():
            table.put_item(Item=old)
            response = self.client.update_item(**add(table, "a", 2, ReturnValues=mode))
            self.assertEqual(response.get("Attributes"), expected, mode)

    def test_an_update_that_only_takes_away_creates_no_item(self):
        table, key = self.table(), {"id": "a"}
        values = {"ExpressionAttributeValues": {":s": {"x"}}}
        for change in ({"UpdateExpression": "REMOVE a"}, {"UpdateExpression": "DELETE s :s REMOVE a", **values},
                       {"UpdateExpression": "DELETE m.s :s REMOVE a.b, l[0]", **values}):
            self.assertNotIn("Attributes", table.update_item(Key=key, ReturnValues="ALL_NEW", **change))
            self.client.transact_write_items(
                TransactItems=[{"Update": {"TableName": table.name, "Key": key, **change}}])
        self.assertEqual(items(table.scan), [])
        table.update_item(Key=key, UpdateExpression="ADD s :s REMOVE a", **values)
        table.update_item(Key=key, UpdateExpression="REMOVE s")
        self.assert_error(INVALID, table.update_item, Key=key, UpdateExpression="REMOVE a.b")
        table.update_item(Key={"id": "b"})
        self.assertCountEqual(items(table.scan), [key, {"id": "b"}])

    def test_a_retry_on_another_node_counts_once(self):
        table = self.table()
        request = add(table, {"S": "a"}, {"N": "1"}, ReturnValues="UPDATED_NEW")
        for node in range(3):
            response = self.send("UpdateItem", request, node, amz_sdk_invocation_id="one-call")
            self.assertEqual(response.json(), {"Attributes": {"n": {"N": "1"}}})
            self.assertEqual(int(response.headers["x-amz-crc32"]), zlib.crc32(response.body))
        for _ in range(2):
            self.send("UpdateItem", request)
        self.assertEqual(count(table, "a"), 3)

    def test_a_retried_batch_does_not_undo_a_later_write(self):
        table = self.table()
        batch = {"RequestItems": {table.name: [{"PutRequest": {"Item": {"id": {"S": key}}}} for key in "ab"]}}
        for _ in range(2):
            response = self.send("BatchWriteItem", batch, amz_sdk_invocation_id="one-batch")
            self.assertEqual(response.json(), {"UnprocessedItems": {}})
            self.client.update_item(**add(table, "b", 1))
        self.assertEqual(count(table, "b"), 2)

    def test_an_invalid_batch_writes_nothing(self):
        table = self.table(index_keys={"g": "S"}, GlobalSecondaryIndexes=[index("by_g", "g")])
        for rest in ([{"id": "a"}], [{"id": 1}], [{"id": "b", "g": 1}], [{"id": str(n)} for n in range(25)]):
            writes = [{"PutRequest": {"Item": item}} for item in [{"id": "a"}, *rest]]
            self.assert_error(INVALID, self.client.batch_write_item, RequestItems={table.name: writes})
        self.assertEqual(items(table.scan), [])

    def test_large_results_come_in_parts(self):
        table = self.table()
        keys = [{"id": str(n)} for n in range(45)]
        fill(table, ({**key, "text": "x" * 400_000} for key in keys))
        first = self.client.batch_get_item(RequestItems={table.name: {"Keys": [*keys, {"id": "absent"}]}})
        second = self.client.batch_get_item(RequestItems=first["UnprocessedKeys"])
        self.assertEqual(second["UnprocessedKeys"], {})
        found = first["Responses"][table.name] + second["Responses"][table.name]
        self.assertCountEqual([{"id": item["id"]} for item in found], keys)
        self.assertEqual(table.scan(Select="COUNT")["Count"], 3)
        self.assert_error(INVALID, self.client.transact_get_items,
                          TransactItems=[{"Get": {"TableName": table.name, "Key": key}} for key in keys[:11]])

    def test_the_longest_keys_and_the_deepest_values_fit(self):
        table = self.table({"id": "B", "s": "B"}, suffix="x" * (255 - len(self._testMethodName)),
                           GlobalSecondaryIndexes=[index("again", "id", "s")])
        deep = "end"
        for _ in range(31):
            deep = [deep]
        written = [{"id": b"\xff" * 2048, "s": bytes([byte]) * 1024, "deep": deep} for byte in (0, 1, 255)]
        self.client.transact_write_items(
            TransactItems=[{"Put": {"TableName": table.name, "Item": item}} for item in written])
        for source in ({}, {"IndexName": "again"}):
            self.assertEqual(items(table.scan, Limit=1, **source), written)
            self.assertEqual(items(table.query, Limit=1, ScanIndexForward=False, KeyConditionExpression="id = :id",
                                   ExpressionAttributeValues={":id": written[0]["id"]}, **source), written[::-1])

    def test_the_largest_transaction_fits(self):
        table = self.table()
        puts = [{"Put": {"TableName": table.name, "Item": {"id": str(n), "bytes": bytes(41_900)},
                         "ConditionExpression": "attribute_not_exists(x)"}} for n in range(100)]
        for _ in range(2):
            response = self.client.transact_write_items(TransactItems=puts, ReturnConsumedCapacity="INDEXES")
            self.assertEqual(response["ConsumedCapacity"][0]["WriteCapacityUnits"], 2 * 41 * 100)
        puts[0]["Put"]["Item"]["more"] = bytes(10_000)
        self.assert_error(INVALID, self.client.transact_write_items, TransactItems=puts)

    def test_numbers_with_many_digits_cannot_inflate_the_response_of_a_transaction(self):
        name = self.table().name
        gets = [{"TableName": name, "Key": {"id": {"S": key}}} for key in "abc"]
        for get in gets:
            item = {**get["Key"], "numbers": {"L": [{"N": "1e125"}] * 90_000}}
            self.assertEqual(self.send("PutItem", {"TableName": name, "Item": item}).status, 200)
        failing = {"ConditionExpression": "attribute_not_exists(id)", "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
        for operation, actions in (("TransactGetItems", [{"Get": get} for get in gets]),
                                   ("TransactWriteItems", [{"Delete": {**get, **failing}} for get in gets])):
            self.assertEqual(self.send(operation, {"TransactItems": actions[:2]}).body.count(b'"Item"'), 2)
            self.assertIn(b"larger than 32 MiB", self.send(operation, {"TransactItems": actions}).body[:300])

    def test_a_transaction_is_atomic_across_tables(self):
        first, second = self.table(), self.table(suffix="2")
        actions = [{"Update": add(first, "a", 1)},
                   {"Put": {"TableName": second.name, "Item": {"id": "a", "n": "text"},
                            "ConditionExpression": "attribute_not_exists(id)"}}]
        self.client.transact_write_items(TransactItems=actions)
        for last, code in ((actions[1], "ConditionalCheckFailed"),
                           ({"Update": add(second, "a", 1)}, "ValidationError")):
            error = self.assert_error("TransactionCanceledException", self.client.transact_write_items,
                                      TransactItems=[actions[0], last])
            self.assertEqual([reason["Code"] for reason in error["CancellationReasons"]], ["None", code])
        reads = [{"Get": {"TableName": table.name, "Key": {"id": key}}} for table, key in ((first, "a"), (second, "b"))]
        self.assertEqual(self.client.transact_get_items(TransactItems=reads)["Responses"],
                         [{"Item": {"id": "a", "n": 1}}, {}])

    def test_a_client_request_token_counts_once(self):
        table = self.table()
        write = self.client.transact_write_items
        self.assert_error("TransactionCanceledException", write, ClientRequestToken="t",
                          TransactItems=[{"Update": add(table, "a", 1, ConditionExpression="attribute_exists(n)")}])
        for _ in range(2):
            write(ClientRequestToken="t",
                  TransactItems=[{"Update": add(table, "a", 1, ConditionExpression="attribute_not_exists(n)")}])
        self.assert_error("IdempotentParameterMismatchException", write, ClientRequestToken="t",
                          TransactItems=[{"Update": add(table, "b", 1)}])
        self.assertEqual(items(table.scan), [{"id": "a", "n": 1}])

    def test_a_transaction_of_checks_keeps_its_token(self):
        table = self.table()
        write = self.client.transact_write_items
        checks = [{"ConditionCheck": {"TableName": table.name, "Key": {"id": "a"},
                                      "ConditionExpression": "attribute_not_exists(id)"}}]
        write(ClientRequestToken="checks", TransactItems=checks)
        table.put_item(Item={"id": "a"})
        write(ClientRequestToken="checks", TransactItems=checks)
        self.assert_error("TransactionCanceledException", write, TransactItems=checks)
        self.assert_error("IdempotentParameterMismatchException", write, ClientRequestToken="checks",
                          TransactItems=[{"Update": add(table, "b", 1)}])

    def test_a_foreign_arn_or_a_misspelled_member_deletes_nothing(self):
        table = self.table()
        self.client.put_item(TableName=table.table_arn, Item={"id": "a", "n": {1, 2}})
        foreign = f"arn:aws:dynamodb:us-east-1:123456789012:table/{table.name}"
        self.assert_error("AccessDeniedException", self.client.delete_table, TableName=foreign)
        self.assert_error("AccessDeniedException", self.client.batch_write_item,
                          RequestItems={foreign: [{"DeleteRequest": {"Key": {"id": "a"}}}]})
        self.assertEqual(400, self.send("UpdateItem", {
            "TableName": table.name, "Key": {"id": {"S": "a"}},
            "AttributeUpdates": {"n": {"Action": "DELETE", "value": {"NS": ["1"]}}}}).status)
        self.assertEqual(count(table, "a"), {1, 2})

    def test_a_query_pages_in_numeric_order_and_limits_before_it_filters(self):
        table = self.table({"id": "S", "n": "N"})
        numbers = [-100, -2, Decimal("-1.5"), 0, Decimal("0.01"), 2, 10]
        fill(table, ({"id": key, "n": n, "positive": n > 0} for key in ("a", "a/") for n in numbers))
        query = {"KeyConditionExpression": "id = :id AND :low <= n",
                 "ExpressionAttributeValues": {":id": "a", ":low": -2}}
        for forward, limit in itertools.product((True, False), (1, 4)):
            found = items(table.query, ScanIndexForward=forward, Limit=limit, **query)
            self.assertEqual([item["n"] for item in found], sorted(numbers[1:], reverse=not forward))
        page = table.query(Limit=2, FilterExpression="attribute_not_exists(positive)", **query)
        self.assertEqual((page["Count"], page["ScannedCount"], page["LastEvaluatedKey"]),
                         (0, 2, {"id": "a", "n": numbers[2]}))
        for start in ({"id": "a"}, {"id": "b", "n": 0}, {"id": "a", "n": -100}, {"id": "a", "n": 0, "x": 0}):
            self.assert_error(INVALID, table.query, ExclusiveStartKey=start, **query)

    def test_a_full_page_offers_another_only_if_a_further_key_is_possible(self):
        single, ranged = self.table({"id": "S"}), self.table({"id": "S", "n": "N"}, suffix="-ranged")
        single.put_item(Item={"id": "a"})
        fill(ranged, ({"id": "a", "n": n} for n in range(5)))
        self.assertNotIn("LastEvaluatedKey", single.query(
            KeyConditionExpression="id = :id", ExpressionAttributeValues={":id": "a"}, Limit=1))
        for test, limit, forward, has_more in (("=", 1, True, False), ("<=", 3, True, False), ("<=", 2, True, True),
                                               ("<", 2, True, True), (">=", 3, False, False), (">=", 3, True, True)):
            with self.subTest(test=test, limit=limit, forward=forward):
                page = ranged.query(KeyConditionExpression=f"id = :id AND n {test} :n", Limit=limit,
                                    ExpressionAttributeValues={":id": "a", ":n": 2}, ScanIndexForward=forward)
                self.assertEqual((page["Count"], "LastEvaluatedKey" in page), (limit, has_more))

    def test_segments_divide_a_table_and_an_index(self):
        table = self.table(index_keys={"g": "N"}, GlobalSecondaryIndexes=[index("by_g", "g")])
        written = [{"id": str(n), "g": n % 20} for n in range(60)]
        fill(table, written)
        for source in ({}, {"IndexName": "by_g"}):
            parts = [items(table.scan, Segment=n, TotalSegments=3, Limit=7, **source) for n in range(3)]
            self.assertTrue(all(parts))
            self.assertCountEqual(sum(parts, []), written)
            self.assertEqual(sum(page["Count"] for page in pages(table.scan, Select="COUNT", **source)), 60)

    def test_indexes_page_through_equal_keys_and_project(self):
        table = self.table({"id": "S", "n": "N"}, index_keys={"g": "S"},
                           GlobalSecondaryIndexes=[index("global", "g", projection="KEYS_ONLY")],
                           LocalSecondaryIndexes=[index("local", "id", "g", projection="KEYS_ONLY")])
        keys = [{"id": key, "n": n, "g": "a"} for key in "abcd" for n in range(3)]
        fill(table, [{"id": "a", "n": 9}, *({**key, "extra": 1} for key in keys)])
        values = {"ExpressionAttributeValues": {":a": "a"}, "Limit": 2}
        by_g = {"IndexName": "global", "KeyConditionExpression": "g = :a", **values}
        by_id = {"IndexName": "local", "KeyConditionExpression": "id = :a", **values}
        for forward in (True, False):
            self.assertCountEqual(items(table.query, ScanIndexForward=forward, **by_g), keys)
            self.assertCountEqual(items(table.query, ScanIndexForward=forward, **by_id), keys[:3])
        self.assertEqual(items(table.query, ProjectionExpression="extra", **by_id), [{"extra": 1}] * 3)
        self.assert_error(INVALID, table.query, Select="ALL_ATTRIBUTES", **by_g)
        self.assert_error(INVALID, table.scan, IndexName="absent")
        self.assert_error(INVALID, table.query, FilterExpression="attribute_not_exists(extra)", **by_g)
        self.assertCountEqual(items(table.query, FilterExpression="attribute_exists(n)", **by_g), keys)
        self.assertCountEqual(items(table.query, FilterExpression="attribute_exists(extra)", **by_id), keys[:3])

    def test_capacity_follows_from_sizes(self):
        table = self.table()

        def units(call, **request):
            return call(ReturnConsumedCapacity="TOTAL", **request)["ConsumedCapacity"]["CapacityUnits"]

        self.assertEqual(units(table.put_item, Item={"id": "a", "text": "x" * 9000}), 9)
        self.assertEqual(units(table.get_item, Key={"id": "a"}, ProjectionExpression="id"), 1.5)
        self.assertEqual(units(table.scan, ConsistentRead=True), 3)
        self.assertEqual(units(table.put_item, Item={"id": "a"}), 9)
        self.assertEqual(units(table.delete_item, Key={"id": "a"}), 1)

    def test_a_recreated_table_is_empty_on_every_node(self):
        table = self.table()
        table.put_item(Item={"id": "a"})
        table.delete()
        table.wait_until_not_exists(WaiterConfig={"Delay": 0.05, "MaxAttempts": 600})
        self.assert_error("ResourceNotFoundException", table.put_item, Item={"id": "a"})
        self.table({"id": "N"})
        for node in range(3):
            self.assertEqual(self.send("Scan", {"TableName": table.name}, node).json()["Items"], [])

    def test_malformed_and_unsupported_requests_get_clear_errors(self):
        for operation, body, code, words in (
                ("ExecuteStatement", {}, "UnknownOperationException", "PartiQL"),
                ("Scan", "{", "SerializationException", "JSON"),
                ("PutItem", {"Item": [0] * 2_000_001}, INVALID, "JSON values"),
                ("Scan", {"TableName": 1}, "SerializationException", "string"),
                ("Scan", {"TableName": "absent", "Sample": 1}, INVALID, "Sample"),
                ("Scan", {"TableName": "absent", "Limit": 0}, INVALID, "greater than or equal to 1"),
                ("Scan", {"TableName": "absent"}, "ResourceNotFoundException", "not found")):
            response = self.send(operation, body)
            self.assertEqual((response.status, response.json()["__type"].partition("#")[2]), (400, code), response)
            self.assertIn(words, response.json()["message"])
        self.assertEqual(self.send("PutItem", '{"Item":' + "[" * 100_000).status, 400)

    def test_counters_and_transfers_stay_exact_when_a_node_is_killed(self):
        table = self.table()
        rounds, done = 15, []

        def work(client):
            for n in range(rounds):
                client.update_item(**add(table, "counter", 1))
                client.transact_write_items(TransactItems=[{"Update": add(table, "bank", -1)},
                                                           {"Update": add(table, f"user{n}", 1)}])
                done.append(n)

        clients = [self.connect(node.port).meta.client for node in self.cluster.others("n3") * 2]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            workers = pool.map(work, clients)
            cluster.wait_until(lambda: len(done) >= 4, 30, "the clients make progress")
            self.cluster.kill("n3")
            self.addCleanup(self.cluster.start_node, "n3")
            list(workers)
        self.assertEqual({item["id"]: item["n"] for item in items(table.scan)},
                         {"counter": 4 * rounds, "bank": -4 * rounds, **{f"user{n}": 4 for n in range(rounds)}})


if __name__ == "__main__":
    cluster.main()
