#!/usr/bin/env python3
"""Prometheus reads the metrics of real nodes, and the documentation has all of them."""
import importlib.machinery
import importlib.util
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import urllib.parse
import urllib.request

import cluster
from cluster import ClusterTest

ROOT = pathlib.Path(__file__).resolve().parents[2]
WAIT_SECONDS = 60


def metrics_table():
    loader = importlib.machinery.SourceFileLoader("metrics_table", str(ROOT / "scripts" / "metrics_table"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    loader.exec_module(module)
    return module


class Reference(ClusterTest):
    secure, regions, size = True, ("eu", "us"), 2  # only such a node has every metric

    def fill_table(self):
        def call(operation, **body):
            return self.cluster.nodes[0].ask("POST", "/", json.dumps({"TableName": "items", **body}),
                                             {"X-Amz-Target": f"DynamoDB_20120810.{operation}"})

        created = call("CreateTable", BillingMode="PAY_PER_REQUEST",
                       KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                       AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "N"}])
        self.assertEqual(created.status, 200, created)
        for number in range(40):  # enough to reach every shard
            cluster.wait_until(lambda: call("PutItem", Item={"id": {"N": str(number)}}).status == 200, WAIT_SECONDS,
                               "the table takes an item")

    def test_the_documentation_has_exactly_the_metrics_that_a_node_has(self):
        def metrics():
            return self.cluster.nodes[0].ask("GET", "/metrics").body.decode()

        folder = pathlib.Path(self.temporary)
        created = cluster.run_ouro("backup", "create", folder / "backups", "--allow-unencrypted",
                                   *self.cluster.cli_flags())
        self.assertEqual(created.returncode, 0, created.stderr)
        self.cluster.nodes[0].ask("PUT", "/v1/backup/last/follower", '{"destination":"/d","buckets":[]}')
        self.fill_table()
        self.cluster.nodes[0].ask("PUT", "/v1/triggers/triggers/dynamodb/items/log", "{}")
        # Only a node with a fault has ouro_node_fault. This one keeps its previous certificate.
        (self.cluster.directory / "security/nodes/n1/node.crt").write_text("not a certificate\n")
        # These have no samples until background work has produced them.
        for sample in ("\nouro_clock_skew_seconds", "\nouro_encryption_bytes", "\nouro_node_fault",
                       "\nouro_region_lag_seconds", "\nouro_dynamodb_table_items"):
            cluster.wait_until(lambda: sample in metrics(), WAIT_SECONDS, f"{sample.strip()} has a sample")
        script = metrics_table()
        table = script.table(metrics())
        if "OURO_WRITE_METRICS" in os.environ:
            script.DOCUMENT.write_text(script.replace(script.DOCUMENT.read_text(), table))
        document = script.DOCUMENT.read_text()
        names = {line.split("`")[1] for line in table.splitlines()[2:]}
        written = {line.split("`")[1] for line in document.splitlines() if line.startswith("| `ouro_")
                   or line.startswith("| `process_")}
        self.assertEqual(names, written, "run this test with OURO_WRITE_METRICS=1 to update the table")


class Metrics(ClusterTest):
    @unittest.skipUnless(shutil.which("promtool"), "needs Debian's package prometheus")
    def test_promtool_finds_nothing_wrong(self):
        for node in self.cluster.nodes:
            node.put("k", b"v")
            text = node.ask("GET", "/metrics").body
            checked = subprocess.run(["promtool", "check", "metrics"], input=text,
                                     capture_output=True, check=False)
            self.assertEqual((checked.returncode, checked.stdout, checked.stderr), (0, b"", b""))

    @unittest.skipUnless(shutil.which("promtool"), "needs Debian's package prometheus")
    def test_the_alerts_pass_their_tests(self):
        folder = ROOT / "contrib" / "prometheus"
        for command in (["check", "rules", "ouro.rules.yml"], ["test", "rules", "ouro.rules.test.yml"]):
            ran = subprocess.run(["promtool", *command], cwd=folder, capture_output=True, text=True,
                                 check=False)
            self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    @unittest.skipUnless(shutil.which("prometheus"), "needs Debian's package prometheus")
    def test_a_real_prometheus_scrapes_three_nodes(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="ouro-prometheus-"))
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        targets = [f"{node.host}:{node.port}" for node in self.cluster.nodes]
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(ROOT / "contrib" / "prometheus" / "ouro.rules.yml")],
            "scrape_configs": [{"job_name": "ouro", "static_configs": [{"targets": targets}]}]}))
        port = cluster.free_ports(1)
        server = subprocess.Popen(
            ["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
             f"--web.listen-address=127.0.0.1:{port}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.terminate)

        def ask(expression):
            query = urllib.parse.urlencode({"query": expression})
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/api/v1/query?{query}", timeout=5) as got:
                return json.load(got)["data"]["result"]

        def scraped():
            try:
                series = ask('up{job="ouro"} == 1 and on (instance) ouro_build_info')
            except OSError:
                return False  # not up yet
            return {one["metric"]["instance"] for one in series} == set(targets)

        cluster.wait_until(scraped, WAIT_SECONDS, "a scrape of all nodes")
        self.assertEqual(len(ask("sum by (instance) (ouro_cluster_arcs)")), 3)


if __name__ == "__main__":
    cluster.main()
