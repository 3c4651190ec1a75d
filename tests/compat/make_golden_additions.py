"""The parts of a golden cluster that 0.1.0 lacks: access control, strong buckets and backups."""
import base64
import json
import pathlib
import shutil

import servers
from releases import V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_9_0
from servers import output_of
from stored_values import bytes_of, escape, read_values

# The time of a shard stands still while it has no leader, so a stored lease never runs out.
LONGEST_LEASE = 86_400
CENTURY = 100 * 365 * 86_400

ROLES = {
    "tenant": [{"bucket": "plain", "prefix": "log/", "verbs": ["read", "list"]},
               {"bucket": "plain", "prefix_base64": "dGFibGUvAP8=", "verbs": ["read"]}],
    "worker": [{"bucket": "jobs", "verbs": ["read", "write", "lock"]}, {"verbs": ["metrics"]}],
}
USERS = {"shop": {"roles": ["tenant"], "rate_limit": 500}, "worker": {"roles": ["worker", "monitor"]},
         "former": {"roles": ["tenant"]}}
TOKENS = {"permanent": {"user": "shop"}, "long": {"user": "shop", "ttl": CENTURY},
          "expired": {"user": "shop", "ttl": 3600}, "revoked": {"user": "shop"},
          "of_deleted_user": {"user": "former"}, "worker": {"user": "worker"}}

GUARDED = "guarded"  # a role and a user

AUTOPILOT = {"enabled": True, "down_after_seconds": None, "stable_for_seconds": 45}

# Every setting that 0.1.0 lacks, by file and the first release that reads it. Some exclude each other.
CONFIGS = {
    ("secure", V0_2_0): """\
security_dir = "security/nodes/n1"
auth = "permissive"
admin_token_file = "security/admin.token.digest"
auth_max_staleness_seconds = 30
audit_dir = "/var/log/ouro"
audit_max_mib = 64
audit_buckets = ["bank"]
audit_key_names = true
encryption_key_file = "security/master.key"
http_tls = "optional"
peer_tls = "optional"
tls_cert_file = "security/nodes/n2/node.crt"
tls_key_file = "security/nodes/n2/node.key"
client_ca_file = "security/ca.crt"
peer_ca_file = "security/ca.crt"
peer_san = "ouro://node/*"
peer_cert_file = "security/nodes/n3/node.crt"
peer_key_file = "security/nodes/n3/node.key"
trace_endpoint = "https://127.0.0.1:61779"
trace_ca_file = "security/ca.crt"
require_all_founders = true
""",
    ("founder", V0_2_0): """\
name = "n1"
join = ["127.0.0.1:61771", "127.0.0.1:61773", "127.0.0.1:61775"]
bootstrap_expect = 3
encryption_key_command = "print-master-key"
query_plus_literal = true
background_priority = "recovery"
""",
    ("regional", V0_3_0): """\
region = "eu"
region_mib_per_second = 8
dot_log_mib = 64
peer_address_map = ["127.0.0.2:61771=127.0.0.1:61771"]
security_dir = "security/nodes/n1"
audit_output = "stdout"
certificate_users = ["URI:spiffe://example.org/sa/*=*", "CN:admin=admin"]
jwt_issuer = "https://127.0.0.1:61779"
jwt_audience = "ouro"
jwt_jwks = "https://127.0.0.1:61779/keys"
jwt_jwks_ca_file = "security/ca.crt"
jwt_jwks_token_file = "security/admin.token"
jwt_user_claim = "email"
jwt_users = ["*@example.com=sso-*"]
jwt_role_claim = "/realm_access/roles"
jwt_roles = ["team-*=tenant-*"]
""",
    ("issuers", V0_4_0): """\
read_threads = 12
compaction_threads = 3
security_dir = "security/nodes/n1"
jwt_issuer = "https://127.0.0.1:61779"
jwt_audience = "ouro"
jwt_audience_claim = "client_id"
jwt_jwks = "https://127.0.0.1:61779/keys"
jwt_users = ["*=sso-*"]
jwt_escape_users = true
jwt_role_claim = "scope"
jwt_split_role_claim = true
jwt_roles = ["admin:db=admin"]
jwt_max_kib = 16

[issuers.pods]
jwt_issuer = "https://127.0.0.1:61779/pods"
jwt_audience = "ouro"
jwt_jwks = "https://127.0.0.1:61779/pods/keys"
jwt_jwks_ca_file = "security/ca.crt"
jwt_users = ["system:serviceaccount:*:*=pod.*.*"]
""",
    ("autopilot", V0_5_0): """\
name = "n1"
join = ["127.0.0.1:61771", "127.0.0.1:61773", "127.0.0.1:61775"]
bootstrap_expect = 3
autopilot = true
cors_origins = ["https://app.example"]
no_fair_pacing = true
scrub_period_hours = 24
""",
    ("tables", V0_6_0): "record_aws_settings = true\n",
    ("upgrade", V0_9_0): 'upgrade_without = ["n3", "n4"]\naccept_data_loss = true\n',
}

# bucket, key: value, or None if the key is deleted
STRONG_VALUES = {}


def write_access(server, certificate_days, clock):
    for name, grants in ROLES.items():
        server.call("PUT", f"/v1/auth/roles/{name}", {"grants": grants})
    for name, user in USERS.items():
        server.call("PUT", f"/v1/auth/users/{name}", user)
    tokens = {name: server.call("POST", "/v1/auth/tokens", request) for name, request in TOKENS.items()}
    server.call("DELETE", f"/v1/auth/tokens/{tokens['revoked']['id']}")
    server.call("DELETE", "/v1/auth/users/former")
    output_of(servers.run(server.binary, "security", "client", "shop", "--days", certificate_days,
                          "--dir", server.root / "security", **clock))
    return {"tokens": {name: token["token"] for name, token in tokens.items()},
            "roles": [server.call("GET", f"/v1/auth/roles/{name}") for name in ROLES],
            "users": [server.call("GET", f"/v1/auth/users/{name}") for name in ("shop", "worker")]}


def write_tenant(server: servers.Server, expected: dict) -> None:
    """Adds the grants and the limit of feature level 5 to the result of write_access()."""
    grants = [{"verbs": ["route"]}, {"bucket": "dynamodb", "prefix": "orders/", "verbs": ["read", "bucket_admin"]}]
    for kind, document in (("roles", {"grants": grants}), ("users", {"roles": ["app"], "byte_rate_limit": 10**6})):
        server.call("PUT", f"/v1/auth/{kind}/app", document)
        expected[kind].append(server.call("GET", f"/v1/auth/{kind}/app"))


def write_guarded_access(server: servers.Server, expected: dict) -> None:
    """Adds a role and a user to the result of write_access(), and changes each with If-Match.

    Only a change without `force` has the guard of the last administrator.
    """
    for kind, first, second in (("roles", {"grants": []}, {"grants": [{"verbs": ["metrics"]}]}),
                                ("users", {"roles": []}, {"roles": [GUARDED]})):
        target = f"/v1/auth/{kind}/{GUARDED}"
        server.call("PUT", f"{target}?force=true", first)
        headers = {**servers.JSON, "If-Match": server.ask("GET", target).headers["etag"]}
        changed = server.ask("PUT", target, json.dumps(second), headers)
        assert changed.status == 200, changed
        expected[kind].append(server.call("GET", target))


def write_operator_state(server: servers.Server) -> None:
    server.call("PUT", "/v1/cluster/autopilot", AUTOPILOT)
    output_of(server.command("scrub", "pause"))


def write_revocation(server, certificate_days, clock):
    """Issues a certificate to the user `worker`, and revokes it."""
    security = server.root / "security"
    output_of(servers.run(server.binary, "security", "client", "worker", "--days", certificate_days,
                          "--dir", security, **clock))
    output_of(server.command("certificate", "revoke", security / "clients" / "worker.crt"))


def rotate_master_key(nodes):
    """The rewrite under a new key also flushes every database."""
    key = nodes[0].root / "security" / "master.key"
    output_of(servers.run(nodes[0].binary, "encryption", "keygen", key, "--rotate"))
    for node in nodes:
        servers.synchronize(node)
        shutil.copy(key, key.parent / "nodes" / node.name)
    output_of(nodes[0].command("encryption", "rewrite"))


def put(server, bucket, key, value, **headers):
    response = server.put(escape(key), value, bucket=bucket, **headers)
    assert response.status < 300, (bucket, key, response)
    STRONG_VALUES[bucket, key] = value


def delete(server, bucket, key):
    assert server.delete(key, bucket).status == 204
    STRONG_VALUES[bucket, key] = None


def write_every_strong_kind(server, place, ttl):
    """One key of each kind. Returns a transaction over several shards, as a client would retry it."""
    put(server, "bank", f"{place}/text", "olá".encode(), content_type="text/plain; charset=utf-8")
    put(server, "bank", f"{place}/empty", b"")
    put(server, "bank", place.encode() + b"/\x00\xff key", bytes(range(256)))
    put(server, "bank", f"{place}/meta", b"{}", content_type="application/json", Ouro_Meta_Author="Ana")
    put(server, "bank", f"{place}/long-ttl", b"stays", Ouro_TTL=str(ttl))
    put(server, "bank", f"{place}/deleted", b"goes")
    delete(server, "bank", f"{place}/deleted")
    amounts = {f"{place}/account{number}": amount for number, amount in enumerate((-15, 1, 2, 3, 4, 5))}
    request = {"body": json.dumps({"then": [{"op": "add", "key": key, "by": by} for key, by in amounts.items()]}),
               "headers": {"Idempotency-Key": place}}
    response = server.ask("POST", "/v1/txn/bank", **request)
    assert response.status == 200, response
    STRONG_VALUES.update({("bank", key): str(amount).encode() for key, amount in amounts.items()})
    return {"request": request, "response": response.json()}


def write_lock_queue(server, client):
    """A holder and a waiter of one lock, each with a leased key."""
    queue = {}
    for role, status in (("holder", 200), ("waiter", 202)):
        lease = client.ask("POST", "/v1/leases/jobs", json.dumps({"ttl": LONGEST_LEASE})).json()["lease"]
        response = client.ask("POST", "/v1/locks/jobs/nightly", json.dumps({"lease": lease, "wait": 1}))
        assert response.status == status, response
        put(server, "jobs", role, b"leased", Ouro_Lease=lease)
        queue[role] = {"lease": lease, "token": response.json()["token"]}
    return queue


def write_strong_tables(nodes, ttl, worker_token):
    """What is to be in SSTables. Returns what the clients of `bank` and `jobs` hold across the upgrade."""
    server = nodes[0]
    server.call("PUT", "/v1/buckets/bank", {"conflict": "strong", "shards": 4, "watch": True})
    server.call("PUT", "/v1/buckets/jobs", {"conflict": "strong", "shards": 2})
    for bucket in ("bank", "jobs"):
        servers.wait_until_available(nodes, bucket)
    transaction = write_every_strong_kind(server, "table", ttl)
    queue = write_lock_queue(server, server.with_token(worker_token))
    put(server, "jobs", "revised", b"in an SSTable")
    for amount in (50, -8):
        server.call("POST", f"/v1/kv/jobs/counter?add={amount}")
    STRONG_VALUES["jobs", "counter"] = b"42"
    return {"table_transaction": transaction, "lock": queue}


def write_strong_log(server, ttl):
    """What is to be in the log."""
    transaction = write_every_strong_kind(server, "log", ttl)
    put(server, "jobs", "revised", b"in the log")
    page = server.call("GET", "/v1/kv/bank?limit=4")
    return {"log_transaction": transaction, "strong_page": {"items": len(page["items"]), "cursor": page["cursor"]}}


def write_without_a_replica(nodes):
    """Changes that the stopped node must receive from the shards' logs. Returns the final state."""
    server = nodes[0]
    for bucket in ("bank", "jobs"):
        servers.wait_until_available(nodes, bucket)
    cursor = server.call("GET", "/v1/watch/bank?feed=longpoll&since=now&timeout=1000")["cursor"]
    for number in range(4):
        put(server, "bank", f"missed{number}", b"on two replicas")
    delete(server, "bank", "table/empty")
    return {"strong_watch_cursor": cursor, "strong_keys": record_strong_keys(server)}


def record_strong_keys(server):
    """What the node returns for every key, after checking it against what was written."""
    records = []
    for (bucket, key), written in STRONG_VALUES.items():
        values = read_values(server, bucket, escape(key))
        assert list(map(bytes_of, values)) == ([] if written is None else [written]), (bucket, key, values)
        records.append({"bucket": bucket, "key": escape(key), "values": values})
    return records


def write_older_backup(server, output, clock):
    """A backup with a chunk that no later one uses, for a prune to delete."""
    assert server.put("replaced", b"only in the older backup", bucket="plain").status == 201
    output_of(server.command("backup", "create", output / "backups", "--allow-unencrypted", **clock))


def write_finished_restore(server: servers.Server, output: pathlib.Path, clock: dict[str, str]) -> None:
    """Restores the older backup as the bucket `restored`. With a new key, it gets a chunk of its own."""
    output_of(server.command("backup", "restore", output / "backups", "--bucket", "plain", "--as", "restored", **clock))
    assert server.put("locked", b"half restored", bucket="restored").status == 201


def write_unfinished_restore(server: servers.Server) -> dict[str, str]:
    """Leaves the prefix `locked` of the bucket `restored` locked, as an interrupted restore does."""
    restore = "5f3a9c01d27be461"
    server.call("PUT", f"/v1/backup/restores/{restore}", {
        "buckets": [{"name": "restored"}], "prefix_base64": base64.b64encode(b"locked").decode()})
    return {"unfinished_restore": restore}


def write_backups(server, output, clock):
    output_of(server.command("backup", "create", output / "backups", "--allow-unencrypted", **clock))
    key = output / "backup.key"
    output_of(servers.run(server.binary, "encryption", "keygen", key))
    output_of(server.command("backup", "create", output / "encrypted-backups", "--key-file", key, **clock))
