"""The interface that a running cluster shows: JSON fields, error codes and exit codes.

The OpenAPI document leaves most administrative responses open, so their fields are observed.
"""
import json
import re
import shlex
import signal
import socket
import time

import servers
from declared_interface import metric_facts, openapi_facts

# Errors that take a failing disk, overload, a race or a special build. They are looked up in the
# sources; the unit tests of the API provoke them.
UNPROVOKED_ERRORS = (
    "auth_unavailable", "batch_full", "busy", "dashboard_disabled", "exists", "internal", "key_busy",
    "no_leader", "no_space", "outcome_unknown", "overloaded", "request_timeout", "stale_epoch", "storage",
    "timeout", "too_many", "too_many_streams", "clock_unsteady", "expiry_unconfirmed", "starting", "index_building",
    "quota_exceeded", "bad_signature")

DOCUMENTS = (
    "/", "/livez", "/readyz", "/startupz", "/v1/anti-entropy?arcs=all", "/v1/arcs", "/v1/buckets",
    "/v1/config", "/v1/debug/key/b/siblings", "/v1/hints", "/v1/history",
    "/v1/hot-keys", "/v1/kv/b?values=1&limit=2", "/v1/liveness", "/v1/log", "/v1/overview",
    "/v1/ring", "/v1/ring/locate/b/k", "/v1/sightings", "/v1/slow", "/v1/transfers",
    "/v1/transfers/incoming", "/v1/used-buckets", "/v1/watch/watched?feed=longpoll&since=0")

JSON_COMMANDS = (
    "bucket list", "bucket show watched", "debug key b k", "doctor", "get b k",
    "hints list", "node list", "node config", "put b other v", "del b other", "repair status",
    "ring show", "ring locate b k", "scan b", "top --count 1", "transfers")

# name: method, target, body, headers
BAD_REQUESTS = {
    "unknown route": ("GET", "/v1/nothing"),
    "unknown method": ("POST", "/v1/ring"),
    "unknown parameter": ("GET", "/v1/kv/b/k?nothing=1"),
    "broken escape": ("GET", "/v1/kv/b/%zz"),
    "bucket name": ("GET", "/v1/kv/a*b/k"),
    "empty key": ("GET", "/v1/kv/b/"),
    "long key": ("GET", "/v1/kv/b/" + "k" * 5000),
    "long target": ("GET", "/" + "k" * 70000),
    "absent key": ("GET", "/v1/kv/b/absent"),
    "absent bucket": ("DELETE", "/v1/buckets/absent"),
    "absent node": ("GET", "/v1/hints?node=absent"),
    "r above n": ("GET", "/v1/kv/b/k?r=5"),
    "body of a get": ("GET", "/v1/kv/b/k", "v"),
    "context": ("PUT", "/v1/kv/b/k", "v", {"Ouro-Context": "nothing"}),
    "ttl": ("PUT", "/v1/kv/b/k", "v", {"Ouro-TTL": "soon"}),
    "empty meta name": ("PUT", "/v1/kv/b/k", "v", {"Ouro-Meta-": "v"}),
    "long content type": ("PUT", "/v1/kv/b/k", "v", {"Content-Type": "a/" + "b" * 300}),
    "long idempotency key": ("PUT", "/v1/kv/b/k", "v", {"Idempotency-Key": "k" * 2000}),
    "reused idempotency key": ("PUT", "/v1/kv/b/once", "other", {"Idempotency-Key": "first"}),
    "repeated header": ("PUT", "/v1/kv/b/k", "v", {"Ouro-TTL": "1", "ouro-ttl": "2"}),
    "partial put": ("PUT", "/v1/kv/b/k", "v", {"Content-Range": "bytes 0-0/9"}),
    "conditional put": ("PUT", "/v1/kv/b/k", "v", {"If-Match": '"0"'}),
    "conditional get": ("GET", "/v1/kv/b/k", None, {"If-Match": '"0"'}),
    "range": ("GET", "/v1/kv/b/k", None, {"Range": "bytes=50-60"}),
    "siblings as one value": ("GET", "/v1/kv/b/siblings", None, {"Accept": "text/plain"}),
    "malformed digest": ("PUT", "/v1/kv/b/k", "v", {"Repr-Digest": "nothing"}),
    "wrong digest": ("PUT", "/v1/kv/b/k", "v", {"Repr-Digest": f"sha-256=:{'A' * 43}=:"}),
    "unknown encoding": ("PUT", "/v1/kv/b/k", "v", {"Content-Encoding": "nothing"}),
    "broken gzip": ("PUT", "/v1/kv/b/k", "not gzip", {"Content-Encoding": "gzip"}),
    "large value": ("PUT", "/v1/kv/b/k", None, {"Content-Length": str(9 << 20)}),
    "large body": ("POST", "/v1/cluster/stage", None, {"Content-Length": str(9 << 20)}),
    "expectation": ("PUT", "/v1/kv/b/k", "v", {"Expect": "nothing"}),
    "content length": ("PUT", "/v1/kv/b/k", None, {"Content-Length": "nothing"}),
    "many headers": ("GET", "/", None, {f"X-{i}": "v" for i in range(2000)}),
    "foreign host": ("GET", "/v1/ring", None, {"Host": "other.example"}),
    "foreign origin": ("PUT", "/v1/kv/b/k", "v", {"Origin": "http://other.example"}),
    "no context": ("PUT", "/v1/kv/guarded/k", "v"),
    "broken json": ("POST", "/v1/batch", "{", servers.JSON),
    "long batch": ("POST", "/v1/batch", json.dumps(
        {"ops": [{"op": "get", "bucket": "b", "key": "k"}] * 5000}), servers.JSON),
    "impossible properties": ("PUT", "/v1/buckets/x", '{"conflict":"lww","require_context":true}'),
    "abort without a change": ("POST", "/v1/cluster/abort"),
    "live node declared lost": ("POST", "/v1/cluster/stage", '{"action":"lost","node":"n2"}'),
}

# Run against a healthy cluster.
EXIT_CASES = (
    "get b k", "get b absent", "get b siblings", "get b k -r 5", "get b", "get b k --nothing",
    "put b k v --context nothing", "del b absent", "bucket drop b", "bucket drop absent --yes",
    "bucket set x nothing=1", "cluster leave absent", "cluster abort", "cluster plan",
    "api GET /v1/nothing", "import absent.ndjson", "export b", "scan b --prefix k", "nothing")


def field_facts(prefix, value, path=""):
    """The path and JSON type of every field. A null shows only that the field exists."""
    if path and not path.endswith("[]"):
        yield f"field {prefix} {path}"
    if isinstance(value, dict):
        for name, field in value.items():
            yield from field_facts(prefix, field, f"{path}.{name}")
    elif isinstance(value, list):
        for item in value:
            yield from field_facts(prefix, item, f"{path}[]")
    elif value is not None:
        kind = {bool: "boolean", str: "string"}.get(type(value), "number")
        yield f"field {prefix} {path} {kind}"


class Observer:
    """Takes three nodes through a fixed scenario and collects facts.

    Some fields appear only after a while, so each stage waits for `settling_seconds`, and is then
    sampled until `is_complete(stage, facts)` returns true.
    """

    def __init__(self, binary, nodes, is_complete, settling_seconds):
        self.binary, self.nodes, self.is_complete = binary, nodes, is_complete
        self.node, self.stages = nodes[0], {}
        self.facts, self.settling_seconds = set(), settling_seconds
        self.aliases = {}  # values that differ between runs, by the placeholder that facts have instead

    def observe(self):
        """Returns the facts by stage."""
        servers.write_founder_configs(self.nodes, "slow_request_ms = 1\n")
        servers.start(self.nodes, self.binary)
        servers.wait_until_connected(self.nodes)
        return self.run_stages(self.healthy, self.node_down, self.changing, self.offline)

    def run_stages(self, *stages):
        for stage in stages:
            self.facts = self.stages[stage.__name__] = set()
            stage()
        return self.stages

    def sample(self, stage, *collectors):
        self.generate_load()
        time.sleep(self.settling_seconds)
        while True:
            for collect in collectors:
                collect()
            if self.is_complete(stage, self.facts):
                return
            time.sleep(1)

    def expand(self, text):
        return re.sub(r"\w+", lambda word: self.aliases.get(word[0], word[0]), text)

    def request(self, method, target, document=None):
        body = None if document is None else self.expand(json.dumps(document))
        response = self.node.ask(method, self.expand(target), body, {"Accept": "application/json"})
        if response.status > 300 or not response.body:
            return None
        self.facts.update(field_facts(f"{method} {target.partition('?')[0]}", response.json()))
        return response.json()

    def error(self, name, method, target, body=None, headers=None):
        connection = self.node.clone()
        response = connection.ask(method, self.expand(target), body and self.expand(body), headers)
        connection.disconnect()
        if response.status >= 400:
            self.facts.add(f"error {response.status} {response.json()['code']} for {name}")
            self.facts.update(field_facts("problem", response.json()))

    def command(self, line, online=True, exit_code=True, stdin=b""):
        environment = {"OURO_NODE": self.node.address, **self.node.credentials} if online else {}
        process = servers.run(self.binary, *shlex.split(self.expand(line)), cwd=self.node.root, stdin=stdin,
                              **environment)
        if exit_code:
            self.facts.add(f"exit {process.returncode} for ouro {line}")
        return process.stdout.decode()

    def json_command(self, line, **options):
        """Returns the last document."""
        text, document = self.command(line, exit_code=False, **options).strip(), None
        while text:  # one document, or one per line
            document, end = json.JSONDecoder().raw_decode(text)
            self.facts.update(field_facts(f"ouro {line}", document))
            text = text[end:].lstrip()
        return document

    def generate_load(self):
        """Fills the lists of slow requests and hot keys, and of hints while a node is down."""
        for size in (2 << 20, *range(20)):
            self.node.put("hot", bytes(size), bucket="load")

    def documents(self):
        self.generate_load()
        for target in DOCUMENTS:
            self.request("GET", target)
        for node in filter(servers.Server.is_running, self.nodes):  # the leader shows more
            self.facts.update(field_facts("GET /v1/cluster", node.call("GET", "/v1/cluster")))
        self.facts |= metric_facts(self.node.ask("GET", "/metrics").body.decode())

    def write_data(self):
        node = self.node
        self.request("PUT", "/v1/buckets/watched", {"watch": True})
        # A key's report lists its dot log rows, which only a watched bucket retains after replication.
        self.request("PUT", "/v1/buckets/b", {"watch": True})
        self.request("PUT", "/v1/buckets/guarded", {"require_context": True, "siblings_max": 1})
        servers.wait_until_connected(self.nodes)
        for bucket in ("b", "watched"):
            node.put("k", b"v", bucket=bucket, query="?w=3", Ouro_TTL="3600", Ouro_Meta_By="Ana")
        node.put("once", b"v", bucket="b", query="?w=3", Idempotency_Key="first")
        for bucket, key in (("b", "siblings"), ("guarded", "k")):
            context = {"Ouro-Context": node.get(key, bucket).headers["ouro-context"]}
            target = f"/v1/kv/{bucket}/{key}?w=3"
            node.ask("PUT", target, "first", context)
            self.error("one sibling too many", "PUT", target, "second", context)

    def healthy(self):
        self.facts |= openapi_facts(self.node.call("GET", "/openapi.json"))
        self.write_data()
        self.request("GET", "/v1/kv/b/siblings")
        results = self.request("POST", "/v1/batch", {"ops": [
            {"op": "put", "bucket": "b", "key": "batched", "value_base64": "/w=="},
            *({"op": "get", "bucket": "b", "key": key}
              for key in ("k", "batched", "siblings", "absent")), {"op": "nothing"}]})["results"]
        self.facts.add(f"error {results[-1]['status']} {results[-1]['code']} for unknown operation")
        for name, request in BAD_REQUESTS.items():
            self.error(name, *request)
        for line in EXIT_CASES:
            self.command(line)
        self.json_command("export b")
        for _ in range(10):  # 5 % of the operations are updates, so a short run can have none
            report = self.json_command("bench --keys 20 --seconds 1 --connections 1 --rate 50 --json")
            if report and "update" in report["operations"]:
                break
        self.administer()

        def commands():
            for line in JSON_COMMANDS:
                self.json_command(f"{line} --json")

        self.sample("healthy", self.documents, commands)

    def administer(self):
        self.request("POST", "/v1/ring/what-if", {"down": ["n2", "n3"]})
        self.request("POST", "/v1/ring/what-if", {"join": [{"zone": "b", "weight": 2}]})
        self.request("POST", "/v1/cluster/double", {"dry_run": True})
        self.request("POST", "/v1/hints/sync", {"target": "n2", "timeout_ms": 60000})
        for subject in ("hints", "anti-entropy"):
            self.request("POST", f"/v1/{subject}/pause", {})
        self.error("repair while paused", "POST", "/v1/anti-entropy/run", "{}")
        for subject in ("hints", "anti-entropy"):
            self.request("POST", f"/v1/{subject}/resume", {})
        self.request("POST", "/v1/anti-entropy/run", {"arc": 1})
        self.command("node compact n1", exit_code=False)  # so that the last stage finds SSTables

        cursor = self.node.call("GET", "/v1/kv/b?limit=1")["cursor"]
        self.error("cursor of another bucket", "GET", f"/v1/kv/watched?cursor={cursor}")
        for key in ("1", "2"):
            self.node.put(key, b"v", bucket="gone")
        cursor = self.node.call("GET", "/v1/kv/gone?limit=1")["cursor"]
        self.node.call("DELETE", "/v1/buckets/gone")
        self.error("cursor of a dropped bucket", "GET", f"/v1/kv/gone?cursor={cursor}")

        config = self.node.config.read_text()
        self.node.config.write_text("read_only = true\n" + config)
        self.request("POST", "/v1/config/reload")
        self.error("write to a read-only node", "PUT", "/v1/kv/b/k", "v")
        self.node.config.write_text(config)
        self.node.process.send_signal(signal.SIGHUP)  # a read-only node rejects a POST
        servers.wait_until(lambda: self.node.put("k", b"v", bucket="load").status < 300,
                           "the node accepts writes again")

    def node_down(self):
        self.nodes[2].kill()
        servers.wait_until_connected(self.nodes[:2])
        servers.wait_until_unreachable(self.nodes[2], self.node)
        self.error("read without a quorum", "GET", "/v1/kv/b/k?consistency=all")
        self.error("pause with a node down", "POST", "/v1/anti-entropy/pause", "{}")
        self.error("sync of a node that is down", "POST", "/v1/hints/sync",
                   '{"target":"n3","timeout_ms":200}')
        self.command("get b k --consistency all")
        self.sample("node_down", self.documents)

    def changing(self):
        """The change cannot finish, because it waits for the node that is down."""
        self.request("POST", "/v1/cluster/stage", {"action": "leave", "node": "n3"})
        self.request("GET", "/v1/cluster")
        self.error("commit of another plan", "POST", "/v1/cluster/commit",
                   json.dumps({"plan": "1" * 16}))
        self.command(f"cluster commit --yes --plan {'1' * 16}")
        servers.wait_until(lambda: self.request("POST", "/v1/cluster/commit", {
            "plan": self.request("POST", "/v1/cluster/plan")["hash"]}), "the plan is committed")
        self.sample("changing", self.documents)

    def offline(self):
        self.node.stop()
        self.command("get b k")
        with socket.create_server((servers.HOST, 0)) as silent:
            address = f"{servers.HOST}:{silent.getsockname()[1]}"
            lost = servers.run(self.binary, "put", "b", "k", "v", "--timeout", 100,
                               "--node", address)
            self.facts.add(f"exit {lost.returncode} for a write without a response")
        for line in ("version", "config show", "engine stats n1/data", "engine verify n1/data",
                     "engine dump n1/meta --limit 1", "engine repair n1/data --dry-run",
                     "cluster recover n1"):
            self.json_command(f"{line} --json", online=False)
        for line in ("--help", "--version", "config check n1.toml", "config check absent.toml",
                     "serve --config absent.toml", "serve --nothing", "engine verify n1/data",
                     "engine stats absent", "engine dump n1/data --table absent"):
            self.command(line, online=False)
