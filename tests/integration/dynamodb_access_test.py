#!/usr/bin/env python3
"""The DynamoDB API of a secured cluster: signatures, grants, rate limits and the audit log."""
import configparser
import datetime
import email.utils
import pathlib
import unittest
import unittest.mock

from access_test import Users, audit_records, send
from cluster import run_ouro, wait_until
from dynamodb_fixture import DynamoDBTest, botocore, connect, connect_streams, create_table, stream

ITEM = {"id": "a"}


class Access(Users, DynamoDBTest):
    secure = True

    def setUp(self):
        self.admin = self.cluster.nodes[0]
        self.keys = self.keys_of("admin")
        self.resource = self.signing(self.keys)

    def keys_of(self, user):
        token = self.token_of(user, aws=True)
        return token["access_key_id"], token["secret_access_key"]

    def signing(self, keys, path=""):
        resource = connect(self.cluster.nodes[1].port, keys, self.cluster.ca_file, path)
        self.addCleanup(resource.meta.client.close)
        return resource

    def user(self, name, table, *verbs, **more):
        self.add_user(name, [{"bucket": "dynamodb", "prefix": f"{table}/", "verbs": list(verbs)}], **more)
        return self.keys_of(name)

    def signed_headers(self, keys, path="/", service="dynamodb", minutes=0, headers=None):
        """Those of a ListTables with the body {}, signed by botocore."""
        request = botocore.awsrequest.AWSRequest(
            "POST", f"https://127.0.0.1:{self.admin.port}{path}", data=b"{}",
            headers={"X-Amz-Target": "DynamoDB_20120810.ListTables", "X-Note": "two  blanks", **(headers or {})})
        now = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
        signer = botocore.auth.SigV4Auth(botocore.credentials.Credentials(*keys), service, "anywhere")
        with unittest.mock.patch("botocore.auth.SIGV4_TIMESTAMP", now.strftime("%Y%m%dT%H%M%SZ")), \
                unittest.mock.patch("botocore.auth.formatdate", lambda _: email.utils.formatdate(int(now.timestamp()))):
            signer.add_auth(request)
        return dict(request.headers)

    def outcome(self, headers, body=b"{}", path="/"):
        response = self.as_user(None).ask("POST", path, body, headers)
        return response.json().get("__type", "ok").rpartition("#")[2]

    def test_a_signature_covers_the_body_the_operation_the_path_and_the_time(self):
        headers = self.signed_headers(self.keys)
        other = "/v1/dynamodb/other"
        self.assertEqual(self.outcome(headers), "ok")
        self.assertEqual(self.outcome(self.signed_headers(self.keys, other), path=other), "ok")
        self.assertEqual(self.signing(self.keys, other + "/").meta.client.list_tables()["TableNames"], [])
        self.assertEqual(self.outcome(self.signed_headers(self.keys, minutes=-14)), "ok")
        rejected = [self.outcome(headers, b'{"Limit":1}'), self.outcome(headers, path=other),
                    self.outcome({**headers, "X-Amz-Target": "DynamoDB_20120810.DescribeLimits"}),
                    self.outcome({**headers, "Authorization": f"AWS4-HMAC-SHA256 Credential={self.keys[0]}"}),
                    self.outcome(self.signed_headers((self.keys[0], "wrong"))),
                    self.outcome(self.signed_headers(self.keys, service="s3")),
                    self.outcome(self.signed_headers(self.keys, minutes=-16)),
                    self.outcome(self.signed_headers(self.keys, minutes=16))]
        self.assertEqual(rejected, ["InvalidSignatureException"] * len(rejected))

    def test_a_signature_may_have_a_date_header_and_tabs(self):
        self.assertEqual(self.outcome(self.signed_headers(self.keys, headers={"X-Note": "a\tb \t c"})), "ok")
        current, expired = (self.signed_headers(self.keys, minutes=each, headers={"Date": ""}) for each in (0, -16))
        self.assertNotIn("X-Amz-Date", current)
        self.assertEqual(self.outcome(current), "ok")
        for headers in (expired, {**expired, "Date": current["Date"]}):
            self.assertEqual(self.outcome(headers), "InvalidSignatureException")

    def test_a_key_id_is_no_bearer_token_and_a_bearer_token_is_no_key_id(self):
        self.expect(401, self.as_user(self.keys[0]).ask("GET", "/v1/auth/whoami"))
        self.expect(401, self.as_user(None).ask("GET", "/v1/auth/whoami", None, self.signed_headers(self.keys)))
        for keys in ((self.admin.token, ""), ("any", "any")):
            self.assertEqual(self.outcome(self.signed_headers(keys)), "UnrecognizedClientException")
        self.expect(200, self.send("ListTables", {}))
        self.assertNotIn(self.keys[1].encode(), self.admin.ask("GET", "/v1/auth/tokens").body)

    def test_the_command_writes_keys_that_survive_a_restart_until_they_are_revoked(self):
        path = pathlib.Path(self.temporary) / "credentials"
        done = run_ouro("token", "create", "admin", "--aws", "--file", path, *self.cluster.cli_flags())
        self.assertEqual(done.returncode, 0, done.stderr)
        file = configparser.ConfigParser()
        file.read(path)
        keys = file["default"]["aws_access_key_id"], file["default"]["aws_secret_access_key"]
        self.cluster.kill("n2")
        self.cluster.start_node("n2")
        client = self.signing(keys).meta.client
        self.assertIn("TableNames", client.list_tables())
        self.expect(200, self.cluster.nodes[1].ask("DELETE", f"/v1/auth/tokens/{keys[0].split('_')[1]}"))
        self.assert_error("UnrecognizedClientException", client.list_tables)

    def test_grants_apply_per_table_and_operation(self):
        table, other = self.table(), self.table(suffix="2")
        writer = self.signing(self.user("writer", table.name, "write")).meta.client
        writer.put_item(TableName=table.name, Item=ITEM)
        self.assertEqual(writer.list_tables()["TableNames"], [table.name])
        denied = [(writer.get_item, {"Key": ITEM}), (writer.delete_item, {"Key": ITEM}), (writer.scan, {}),
                  (writer.put_item, {"Item": ITEM, "ReturnValues": "ALL_OLD"}), (writer.delete_table, {}),
                  (writer.put_item, {"Item": ITEM, "ConditionExpression": "attribute_exists(id)"})]
        for call, request in denied:
            self.assert_error("AccessDeniedException", call, TableName=table.name, **request)
        puts = [{"Put": {"TableName": each.name, "Item": {"id": "b"}}} for each in (table, other)]
        self.assert_error("AccessDeniedException", writer.transact_write_items, TransactItems=puts)
        self.assertEqual((table.scan()["Items"], other.scan()["Items"]), ([ITEM], []))

    def test_a_reader_checks_conditions_without_storing_a_token(self):
        table = self.table()
        reader = self.signing(self.user("checker", table.name, "read")).meta.client
        request = {"ClientRequestToken": "t", "TransactItems": [{"ConditionCheck": {
            "TableName": table.name, "Key": ITEM, "ConditionExpression": "attribute_not_exists(id)"}}]}
        reader.transact_write_items(**request)
        table.put_item(Item=ITEM)
        self.assert_error("TransactionCanceledException", reader.transact_write_items, **request)

    def test_an_administrator_of_a_prefix_changes_only_its_table_and_is_audited(self):
        other = self.table()
        owner = self.signing(self.user("owner", "owned", "bucket_admin"))
        table = create_table(owner, "owned", {"id": "S"})
        self.assert_error("AccessDeniedException", table.delete)
        self.assert_error("AccessDeniedException", owner.Table(other.name).update, BillingMode="PAY_PER_REQUEST")
        self.expect(403, send(self.as_user(self.token_of("owner")["token"]), "PUT", "/v1/buckets/dynamodb", {}))
        audit = next(self.cluster.directory.glob("n2/**/audit"))
        wait_until(lambda: any((each["event"], each["user"]) == ("change", "owner") and "owned" in each["detail"]
                               for each in audit_records(audit)), 10, "the creation is recorded")

    def test_each_read_of_a_stream_needs_its_grants_and_a_denial_is_audited(self):
        table = self.table(**stream())

        def reader(name, *verbs):
            client = connect_streams(self.cluster.nodes[1].port, self.user(name, table.name, *verbs),
                                     self.cluster.ca_file)
            self.addCleanup(client.close)
            return client

        verbs, named = {"read", "watch", "history"}, {"StreamArn": table.latest_stream_arn}
        allowed = reader("streamer", *verbs)
        shard = allowed.describe_stream(**named)["StreamDescription"]["Shards"][0]
        start = {**named, "ShardId": shard["ShardId"], "ShardIteratorType": "LATEST"}
        iterator = allowed.get_shard_iterator(**start)["ShardIterator"]
        self.assertEqual(allowed.get_records(ShardIterator=iterator)["Records"], [])
        for verb in verbs:
            denied = reader(f"no-{verb}", *(verbs - {verb}))
            self.assert_error("AccessDeniedException", denied.describe_stream, **named)
            self.assert_error("AccessDeniedException", denied.get_shard_iterator, **start)
            self.assert_error("AccessDeniedException", denied.get_records, ShardIterator=iterator)
        self.table(suffix="-hidden", **stream())
        self.assertEqual([each["TableName"] for each in allowed.list_streams()["Streams"]], [table.name])
        audit = next(self.cluster.directory.glob("n2/**/audit"))
        wait_until(lambda: any((each["event"], each["user"]) == ("denial", "no-history")
                               for each in audit_records(audit)), 10, "the denial is recorded")

    def test_a_cluster_that_encrypts_accepts_encryption_but_no_kms_key(self):
        self.expect(201, send(self.admin, "PUT", "/v1/buckets/strict",
                              {"conflict": "strong", "type": "dynamodb", "shards": 1}))
        table = create_table(self.signing(self.keys, "/v1/dynamodb/strict"), "sealed", {"id": "S"},
                             SSESpecification={"Enabled": True})
        self.assertEqual(table.sse_description, {"Status": "ENABLED", "SSEType": "KMS"})
        self.assert_error("ValidationException", table.update,
                          SSESpecification={"Enabled": True, "KMSMasterKeyId": "alias/mine"})

    def test_only_verified_requests_count_against_the_rate_limit(self):
        keys = self.user("limited", "any", "read", rate_limit=1)
        forged, valid = self.signed_headers((keys[0], "wrong")), self.signed_headers(keys)
        self.assertEqual({self.outcome(forged) for _ in range(20)}, {"InvalidSignatureException"})
        self.assertEqual(self.outcome(valid), "ok")
        self.assertIn("ThrottlingException", [self.outcome(valid) for _ in range(10)])
        for operation, error in (("ListTables", "ThrottlingException"), ("DeleteTable", "ServiceUnavailable")):
            retry = self.signed_headers(keys, headers={"X-Amz-Target": f"DynamoDB_20120810.{operation}",
                                                       "amz-sdk-request": "attempt=2; max=3"})
            self.assertEqual({self.outcome(retry) for _ in range(10)} - {"ok", "ValidationException"}, {error})


if __name__ == "__main__":
    unittest.main()
