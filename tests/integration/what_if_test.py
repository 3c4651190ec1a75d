#!/usr/bin/env python3
"""`ouro ring what-if --down` judges a stop by each bucket's quorums, and by the nodes that are down already."""
import http.server
import json
import threading

from cluster import ClusterTest, main, run_ouro, wait_until


class WithoutVerdict(http.server.BaseHTTPRequestHandler):
    """Responds as a node of 0.8.0 does, which counts only the nodes that it is asked about."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        body = json.dumps({"arcs": 256, "down": ["n1"], "by_n": [
            {"n": 3, "defaults": True, "buckets": [], "no_reads": [], "no_writes": [], "no_replica": []}]}).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class WhatIf(ClusterTest):
    def ask(self, name):
        done = run_ouro("ring", "what-if", "--down", name, "--json", *self.cluster.cli_flags())
        verdict = json.loads(done.stdout)
        self.assertEqual(done.returncode, 0 if verdict["safe"] else 1, done.stderr)
        return verdict

    def test_a_second_stop_is_unsafe_until_the_first_node_is_back(self):
        for bucket, properties in (("single", {"n": 1}), ("all", {"r": 3}), ("any", {"r": 1, "w": 1}),
                                   ("strong", {"conflict": "strong"})):
            answer = self.cluster.nodes[0].ask("PUT", f"/v1/buckets/{bucket}", json.dumps(properties))
            self.assertEqual(answer.status, 201, answer)
        wait_until(lambda: self.ask("n2")["safe"], 60, "a stop is safe on a healthy cluster")
        self.assertEqual(self.ask("n2")["tolerating_no_stop"]["buckets"], ["all", "single"])

        self.cluster.kill("n3")
        verdict = self.ask("n2")  # before the failure detector has noticed
        self.assertEqual(verdict["already_down"] + verdict["unready"], ["n3"])
        self.assertEqual(verdict["losing_quorum"],
                         {"defaults": True, "buckets": ["strong"], "buckets_truncated": False, "metadata": True})
        self.assertTrue(wait_until(lambda: self.ask("n3")["safe"], 60, "the node that is down may be stopped"))

        self.cluster.start_node("n3")
        wait_until(lambda: self.ask("n2")["safe"], 60, "a stop is safe again")

    def test_a_response_without_a_verdict_allows_no_stop(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), WithoutVerdict))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        for output in ([], ["--json"]):
            done = run_ouro("ring", "what-if", "--down", "n1", "--node", f"127.0.0.1:{server.server_port}", *output)
            self.assertIn(b"n1", done.stdout)
            self.assertEqual(done.returncode, 1)
            self.assertIn(b"did not say whether the stop is safe", done.stderr)


if __name__ == "__main__":
    main()
