"""The scenario for what 0.1.0 lacks: security, strong buckets, leases, locks, backups and encryption."""
import json

import servers
from declared_interface import metric_facts
from observed_interface import Observer, field_facts

DOCUMENTS = (
    "/v1/auth/can?user=shop&verb=read&bucket=b&key=k", "/v1/auth/export", "/v1/auth/roles", "/v1/auth/roles/tenant",
    "/v1/auth/status", "/v1/auth/tokens", "/v1/auth/tokens/TOKEN_ID", "/v1/auth/users", "/v1/auth/users/shop",
    "/v1/auth/whoami", "/v1/backup", "/v1/backup/buckets", "/v1/backup/buckets/s?empty=1", "/v1/buckets/s",
    "/v1/cluster", "/v1/compaction", "/v1/encryption", "/v1/kv/s?values=1&snapshot=1", "/v1/leases/s/LEASE",
    "/v1/locks/s", "/v1/locks/s/held", "/v1/overview", "/v1/ring/locate/s/k", "/v1/shards/s",
    "/v1/watch/s?feed=longpoll&since=0")

JSON_COMMANDS = (
    "add s counter 1", "auth can shop read b/k", "auth status", "auth whoami", "bucket shards s", "bucket show s",
    "cluster status", "encryption status", "get s k", "lease renew s LEASE", "lease show s LEASE", "put s other v",
    "role list", "role show tenant", "scan s", "token list", "user list", "user show shop")


def transaction(*operations, **fields):
    return "POST", "/v1/txn/s", json.dumps({"then": operations, **fields})


# name: method, target, body, headers
BAD_REQUESTS = {
    "unknown token": ("GET", "/v1/ring", None, {"Authorization": "Bearer nothing"}),
    "absent user": ("GET", "/v1/auth/users/absent"),
    "absent role of a user": ("PUT", "/v1/auth/users/u", '{"roles":["absent"]}'),
    "unknown verb": ("PUT", "/v1/auth/roles/r", '{"grants":[{"verbs":["nothing"]}]}'),
    "transaction in an ordinary bucket": ("POST", "/v1/txn/b", '{"then":[{"op":"get","key":"k"}]}'),
    "header that a route cannot obey": ("POST", "/v1/cluster/abort", None, {"If-Match": '"1"'}),
    "quorum in a strong bucket": ("GET", "/v1/kv/s/k?r=1"),
    "context in a strong bucket": ("PUT", "/v1/kv/s/k", "v", {"Ouro-Context": "nothing"}),
    "other etag": ("PUT", "/v1/kv/s/k", "v", {"If-Match": f'"{"0" * 16}"'}),
    "key that exists": ("PUT", "/v1/kv/s/k", "v", {"If-None-Match": "*"}),
    "malformed fence": ("PUT", "/v1/kv/s/k", "v", {"If-Fence": "nothing"}),
    "stale fence": ("PUT", "/v1/kv/s/k", "v", {"If-Fence": f"lock=held;token={'0' * 15}1"}),
    "add to text": ("POST", "/v1/kv/s/k?add=1"),
    "sum out of range": transaction(*[{"op": "add", "key": "sum", "by": 2**63 - 1}] * 2),
    "long transaction": transaction(*[{"op": "get", "key": "k"}] * 5000),
    "empty transaction": transaction(),
    "absent lease": ("GET", f"/v1/leases/s/{'f' * 16}"),
    "lease without a ttl": ("POST", "/v1/leases/s", '{"ttl":0}'),
    "held lock": ("POST", "/v1/locks/s/held", '{"lease":"OTHER"}'),
    "free lock": ("GET", "/v1/locks/s/free"),
    "release with a stale token": ("DELETE", f"/v1/locks/s/held?token={'0' * 15}1"),
    "even number of replicas": ("PUT", "/v1/buckets/even", '{"conflict":"strong","n":2}'),
    "recovery of a healthy bucket": ("POST", "/v1/shards/s/recover", '{"accept_data_loss":true}'),
}

EXIT_CASES = (
    "get s k --token-file shop.token", "get b k --token-file shop.token", "get b k --token-file security/ca.crt",
    "get b k --ca-file other/ca.crt", "auth can shop read b/k", "auth can shop write b/k", "user show absent",
    "role set r nothing", "put s k v --if-absent", f"put s k v --if-match {'0' * 16}", "put s f v --fence held:FENCE",
    f"put s f v --fence held:{'0' * 15}1", "put s f v --lease LEASE", "add s k 1", f"lease show s {'f' * 16}",
    "lock s held --wait 0 -- true", "lock s free -- sh -c 'exit 9'",
    "lock s free -- sh -c 'test -n \"$OURO_LEASE\" -a -n \"$OURO_FENCE\"'", "bucket recover s --accept-data-loss",
    "export s --snapshot", "security init --dir other", "encryption keygen backup.key")

BACKUP_EXIT_CASES = (
    "backup create unencrypted", "backup restore backups --key-file backup.key", "backup verify backups",
    "backup verify backups --key-file backup.key", "backup verify backups --key-file backup.key --backup 9",
    "backup list absent", "backup prune backups")


class SecureObserver(Observer):
    """Takes three secure nodes through a fixed scenario and collects facts."""

    def observe(self):
        servers.secure(self.nodes, self.binary)
        servers.write_founder_configs(self.nodes)
        servers.start(self.nodes, self.binary)
        servers.wait_until_connected(self.nodes)
        return self.run_stages(self.secure, self.backups, self.secure_offline)

    def generate_load(self):
        """No field of this scenario depends on load."""

    def documents(self):
        for target in DOCUMENTS:
            self.request("GET", target)
        for node in self.nodes:  # a shard's leader shows more
            self.facts |= metric_facts(node.ask("GET", "/metrics").body.decode())

    def manage_access(self):
        self.request("PUT", "/v1/auth/roles/tenant", {"grants": [{"bucket": "b", "prefix": "k", "verbs": ["read"]}]})
        self.request("PUT", "/v1/auth/users/shop", {"roles": ["tenant"], "rate_limit": 1000})
        self.aliases["TOKEN_ID"] = self.request("POST", "/v1/auth/tokens", {"user": "shop", "ttl": 3600})["id"]
        self.request("POST", "/v1/auth/import", self.node.call("GET", "/v1/auth/export"))
        self.json_command("token create shop --file shop.token --json")
        self.json_command("role set brief metrics --json")
        self.json_command("user set brief brief --rate-limit 1 --json")
        created = self.json_command("token create brief --ttl 1h --json")
        self.aliases["BRIEF_ID"], brief = created["id"], {"Authorization": f"Bearer {created['token']}"}
        self.error("missing grant", "GET", "/v1/kv/b/k", None, brief)
        for _ in range(10):
            self.error("request above the rate limit", "GET", "/v1/auth/whoami", None, brief)
        for line in ("token revoke BRIEF_ID", "user delete brief", "role delete brief",
                     "certificate revoke other/clients/shop.crt", "certificate revoked",
                     "certificate reinstate other/clients/shop.crt"):
            self.json_command(f"{line} --json")

        plain = servers.Server(self.node.root, self.node.name, self.node.host, self.node.port)
        response = plain.ask("GET", "/v1/ring")
        plain.disconnect()
        self.facts.add(f"error {response.status} {response.json()['code']} for plain HTTP")

    def write_data(self):
        self.request("PUT", "/v1/buckets/s", {"conflict": "strong", "shards": 2, "watch": True})
        servers.wait_until_available(self.nodes, "s")
        self.node.put("k", b"v", bucket="b", query="?w=3")
        self.aliases["LEASE"] = self.request("POST", "/v1/leases/s", {"ttl": 3600})["lease"]
        self.aliases["OTHER"] = self.json_command("lease grant s 3600 --json")["lease"]
        self.request("PUT", "/v1/leases/s/LEASE")
        self.aliases["FENCE"] = self.request("POST", "/v1/locks/s/held", {"lease": "LEASE"})["token"]
        self.node.put("k", b"v", bucket="s", Ouro_TTL="3600", Ouro_Meta_By="Ana")
        self.node.put("leased", b"v", bucket="s", Ouro_Lease=self.aliases["LEASE"])
        document = {"compare": [{"key": "k", "exists": True}], "fence": {"lock": "held", "token": "FENCE"}, "then": [
            {"op": "put", "key": "a", "value_base64": "/w=="}, {"op": "get", "key": "a"}, {"op": "get", "key": "k"},
            {"op": "add", "key": "counter", "by": 1}, {"op": "delete", "key": "a"}]}
        self.request("POST", "/v1/txn/s", document)
        self.json_command("txn s --json", stdin=self.expand(json.dumps(document)).encode())
        self.command("txn s", stdin=b'{"compare":[{"key":"k","exists":false}]}')

    def secure(self):
        for line in ("security init --dir other", "security node n9 --host n9.example --dir other",
                     "security client shop --dir other", "encryption keygen backup.key", "token generate new.token"):
            self.json_command(f"{line} --json", online=False)
        self.manage_access()
        self.write_data()
        for name, request in BAD_REQUESTS.items():
            self.error(name, *request)
        for line in EXIT_CASES:
            self.command(line)
        self.request("POST", "/v1/locks/s/held", {"lease": "OTHER", "wait": 1})
        self.json_command("lease revoke s OTHER --json")
        self.json_command("export s")
        for line in ("encryption rewrite n1", "node compact n1"):
            self.json_command(f"{line} --json")

        def commands():
            for line in JSON_COMMANDS:
                self.json_command(f"{line} --json")

        self.sample("secure", self.documents, commands)

    def backups(self):
        for line in ("create backups", "verify backups", "restore backups --bucket b --as copy --users"):
            self.json_command(f"backup {line} --key-file backup.key --json")
        for line in ("list backups", "prune backups --keep 1 --dry-run"):
            self.json_command(f"backup {line} --json")
        for line in BACKUP_EXIT_CASES:
            self.command(line)
        min((self.node.root / "backups" / "chunks").glob("*/*")).unlink()
        self.facts.add("exit {} for the verification of a backup that lacks a chunk".format(servers.run(
            self.binary, "backup", "verify", "backups", "--key-file", "backup.key", cwd=self.node.root).returncode))

    def secure_offline(self):
        self.node.stop()
        for path in (self.node.root / "n1" / "audit").iterdir():
            for line in path.read_text().splitlines():
                self.facts.update(field_facts("audit", json.loads(line)))
        key = "--encryption-key-file security/master.key"
        for line in ("engine stats n1/strong", "engine verify n1/strong", "cluster recover n1 --from-backup"):
            self.json_command(f"{line} {key} --json", online=False)
        for line in ("engine verify n1/data", f"engine verify n1/data {key}",
                     "engine verify n1/data --encryption-key-file backup.key"):
            self.command(line, online=False)
