#!/usr/bin/env python3
"""Runs deploy/kubernetes/update.sh with the real kubectl against a model of the API server on loopback.

Time in the model advances by one step each time the script lists the pods.
"""
import http.server
import json
import os
import pathlib
import subprocess
import tempfile
import threading
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "deploy/kubernetes/update.sh"
RESTART_STEPS = 3
STEPS_MAX = 60
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
DISCOVERY = {
    "/api": {"versions": ["v1"]},
    "/apis": {"groups": [{"name": "apps", "versions": [{"groupVersion": "apps/v1", "version": "v1"}]}]},
    "/api/v1": {"groupVersion": "v1", "resources": [{"name": "pods", "kind": "Pod", "namespaced": True}]},
    "/apis/apps/v1": {"groupVersion": "apps/v1", "resources": [
        {"name": "statefulsets", "singularName": "statefulset", "kind": "StatefulSet", "namespaced": True}]},
}


def manifest(revision, replicas):
    return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "ouro", "namespace": "ouro"},
            "spec": {"template": {"metadata": {"labels": {"revision": revision}}},
                     **({"replicas": replicas} if replicas else {})}}


def merged(target, patch):
    """RFC 7396, which equals a strategic merge for documents without lists."""
    if not isinstance(patch, dict):
        return patch
    result = {**target, **{name: merged(target.get(name, {}), value) for name, value in patch.items()}}
    return {name: value for name, value in result.items() if value is not None}


class Model:
    """A StatefulSet with OnDelete that was applied with three pods, and whose template changes from `old` to `new`."""

    def __init__(self, pods=3):
        self.stored = merged(manifest("old", pods), {
            "metadata": {"generation": 2, "annotations": {LAST_APPLIED: json.dumps(manifest("old", 3))}}})
        self.step, self.patches, self.evictions = 0, [], []
        self.revision = {f"ouro-{ordinal}": "old" for ordinal in range(pods)}
        self.ready_from = dict.fromkeys(self.revision, 0)
        self.evicted_at = {}
        self.deletions = []  # each with its step
        self.waits_for_all = False  # below feature level 8, a new pod is ready only once all are new
        self.rejections = []  # the statuses and reasons of the next evictions

    def pod(self, name):
        """A terminating pod is still ready, and is then absent for a step."""
        age = self.step - self.evicted_at.get(name, -RESTART_STEPS)
        terminating = {"deletionTimestamp": "2026-01-01T00:00:00Z"} if age == 1 else {}
        waits = self.waits_for_all and self.revision[name] == "new" and "old" in self.revision.values()
        ready = terminating or (self.step >= self.ready_from[name] and not waits)
        labels = {"controller-revision-hash": "old" if terminating else self.revision[name]}
        return None if age == 2 else {
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": labels, **terminating},
            "status": {"conditions": [{"type": "Initialized", "status": "True"},
                                      {"type": "Ready", "status": str(bool(ready))}]}}

    def evict(self, name):
        if self.rejections:
            return failure(*self.rejections.pop(0))
        others_ready_for = min(self.step - at for other, at in self.ready_from.items() if other != name)
        self.evictions.append((name, others_ready_for))
        return self.replace(name)

    def replace(self, name):
        self.revision[name], self.evicted_at[name] = "new", self.step
        self.ready_from[name] = self.step + RESTART_STEPS + 1
        return 201, {"kind": "Status", "apiVersion": "v1", "status": "Success"}

    def respond(self, method, path, body):
        if path in DISCOVERY:
            return 200, DISCOVERY[path]
        if path == "/apis/apps/v1/namespaces/ouro/statefulsets/ouro":
            if method == "PATCH":
                self.patches.append(json.loads(body))
                self.stored = merged(self.stored, self.patches[-1])
                self.stored["spec"].setdefault("replicas", 1)
            seen = self.step > 0  # the controller takes a step to see the new template
            return 200, {**self.stored,
                         "status": {"observedGeneration": 1 + seen, "updateRevision": "new" if seen else "old"}}
        if path == "/api/v1/namespaces/ouro/pods" and self.step < STEPS_MAX:
            self.step += 1
            return 200, {"apiVersion": "v1", "kind": "PodList",
                         "items": list(filter(None, map(self.pod, self.revision)))}
        if method == "POST" and path == f"/api/v1/namespaces/ouro/pods/{json.loads(body)['metadata']['name']}/eviction":
            return self.evict(path.split("/")[-2])
        if method == "DELETE" and (name := path.removeprefix("/api/v1/namespaces/ouro/pods/")) in self.revision:
            self.deletions.append((name, self.step))
            return self.replace(name)
        return failure(404, "NotFound")


def failure(code, reason):
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code,
                  "message": "rejected by the model"}


class Handler(http.server.BaseHTTPRequestHandler):
    def read_body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:size]
        self.rfile.readline()
        return body

    def do_GET(self):
        status, document = self.server.model.respond(self.command, self.path.split("?")[0], self.read_body())
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    do_DELETE = do_PATCH = do_POST = do_GET

    def log_message(self, *_):
        """Keeps the test's output clean."""


class Update(unittest.TestCase):
    def setUp(self):
        self.model = Model()

    def update(self, replicas=3, options=()):
        """Runs the script without its pauses on a manifest with `replicas`, and returns the finished process."""
        with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server, tempfile.TemporaryDirectory() as home:
            server.model = self.model
            threading.Thread(target=server.serve_forever, daemon=True).start()
            pathlib.Path(home, "nodes.json").write_text(json.dumps(manifest("new", replicas)))
            pathlib.Path(home, "kustomization.yaml").write_text("resources: [nodes.json]")
            functions = f"""
                sleep() {{ :; }}
                kubectl() {{
                    [ "${{4:-}}" != --kustomize ] || set -- "$@" --validate=false  # the model has no schema
                    command kubectl -s http://127.0.0.1:{server.server_port} "$@"
                }}
                export -f sleep kubectl
                exec "$0" "$@" "$HOME"
            """
            done = subprocess.run(["bash", "-c", functions, SCRIPT, *options], capture_output=True, text=True,
                                  env={"PATH": os.environ["PATH"], "HOME": home, "KUBECONFIG": os.devnull},
                                  timeout=600, check=False)
            server.shutdown()
            return done

    def assert_replaced(self, done, order):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual([name for name, _ in self.model.evictions], [f"ouro-{ordinal}" for ordinal in order])
        self.assertEqual(self.model.deletions, [])
        self.assertGreaterEqual(min(steps for _, steps in self.model.evictions), 6)
        self.assertGreaterEqual(self.model.step, max(self.model.ready_from.values()))

    def test_pods_are_replaced_one_at_a_time_and_the_budget_is_waited_for(self):
        self.model.rejections = [(429, "TooManyRequests")]
        self.assert_replaced(self.update(), [2, 1, 0])
        self.assertEqual(self.model.patches[0]["spec"], {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}})

    def test_the_number_of_pods_never_changes(self):
        for replicas, was_applied in (3, True), (None, True), (7, False):
            with self.subTest(replicas=replicas):
                self.model = Model(pods=4)
                if not was_applied:
                    del self.model.stored["metadata"]["annotations"]
                self.assert_replaced(self.update(replicas), [3, 2, 1, 0])
                self.assertEqual(self.model.stored["spec"]["template"], manifest("new", 4)["spec"]["template"])
                self.assertEqual([patch for patch in self.model.patches if "replicas" in patch.get("spec", {})], [])

    def test_an_outdated_pod_that_is_down_goes_first(self):
        self.model.ready_from["ouro-0"] = STEPS_MAX + 1
        self.assert_replaced(self.update(), [0, 2, 1])

    def test_nothing_is_stopped_while_an_updated_pod_is_down(self):
        self.model.revision["ouro-0"], self.model.ready_from["ouro-0"] = "new", STEPS_MAX + 1
        done = self.update()
        self.assertIn("waiting until ready: ouro-0", done.stdout)
        self.assertEqual((done.returncode, self.model.evictions), (1, []))

    def test_an_eviction_that_is_forbidden_ends_the_script(self):
        self.model.rejections = [(403, "Forbidden")]
        done = self.update()
        self.assertIn("Forbidden", done.stderr)
        self.assertEqual((done.returncode, self.model.evictions), (1, []))

    def assert_stopped_together(self, done, order):
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        names, steps = zip(*self.model.deletions)
        self.assertEqual((list(names), len(set(steps))), ([f"ouro-{ordinal}" for ordinal in order], 1))
        self.assertGreaterEqual(self.model.step, max(self.model.ready_from.values()))

    def test_stop_all_replaces_every_pod_at_once_after_the_controller_has_the_new_template(self):
        self.model.waits_for_all = True
        self.assert_stopped_together(self.update(options=["--stop-all"]), [2, 1, 0])
        self.assertEqual(self.model.evictions, [])

    def test_a_rolling_update_of_pods_that_wait_for_each_other_stops_one_and_stop_all_completes_it(self):
        self.model.waits_for_all = True
        self.assertIn("--stop-all", self.update().stdout)
        self.assertEqual(([name for name, _ in self.model.evictions], self.model.deletions), (["ouro-2"], []))

        self.model = Model()
        self.model.waits_for_all, self.model.revision["ouro-2"] = True, "new"
        self.assert_stopped_together(self.update(options=["--stop-all"]), [1, 0])

    def test_an_unknown_option_changes_nothing(self):
        done = self.update(options=["--stop"])
        self.assertIn("usage:", done.stderr)
        self.assertEqual((done.returncode, self.model.patches), (2, []))


if __name__ == "__main__":
    unittest.main(verbosity=2)
