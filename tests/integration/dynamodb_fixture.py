"""boto3 against a cluster on loopback. It reads no AWS configuration and looks for no credentials."""
import json
import os

import boto3
import botocore.config
import botocore.exceptions

import cluster

for variable in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[variable]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)


def options(port, keys=("any", "any"), ca_file=None, path=""):
    """boto3 does not validate parameters with these, so that invalid ones reach the node."""
    return dict(
        endpoint_url=f"{'https' if ca_file else 'http'}://127.0.0.1:{port}{path}", region_name="local",
        aws_access_key_id=keys[0], aws_secret_access_key=keys[1], verify=ca_file,
        config=botocore.config.Config(parameter_validation=False, proxies={}))


def connect(*where, **more):
    return boto3.resource("dynamodb", **options(*where, **more))


def connect_streams(*where, **more):
    return boto3.client("dynamodbstreams", **options(*where, **more))


def stream(view="NEW_AND_OLD_IMAGES"):
    return {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": view}}


def key_schema(*names):
    return [{"AttributeName": name, "KeyType": role} for name, role in zip(names, ("HASH", "RANGE"))]


def index(name, *keys, projection="ALL"):
    return {"IndexName": name, "KeySchema": key_schema(*keys), "Projection": {"ProjectionType": projection}}


def composite_index(name, partition, sort, projection="ALL"):
    elements = [{"AttributeName": each, "KeyType": role}
                for names, role in ((partition, "HASH"), (sort, "RANGE")) for each in names]
    return {**index(name, projection=projection), "KeySchema": elements}


def create_table(resource, name, keys, index_keys=None, **more):
    """An active table. `keys` and `index_keys` map attributes to their types."""
    types = {**keys, **(index_keys or {})}
    table = resource.create_table(
        TableName=name, KeySchema=key_schema(*keys), BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": each, "AttributeType": kind} for each, kind in types.items()], **more)
    table.wait_until_exists(WaiterConfig={"Delay": 0.05, "MaxAttempts": 600})
    return table


def pages(read, **request):
    """The responses of a Query or a Scan, up to its end."""
    while True:
        page = read(**request)
        yield page
        if "LastEvaluatedKey" not in page:
            return
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def items(read, **request):
    return [item for page in pages(read, **request) for item in page["Items"]]


class DynamoDBTest(cluster.ClusterTest):
    """`client` takes Python values, as the tables of `resource` do."""

    def setUp(self):
        self.resource = self.connect(self.cluster.nodes[0].port)
        self.client = self.resource.meta.client

    def connect(self, port):
        resource = connect(port)
        self.addCleanup(resource.meta.client.close)
        return resource

    def table(self, keys=None, suffix="", **more):
        return create_table(self.resource, self._testMethodName + suffix, keys or {"id": "S"}, **more)

    def send(self, operation, body, node=0, **headers):
        """A request without the SDK."""
        fields = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
        fields.update({name.replace("_", "-"): text for name, text in headers.items()})
        return self.cluster.nodes[node].ask("POST", "/", body if isinstance(body, str) else json.dumps(body), fields)

    def assert_error(self, code, call, **request):
        """Returns the error's response."""
        with self.assertRaises(botocore.exceptions.ClientError) as raised:
            call(**request)
        self.assertEqual(raised.exception.response["Error"]["Code"], code, raised.exception)
        return raised.exception.response
