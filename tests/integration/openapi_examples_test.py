#!/usr/bin/env python3
"""Every data operation in api/openapi.yaml has examples, and a node accepts the requests that they describe.

tests/contract validates the examples against their schemas."""
import json
import urllib.parse

from cluster import ClusterTest, main, wait_until

DATA_TAGS = {"values", "scans", "strong"}
# The example's lease and token were never granted, and no shard needs recovery.
EXPECTED_ERRORS = {"lease_not_found", "fenced", "not_found", "refused"}


class Examples(ClusterTest):
    size = 1

    def setUp(self):
        self.node = self.cluster.nodes[0]
        self.contract = self.node.ask("GET", "/openapi.json").json()
        self.operations = [(path, method, operation, item.get("parameters", []) + operation.get("parameters", []))
                           for path, item in self.contract["paths"].items() for method, operation in item.items()
                           if method != "parameters" and DATA_TAGS & set(operation["tags"])]
        self.assertGreaterEqual(len(self.operations), 20)

    def resolved(self, node):
        if "$ref" not in node:
            return node
        section, name = node["$ref"].split("/")[2:]
        return self.contract["components"][section][name]

    def test_every_required_parameter_and_every_body_has_an_example(self):
        for _, _, operation, parameters in self.operations:
            with self.subTest(operation["operationId"]):
                for parameter in map(self.resolved, parameters):
                    self.assertTrue("example" in parameter or not parameter.get("required"), parameter)
                # A 201 has a body only on request, and a 404 is a problem like any other.
                bodies = [response for status, response in operation["responses"].items() if status != "404"]
                for body in map(self.resolved, [operation.get("requestBody", {}), *bodies]):
                    formats = [each for each in body.get("content", {}).values() if each]
                    self.assertTrue(not formats or any("example" in each for each in formats), body)

    def test_a_node_accepts_every_example_request(self):
        self.node.ask("PUT", "/v1/buckets/users", json.dumps({"conflict": "strong", "watch": True}))
        wait_until(lambda: self.node.get("ready", "users").status == 404, 60, "the bucket has a leader")
        self.node.ask("PUT", "/v1/buckets/profiles", json.dumps({"type": "document"}))
        for path, method, operation, parameters in self.operations:
            examples = {place: {each["name"]: each["example"] for each in map(self.resolved, parameters)
                                if each["in"] == place and "example" in each} for place in ("path", "query")}
            if method == "patch":
                examples["path"]["bucket"] = "profiles"
            target = path.format(**examples["path"]) + "?" + urllib.parse.urlencode(examples["query"])
            formats = operation.get("requestBody", {}).get("content", {}).values()
            body = next((each["example"] for each in formats), None)
            answer = self.node.ask(method.upper(), target, json.dumps(body) if isinstance(body, dict) else body)
            with self.subTest(operation["operationId"]):
                if answer.status >= 400 and method != "head":
                    self.assertIn(answer.json()["code"], EXPECTED_ERRORS, answer)


if __name__ == "__main__":
    main()
