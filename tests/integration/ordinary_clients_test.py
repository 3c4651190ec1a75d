#!/usr/bin/env python3
"""Every data operation, in each kind of bucket that has it, at three sizes, through Node's fetch and Python's requests
with their default headers, directly and behind a compressing nginx. What a response issues is sent back unchanged."""
import dataclasses
import itertools
import json
import pathlib
import re
import subprocess
import sys
import urllib.parse

import cluster
import nginx
from python_client import ouro

HERE = pathlib.Path(__file__).resolve().parent
SIZES = (10, 2_000, 200_000)
BUCKETS = {"siblings": {}, "lww": {"conflict": "lww"}, "strong": {"conflict": "strong"},
           "document": {"type": "document"}, "counter": {"type": "counter"}, "set": {"type": "set"}}
VALUES = ("siblings", "lww", "strong", "document")
INDEXED = ("siblings", "lww", "document")
JSON = {"Content-Type": "application/json"}
# The node is not asked to compress, so nginx does, even the smallest body. By default it would also drop
# percent-encoded metadata names.
COMPRESSING = """gzip on; gzip_types *; gzip_min_length 1; proxy_set_header Accept-Encoding "";
    ignore_invalid_headers off;"""


def compact(document):
    return json.dumps(document, separators=(",", ":"))


def value_of(size, letter):
    return compact({"v": letter * (size - len('{"v":""}'))})


@dataclasses.dataclass
class Response:
    status: int
    headers: dict
    text: str

    def json(self):
        return json.loads(self.text)


class Relay:
    """A client in its own process. It takes a request as a line of JSON, and prints the Response as one."""

    def __init__(self, process, server):
        self.process, self.base = process, f"http://{server.host}:{server.port}"

    def send(self, status, method, path, body=None, headers=None, until=None):
        """Requires `status`. A stream is read until it matches the pattern `until`."""
        call = {"method": method, "url": self.base + path, "headers": headers or {}, "until": until,
                "body": compact(body) if isinstance(body, dict) else body}
        print(json.dumps(call), file=self.process.stdin, flush=True)
        response = Response(**json.loads(self.process.stdout.readline()))
        assert response.status == status, (method, path, headers, response.status, response.text[:300])
        return response


class Case:
    """One cell of the table, with a key of its own. The key holds `value` when an operation begins."""
    numbers = itertools.count(100_000)

    def __init__(self, relay, bucket, size):
        self.send, self.bucket, self.size, self.key = relay.send, bucket, size, f"k{next(self.numbers)}"
        self.path = f"/v1/kv/{bucket}/{self.key}"
        self.value, self.other = value_of(size, "a"), value_of(size, "b")
        if bucket == "counter":
            self.value = "7"
            self.send(200, "POST", f"{self.path}?add=7")
        elif bucket == "set":
            self.members = [f"{number:03}".ljust(min(size, 2000), "m") for number in range(max(size // 2000, 1))]
            self.value = compact({"members": self.members, "more": False, "cursor": ""})
            self.send(204, "PATCH", self.path, {"add": self.members})
        else:
            self.put(201, self.value)

    def get(self, status=200, headers=None):
        return self.send(status, "GET", self.path, headers=headers)

    def put(self, status, value, headers=None):
        return self.send(status, "PUT", self.path, value, {**JSON, **(headers or {})})

    def etag(self):
        return self.get().headers["etag"]

    def run_batch(self, *operations):
        ops = [{"bucket": self.bucket, "key": self.key, **operation} for operation in operations]
        return self.send(200, "POST", "/v1/batch", {"ops": ops}).json()["results"]

    def read(self):
        found = self.get()
        assert found.text.strip() == self.value
        if self.size > 1024:  # or the table would not test what it is for
            assert found.headers["content-encoding"] and found.headers["etag"].startswith("W/")

    def conditional_read(self):
        head = self.send(200, "HEAD", self.path)
        for etag in (self.etag(), head.headers["etag"], self.run_batch({"op": "get"})[0]["etag"]):
            self.get(304, {"If-None-Match": etag})
            self.get(200, {"If-Match": etag})
        self.get(412, {"If-Match": 'W/"0123456789abcdef"'})

    def partial_read(self):
        strong = self.etag().removeprefix("W/")
        assert self.get(206, {"Range": "bytes=2-8", "If-Range": strong}).text == self.value[2:9]
        assert self.get(200, {"Range": "bytes=2-8", "If-Range": "W/" + strong}).text == self.value

    def delete(self):
        context = self.get().headers.get("ouro-context")
        self.send(204, "DELETE", self.path, headers=context and {"Ouro-Context": context})
        self.get(404)

    def generated_key(self):
        path = f"/v1/kv/{self.bucket}"
        location = self.send(201, "POST", path, self.other, JSON).headers["location"]
        assert self.send(200, "GET", urllib.parse.urljoin(path, location)).text == self.other

    def update_with_context(self):
        context = {"Ouro-Context": self.get().headers["ouro-context"]}
        self.put(204, self.other, context)
        assert self.get().text == self.other
        return context

    def resolve_siblings(self):
        self.put(204, self.value, self.update_with_context())
        found = self.get(300).json()
        assert sorted(each["value"] for each in found["values"]) == [self.value, self.other]
        self.run_batch({"op": "put", "value": self.other, "context": found["context"]})
        assert self.get().text == self.other

    def compare_and_set(self):
        self.put(412, self.other, {"If-None-Match": self.etag()})
        for status, method, query, body in ((204, "PUT", "", self.other), (204, "PATCH", "", {"n": 1}),
                                            (200, "POST", "?add=1&field=n", None), (204, "DELETE", "", None)):
            headers = {**JSON, "If-Match": self.etag()}
            self.send(status, method, self.path + query, body, headers)
            self.send(412, method, self.path + query, body, headers)

    def transaction(self):
        body = {"compare": [{"key": self.key, "etag": self.etag()}], "else": [{"op": "get", "key": self.key}],
                "then": [{"op": "put", "key": self.key, "value": self.other, "meta": {"é": "東"}}]}
        first, second = (self.send(200, "POST", f"/v1/txn/{self.bucket}", body).json() for _ in range(2))
        assert first["succeeded"] and second["results"][0]["value"] == self.other
        assert self.run_batch({"op": "get"})[0]["meta"] == {"é": "東"}

    def lease_and_lock(self):
        leases, lock = f"/v1/leases/{self.bucket}", f"/v1/locks/{self.bucket}/{self.key}"
        lease = self.send(201, "POST", leases, {"ttl": 600}).json()["lease"]
        token = self.send(200, "POST", lock, {"lease": lease}).json()["token"]
        headers = {"If-Fence": f"lock={self.key};token={token}", "Ouro-Lease": lease}
        self.put(204, self.other, headers)
        self.send(200, "PUT", f"{leases}/{self.get().headers['ouro-lease']}")
        self.send(204, "DELETE", f"{lock}?token={token}")
        self.put(412, self.other, headers)
        self.send(204, "DELETE", f"{leases}/{lease}")
        self.get(404)

    def patch(self):
        self.send(204, "PATCH", self.path, {"w": self.other})
        assert self.get().json() == {**json.loads(self.value), "w": self.other}

    def add(self):
        assert self.send(200, "POST", f"{self.path}?add=-2").json() == 5
        assert int(self.run_batch({"op": "add", "by": 3})[0]["value"]) == 8

    def change_members(self):
        self.send(204, "PATCH", self.path, {"add": ["new"], "remove": self.members[1:]})
        self.send(200, "GET", f"{self.path}?member=new")
        cursor = self.send(200, "GET", f"{self.path}?limit=1").json()["cursor"]
        assert self.send(200, "GET", f"{self.path}?limit=1&cursor={cursor}").json()["members"] == ["new"]

    def batch(self):
        results = self.run_batch({"op": "get"}, {"op": "delete"}, {"op": "get"})
        assert [each["status"] for each in results] == [200, 204, 404] and results[0]["value"].strip() == self.value

    def metadata(self):
        meta = {"größe": "東京 😀 Å à", "a%41": "100%25"}  # the bytes 85 and A0 are white space in ISO 8859-1
        self.run_batch({"op": "put", "value": self.other, "meta": meta})
        headers = {name: text for name, text in self.get().headers.items() if name.startswith("ouro-meta-")}
        assert headers["ouro-meta-gr%c3%b6%c3%9fe"].encode("latin-1").decode() == meta["größe"]
        self.put(204, self.value, {**headers, "Ouro-Meta-By": "José"})
        assert self.get().headers["ouro-meta-by"] == "José"
        assert self.run_batch({"op": "get"})[0]["meta"] == {**meta, "by": "José"}

    def scan(self):
        path = f"/v1/kv/{self.bucket}?prefix={self.key}&values={int(self.bucket != 'set')}"
        [item] = self.send(200, "GET", path).json()["items"]
        assert item["key"] == self.key and (self.bucket == "set" or item["value"].strip() == self.value)
        lines = self.send(200, "GET", path, headers={"Accept": "application/x-ndjson"}).text.splitlines()
        assert item in map(json.loads, lines)

    def query(self):
        [item] = self.send(200, "POST", f"/v1/query/{self.bucket}", {"prefix": self.key}).json()["items"]
        assert compact(item["document"]) == self.value
        self.get(304, {"If-None-Match": item["etag"]})

    def indexed_query(self):
        document = {**json.loads(self.value), "id": self.key}
        self.put(204, document)
        found = self.send(200, "POST", f"/v1/query/{self.bucket}/id", {"where": {"id": self.key}}).json()
        assert [item["document"] for item in found["items"]] == [document]

    def watch(self):
        path = f"/v1/watch/{self.bucket}?prefix={self.key}&values={int(self.bucket != 'set')}"
        cursor = re.match("id: (.+)", self.send(200, "GET", path, until="\n\n").text)[1]
        operation, field, expected = {
            "counter": ({"op": "add", "by": 1}, "value", "8"),
            "set": ({"op": "patch", "value": '{"add":["new"]}'}, "member", "new"),
        }.get(self.bucket, ({"op": "put", "value": self.other}, "value", self.other))
        self.run_batch(operation)
        pattern = "event: put\ndata: (.+)\n\n"
        stream = self.send(200, "GET", path, headers={"Last-Event-ID": cursor}, until=pattern)
        polled = self.send(200, "GET", f"{path}&feed=longpoll&since={cursor}").json()
        for event in (json.loads(re.search(pattern, stream.text)[1]), polled["events"][0]):
            assert event[field].strip() == expected


TABLE = {
    Case.read: BUCKETS,
    Case.conditional_read: BUCKETS,
    Case.partial_read: VALUES,
    Case.delete: BUCKETS,
    Case.generated_key: VALUES,
    Case.update_with_context: ("siblings", "lww"),
    Case.resolve_siblings: ("siblings",),
    Case.compare_and_set: ("strong",),
    Case.transaction: ("strong",),
    Case.lease_and_lock: ("strong",),
    Case.patch: ("strong", "document"),
    Case.add: ("counter",),
    Case.change_members: ("set",),
    Case.batch: BUCKETS,
    Case.metadata: VALUES,
    Case.scan: BUCKETS,
    Case.query: VALUES,
    Case.indexed_query: INDEXED,
    Case.watch: BUCKETS,
}


class OrdinaryClients(cluster.ClusterTest):
    size = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        [cls.node] = cls.cluster.nodes
        for name, properties in BUCKETS.items():
            made = cls.node.ask("PUT", f"/v1/buckets/{name}", compact({**properties, "watch": True}))
            assert made.status < 300, made
        for name in INDEXED:
            done = cluster.run_ouro("index", "create", name, "id", "id", *cls.cluster.cli_flags())
            assert done.returncode == 0, done.stderr
        cluster.wait_until(lambda: cls.node.get("absent", "strong").status == 404, 30, "the shard has a leader")

    def run_table(self, server):
        clients = {"fetch": ["node", HERE / "relay_fetch.mjs"],
                   "requests": [sys.executable, "-B", HERE / "relay_requests.py"]}
        cells = [(operation, bucket, size) for operation, buckets in TABLE.items() for bucket in buckets
                 for size in (SIZES[:1] if bucket == "counter" else SIZES)]
        for client, command in clients.items():
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as process:
                for operation, bucket, size in cells:
                    with self.subTest(operation.__name__, client=client, bucket=bucket, size=size):
                        operation(Case(Relay(process, server), bucket, size))

    def test_the_table_directly(self):
        self.run_table(self.node)

    @nginx.required
    def test_the_table_behind_a_compressing_nginx(self):
        self.run_table(nginx.start(
            self.addCleanup, f"{COMPRESSING} location / {{ proxy_pass http://127.0.0.1:{self.node.port}; }}"))

    def test_the_command_and_the_python_client_take_every_form_of_an_etag(self):
        def etag_in(form):
            return form.format(self.node.put("forms", b"v", bucket="strong").headers["etag"].strip('"'))
        with ouro.Client([f"{self.node.host}:{self.node.port}"]) as client:
            for form in ("{}", '"{}"', 'W/"{}"'):
                client.bucket("strong").put("forms", "new", ouro.WriteOptions(if_match=etag_in(form)))
                command = ("put", "strong", "forms", "new", "--if-match", etag_in(form), *self.cluster.cli_flags())
                self.assertEqual([cluster.run_ouro(*command).returncode for _ in range(2)], [0, 4])

    def test_the_command_and_the_python_client_keep_non_ascii_metadata(self):
        meta = {"größe": "東京", "a%41": "x"}
        with ouro.Client([f"{self.node.host}:{self.node.port}"]) as client:
            bucket = client.bucket("strong")
            bucket.put("named", "old", ouro.WriteOptions(meta=meta))
            editor = "sed -i s/old/new/"
            cluster.run_ouro("edit", "strong", "named", *self.cluster.cli_flags(), EDITOR=editor, VISUAL=editor)
            for entry in (bucket.get("named"), *bucket.batch([ouro.Op.get("named")])):
                self.assertEqual((entry.values[0].data, entry.values[0].meta), (b"new", meta))


if __name__ == "__main__":
    cluster.main()
