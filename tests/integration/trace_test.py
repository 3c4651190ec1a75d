#!/usr/bin/env python3
"""A followed request tells a collector where its time went, on real nodes."""
import http.server
import json
import secrets
import threading

import cluster
from cluster import ClusterTest


class Collector:
    """Takes OTLP over HTTP; the spans by trace."""

    def __init__(self, port):
        self.port, self.traces, self.server = port, {}, None

    def start(self):
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                assert self.path == "/v1/traces", self.path
                collector.take(document)
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()

    def take(self, document):
        for part in document["resourceSpans"]:
            about = {one["key"]: one["value"]["stringValue"] for one in part["resource"]["attributes"]}
            for scope in part["scopeSpans"]:
                for span in scope["spans"]:
                    span["node"] = about["service.instance.id"]
                    self.traces.setdefault(span["traceId"], []).append(span)


class Trace(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.collector = Collector(cluster.free_ports(1))
        cls.collector.start()
        cls.addClassCleanup(lambda: cls.collector.stop())
        cls.environment = {"OURO_TRACE_ENDPOINT": f"http://127.0.0.1:{cls.collector.port}",
                           "OURO_TRACE_ONE_IN": "0"}
        super().setUpClass()

    def put(self, key):
        """A PUT that the client follows: its trace, and its span there."""
        trace, parent = secrets.token_hex(16), secrets.token_hex(8)
        answer = self.cluster.nodes[0].put(key, b"v", traceparent=f"00-{trace}-{parent}-01",
                                                 tracestate="congo=t61rcWkgMzE")
        self.assertEqual(answer.status, 201, answer)
        self.assertEqual(answer.headers["traceresponse"].split("-")[1], trace)
        return trace, parent

    def storages(self, trace):
        return {span["node"] for span in self.collector.traces.get(trace, []) if span["name"] == "storage"}

    def test_one_write_is_a_tree_from_the_request_to_three_disks(self):
        trace, parent = self.put("tree")
        cluster.wait_until(lambda: self.storages(trace) == {"n1", "n2", "n3"}, 20, "spans of all nodes")
        spans = {}

        def has_all_parents():  # a parent ends later, and may be in its node's next export
            spans.update({span["spanId"]: span for span in self.collector.traces[trace]})
            return all(span["parentSpanId"] in {parent, *spans} for span in spans.values())
        cluster.wait_until(has_all_parents, 20, "the parents of all spans")

        def way_up(span):
            up = span["parentSpanId"]
            return [span["name"]] if up == parent else [span["name"], *way_up(spans[up])]

        self.assertEqual({span["traceState"] for span in spans.values()}, {"congo=t61rcWkgMzE"})
        ways = [way_up(span) for span in spans.values()]
        self.assertEqual([way for way in ways if len(way) == 1], [["PUT /v1/kv/{bucket}/{key}"]])
        for way in ways:
            self.assertEqual(way[-1], "PUT /v1/kv/{bucket}/{key}")
            if len(way) > 1:
                self.assertEqual(way[-2], "coordinate")
        self.assertEqual(sum("replica" in way and way[0] == "storage" for way in ways), 2)
        request = next(span for span in spans.values() if span["parentSpanId"] == parent)
        self.assertEqual((request["node"], request["kind"]), ("n1", 2))
        self.assertIn({"key": "http.response.status_code", "value": {"intValue": "201"}}, request["attributes"])

    def test_a_collector_that_is_away_delays_nobody_and_gets_the_rest_later(self):
        self.collector.stop()
        traces = [self.put(f"away{number}")[0] for number in range(50)]
        self.collector.start()
        cluster.wait_until(lambda: all(self.storages(trace) for trace in traces), 40, "what had waited")
        metrics = self.cluster.nodes[0].ask("GET", "/metrics").body
        self.assertIn(b'ouro_trace_spans_total{outcome="dropped"} 0\n', metrics)

    def test_an_error_names_its_trace(self):
        trace = secrets.token_hex(16)
        answer = self.cluster.nodes[0].ask("GET", "/v1/kv/test/none", headers={"traceparent": f"00-{trace}-{'1' * 16}-00"})
        self.assertEqual(answer.json()["trace_id"], trace)
        self.assertNotIn(trace, self.collector.traces, "the client wants no spans")


if __name__ == "__main__":
    cluster.main()
