#!/usr/bin/env python3
"""DynamoDB Streams, and the settings for encryption and point-in-time recovery, through boto3."""
import decimal
import json
import secrets
import tempfile
import time
import unittest

from cluster import run_ouro, wait_until
from dynamodb_fixture import DynamoDBTest, connect, connect_streams, create_table, stream

INVALID, MISSING = "ValidationException", "ResourceNotFoundException"


def recovery(table, enabled):
    return {"TableName": table.name, "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": enabled}}


def counts(records):
    """The attribute n before and after each change."""
    return [tuple(int(each["dynamodb"][image]["n"]["N"]) if image in each["dynamodb"] else None
                  for image in ("OldImage", "NewImage")) for each in records]


class Streams(DynamoDBTest):
    def ouro(self, *words):
        done = run_ouro(*words, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, 0, done.stderr)

    def use_bucket(self, name):
        """A new bucket with one shard. Its tables are written through one node, and its streams read on another."""
        self.ouro("bucket", "set", name, "conflict=strong", "type=dynamodb", "shards=1")
        self.resource = connect(self.cluster.nodes[0].port, path=f"/v1/dynamodb/{name}")
        self.client = self.resource.meta.client
        self.streams = connect_streams(self.cluster.nodes[1].port, path=f"/v1/dynamodb/{name}")
        self.addCleanup(self.client.close)
        self.addCleanup(self.streams.close)

    def arn_of(self, table):
        table.wait_until_exists(WaiterConfig={"Delay": 0.05, "MaxAttempts": 600})
        table.reload()
        return table.latest_stream_arn

    def describe(self, arn, **more):
        return self.streams.describe_stream(StreamArn=arn, **more)["StreamDescription"]

    def iterator(self, arn, shard, kind="TRIM_HORIZON", **more):
        return self.streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType=kind,
                                               **more)["ShardIterator"]

    def read(self, iterator):
        records = []
        while iterator:
            page = self.streams.get_records(ShardIterator=iterator, Limit=3)
            self.assertLessEqual(len(page["Records"]), 3)
            records += page["Records"]
            iterator = page["Records"] and page.get("NextShardIterator")
        return records

    def records(self, arn):
        return [record for shard in self.describe(arn)["Shards"] for record in self.read(self.iterator(arn, shard))]

    def unmet(self, table):
        return [each["text"] for each in self.cluster.nodes[0].ask("GET", "/v1/overview").json()["advice"]
                if each["code"] == "table_setting_unmet" and table.name in each["text"]]

    def test_the_history_route_reports_the_limit_of_a_stream(self):
        def limit():
            return self.cluster.nodes[0].ask("GET", "/v1/history/limit").json().get("history_mib")

        self.use_bucket("limit")
        wait_until(lambda: limit() == 256, 30, "the limit without a stream")
        self.arn_of(self.table({"id": "S"}, "limit", **stream("KEYS_ONLY")))
        self.assertEqual(limit(), 8192)

    def test_each_view_has_its_images_and_only_changes_have_records(self):
        self.use_bucket("views")
        key = {"id": b"\0:/\xff", "at": decimal.Decimal("-1.5")}
        for view, images in (("KEYS_ONLY", [(None, None)] * 3), ("NEW_IMAGE", [(None, 1), (None, 2), (None, None)]),
                             ("OLD_IMAGE", [(None, None), (1, None), (2, None)]),
                             ("NEW_AND_OLD_IMAGES", [(None, 1), (1, 2), (2, None)])):
            table = self.table({"id": "B", "at": "N"}, view, **stream(view))
            for n in (1, 1, 2):
                table.put_item(Item={**key, "n": n})
            for _ in range(2):
                table.delete_item(Key=key)
            records = self.records(self.arn_of(table))
            self.assertEqual([each["eventName"] for each in records], ["INSERT", "MODIFY", "REMOVE"], view)
            self.assertEqual(counts(records), images)
            self.assertEqual(records[2]["dynamodb"]["Keys"], {"id": {"B": key["id"]}, "at": {"N": "-1.5"}})
        first = self.streams.list_streams(Limit=3)
        rest = self.streams.list_streams(ExclusiveStartStreamArn=first["LastEvaluatedStreamArn"])
        self.assertEqual((len(first["Streams"]), len(rest["Streams"])), (3, 1))

    def test_iterators_start_anywhere_in_a_transaction(self):
        self.use_bucket("iterators")
        table = self.table(**stream())
        self.client.transact_write_items(TransactItems=[
            {"Put": {"TableName": table.name, "Item": {"id": str(n), "n": n}}} for n in range(5)])
        arn = self.arn_of(table)
        shard, = self.describe(arn)["Shards"]
        latest = self.iterator(arn, shard, "LATEST")
        table.delete_item(Key={"id": "0"})
        records = self.records(arn)
        self.assertEqual(len({each["eventID"] for each in records}), 6)
        self.assertEqual(self.read(latest), records[5:])
        second = records[1]["dynamodb"]["SequenceNumber"]
        for kind, number, skipped in (("AT", shard["SequenceNumberRange"]["StartingSequenceNumber"], 0),
                                      ("AT", second, 1), ("AFTER", second, 2)):
            iterator = self.iterator(arn, shard, f"{kind}_SEQUENCE_NUMBER", SequenceNumber=number)
            self.assertEqual(self.read(iterator), records[skipped:])
        for wrong in ({}, {"SequenceNumber": "1" * 21}, {"SequenceNumber": second[:-12] + "9" + second[-11:]}):
            self.assert_error(INVALID, self.iterator, arn=arn, shard=shard, kind="AT_SEQUENCE_NUMBER", **wrong)
        self.assert_error(MISSING, self.iterator, arn=arn, shard={"ShardId": shard["ShardId"][:-1] + "5"})
        self.assert_error(MISSING, self.describe, arn=arn.rpartition("/")[0] + "/2020-01-01T00:00:00.000")
        self.assert_error(INVALID, self.streams.get_records, ShardIterator="nonsense")
        self.assert_error(INVALID, self.streams.get_records, ShardIterator=latest, Limit=1001)

    def test_a_split_closes_a_shard_and_opens_two(self):
        self.use_bucket("growing")
        table = self.table(**stream())
        arn, keys = self.arn_of(table), [str(number) for number in range(8)]
        for n in range(3):
            for key in keys:
                table.put_item(Item={"id": key, "n": n})
            if n == 0:
                self.ouro("bucket", "set", "growing", "shards=2")
            else:
                wait_until(lambda: len(self.describe(arn)["Shards"]) == 3, 60, "the shard has split")
        parent, *children = shards = self.describe(arn)["Shards"]
        self.assertEqual([(each.get("ParentShardId"), len(each["SequenceNumberRange"])) for each in shards],
                         [(None, 2), (parent["ShardId"], 1), (parent["ShardId"], 1)])
        self.assertEqual(self.describe(arn, ExclusiveStartShardId=parent["ShardId"])["Shards"], children)
        end = self.streams.get_records(ShardIterator=self.iterator(arn, parent, "LATEST"))
        self.assertNotIn("NextShardIterator", end)
        records = self.records(arn)
        for key in keys:
            self.assertEqual(counts(each for each in records if each["dynamodb"]["Keys"]["id"]["S"] == key),
                             [(None, 0), (0, 1), (1, 2)])

    def test_an_ended_stream_stays_readable_and_a_restore_begins_another(self):
        self.use_bucket("ending")
        table = create_table(self.resource, "orders", {"id": "S"}, **stream())
        self.assert_error(INVALID, table.update, **stream())
        destination, arns = self.enterContext(tempfile.TemporaryDirectory()), []

        def put(n):
            arns.append(self.arn_of(table))
            table.put_item(Item={"id": "a", "n": n})

        put(1)
        table.update(StreamSpecification={"StreamEnabled": False})
        put(2)
        table.update(**stream())
        put(3)
        self.ouro("backup", "create", destination)
        self.ouro("backup", "restore", destination, "--table", "orders", "--yes")
        put(4)
        table.delete()
        wait_until(lambda: self.describe(arns[-1])["StreamStatus"] == "DISABLED", 30, "the stream has ended")
        self.assertEqual([counts(self.records(arn)) for arn in arns], [[(None, 1)], [(None, 1)], [(2, 3)], [(3, 4)]])
        self.assertEqual([each["StreamArn"] for each in self.streams.list_streams(TableName="orders")["Streams"]],
                         arns[1:])

    def test_an_unmet_setting_is_rejected_with_its_remedy(self):
        self.use_bucket("strict")
        table, node = self.table(), self.cluster.nodes[0]
        self.assertIn("n1, n2 and n3", str(self.assert_error(INVALID, self.table, suffix="2",
                                                             SSESpecification={"Enabled": True})))
        self.client.update_continuous_backups(**recovery(table, False))
        for remedy in ("history=24h", "ouro backup follow"):
            error = self.assert_error(INVALID, self.client.update_continuous_backups, **recovery(table, True))
            self.assertRegex(error["Error"]["Message"], f"{remedy}.*untaint")
            self.ouro("bucket", "set", "strict", "history=24h")
        latest = time.time()
        followed = {"name": "strict", "generation": node.ask("GET", "/v1/backup/buckets/strict").json()["generation"],
                    "earliest_us": 1, "latest_us": int(latest * 10**6)}
        report = json.dumps({"destination": "/backups", "buckets": [followed]})
        self.assertLess(node.ask("PUT", "/v1/backup/last/follower", report).status, 300)
        described = self.client.update_continuous_backups(**recovery(table, True))["ContinuousBackupsDescription"]
        restorable = described["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"]
        self.assertAlmostEqual(restorable.timestamp(), latest, places=4)
        self.assertEqual(self.unmet(table), [])
        node.ask("DELETE", "/v1/backup/last/follower")
        wait_until(lambda: self.unmet(table), 10, "the setting is reported as unmet")

    def test_the_demo_records_unmet_settings_and_reports_them(self):
        table = self.table(SSESpecification={"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/mine"})
        self.client.update_continuous_backups(**recovery(table, True))
        named = {"TableName": table.name}
        described = self.client.describe_continuous_backups(**named)["ContinuousBackupsDescription"]
        self.assertEqual(described["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"], "ENABLED")
        self.assertNotIn("LatestRestorableDateTime", described["PointInTimeRecoveryDescription"])
        self.assertEqual(table.sse_description["KMSMasterKeyArn"], "alias/mine")
        self.assertEqual(len(self.unmet(table)), 3)
        self.assertEqual(self.client.list_backups(**named)["BackupSummaries"], [])
        destinations = self.client.describe_kinesis_streaming_destination(**named)
        self.assertEqual(destinations["KinesisDataStreamDestinations"], [])
        self.assertEqual(self.client.describe_contributor_insights(**named)["ContributorInsightsStatus"], "DISABLED")


class Encryption(DynamoDBTest):
    size = 1

    def test_the_setting_is_accepted_as_soon_as_the_rewrite_has_ended(self):
        table = self.table()
        table.put_item(Item={"id": "a"})
        self.cluster.stop()
        key = self.cluster.directory.parent / "master.key"
        key.touch(0o600)
        key.write_text(secrets.token_hex(32))
        self.cluster.environment["OURO_ENCRYPTION_KEY_FILE"] = str(key)
        self.cluster.start()
        for command in ("bucket set dynamodb aws_settings=enforce", "encryption rewrite"):
            done = run_ouro(*command.split(), *self.cluster.cli_flags())
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(table.update(SSESpecification={"Enabled": True}).sse_description["Status"], "ENABLED")


if __name__ == "__main__":
    unittest.main()
