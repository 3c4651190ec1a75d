#!/usr/bin/env python3
"""The metadata that a build reaches when it replays the log of a golden cluster.

usage: tests/compat/replayed_metadata.py BINARY VERSION...

Records it for the clusters of each VERSION, in tests/golden/cluster-VERSION/replayed.json, which must not exist.
"""
import contextlib
import json
import os
import sys

import servers
from golden_cluster import clock_set_to, golden_servers
from releases import BASE_LEVEL, RELEASES, Release, release_of
from servers import Server, output_of

# transfer/ continues its change as soon as it runs, so only its stopped nodes are read.
FOLDERS = (".", "regions", "transfer", "history", "lineage", "level-7", "kept-sloppy")
# What depends on the time, on the addresses of the copy, on the data, or on the commands of the new run.
VOLATILE = {"epoch", "as_of", "http", "peer", "boot", "feature_level_max", "reachable", "liveness", "leftover_arcs",
            "bytes", "age_seconds", "percent", "state", "waiting_for"}
# The fields of each route that come from the metadata alone.
FIELDS = {
    "/v1/cluster": ("cluster", "founding", "fallback_nodes", "members", "removed", "staged", "change", "ended_changes"),
    "/v1/ring": ("n", "arcs", "owners"),
    "/v1/buckets": ("defaults",),
    "/v1/indexes": ("indexes",),
    "/v1/backup": ("era", "restores", "last_restore", "last_backup"),
    "/v1/cluster/autopilot": ("enabled", "down_after_seconds", "stable_for_seconds", "out"),
    "/v1/auth/export": ("roles", "users", "revoked_keys"),
    "/v1/auth/tokens": ("tokens",),
    "/v1/auth/revocations": ("revocations",)}
AUDIT_ENTRIES = 8  # a node shows 30, and those of the new run displace the older ones


def folders_of(release: Release) -> list[str]:
    return [folder for folder in FOLDERS if (release.cluster / folder).exists()]


def stable(value: object) -> object:
    if isinstance(value, dict):
        return {name: stable(field) for name, field in value.items() if name not in VOLATILE}
    return list(map(stable, value)) if isinstance(value, list) else value


def standing_of(binary: str, node: Server) -> dict:
    """Replays the whole log of a stopped node. Its epoch counts the commands that were accepted."""
    keys = [path for path in ("security/master.key", "master.key") if (node.root / path).exists()]
    options = ["--encryption-key-file", keys[0]] if keys else []
    return json.loads(output_of(servers.run(binary, "cluster", "recover", node.name, "--json", *options,
                                            cwd=node.root)))


def document_at(node: Server, target: str) -> dict:
    """Waits for the shards that it needs."""
    responses = []

    def is_served() -> bool:
        responses.append(node.ask("GET", target))
        return responses[-1].status == 200

    servers.wait_until(is_served, lambda: f"{target} is served: {responses[-1]}")
    return responses[-1].json()


def served_by(node: Server, last_epoch: int) -> dict[str, object]:
    audit = [entry for entry in node.call("GET", "/v1/cluster")["audit"] if entry["epoch"] <= last_epoch]
    found = {f"{target} {name}": stable(document[name]) for target, names in FIELDS.items()
             for document in [document_at(node, target)] for name in names if name in document}
    for bucket in node.call("GET", "/v1/buckets")["buckets"]:
        target = f"/v1/backup/buckets/{bucket['name']}"
        found[target] = stable(document_at(node, target))
    return found | {f"audit {entry['epoch']}": entry["at"] for entry in audit[-AUDIT_ENTRIES:]}


def replay(binary: str, release: Release, folder: str, raises_by_hand: bool = False) -> dict[str, object]:
    """What `binary` shows of the stopped nodes, and of the cluster once it has reached the base level."""
    with contextlib.ExitStack() as stack:
        nodes = golden_servers(release, stack.callback, folder)
        standings = {node.name: standing_of(binary, node) for node in nodes}
        if folder == "transfer":
            return standings
        stopped_us = release.expected.get(folder, {}).get("stopped_us")
        clock = clock_set_to(stopped_us // 10**6 + 60, nodes[0].root) if stopped_us else {}
        servers.start(nodes, binary, **clock)
        servers.wait_until_connected(nodes)
        if raises_by_hand:
            servers.raise_feature_level(nodes, BASE_LEVEL)
        return standings | served_by(nodes[0], max(standing["epoch"] for standing in standings.values()))


def record(binary: str, release: Release) -> None:
    """Keeps only what two runs agree on. Each fact has its own line."""
    facts = {}
    for folder in folders_of(release):
        first, second = (replay(binary, release, folder, release_of(binary).level == BASE_LEVEL) for _ in range(2))
        for name, value in first.items():
            if second.get(name) == value:
                facts[f"{folder}: {name}"] = value
            else:
                print(f"{release.version} {folder}: {name} differs between runs, and is left out", file=sys.stderr)
    lines = (f"{json.dumps(name)}: {json.dumps(value, separators=(',', ':'))}" for name, value in facts.items())
    with open(release.cluster / "replayed.json", "x") as file:
        file.write("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    by_version = {release.version: release for release in RELEASES}
    if len(sys.argv) < 3 or not by_version.keys() >= set(sys.argv[2:]):
        sys.exit(__doc__)
    for version in sys.argv[2:]:
        record(os.path.abspath(sys.argv[1]), by_version[version])
