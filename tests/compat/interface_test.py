#!/usr/bin/env python3
"""Everything in the previous release's interface is still there. Additions pass and removals fail.

The list is tests/golden/interface-VERSION.txt, as interface.py printed it.
"""
import copy
import re
import time
import unittest

import interface
import servers
from declared_interface import command_facts, metric_facts, openapi_facts
from observed_interface import field_facts
from releases import GOLDEN, PREVIOUS

REMOVED = re.compile("|".join((
    # Removed on purpose. The changelog has the upgrade step.
    r"query[-_]plus[-_]literal",
    # Values that only clusters below level 8 returned.
    r"^response GET /v1/buckets/\{bucket\}/size 200 body \.accuracy = lower_bound$",
    r"^response GET /v1/cluster 200 body \.founding null$")))
UNSCOPED = re.compile(r"(regions=\S+) --dry-run")  # these commands now need a scope; the changelog has that step too
RELEASED = {stage: {UNSCOPED.sub(r"\1 scope=local --dry-run", fact) for fact in facts if not REMOVED.search(fact)}
            for stage, facts in
            interface.parse((GOLDEN / f"interface-{PREVIOUS.version}.txt").read_text()).items()}
SAMPLING_SECONDS = 60


class Interface(unittest.TestCase):
    def test_nothing_was_removed(self):
        deadlines = {}

        def is_complete(stage, facts):
            deadline = deadlines.setdefault(stage, time.monotonic() + SAMPLING_SECONDS)
            return RELEASED.get(stage, set()) <= facts or time.monotonic() > deadline

        current = interface.collect(servers.CURRENT, servers.ROOT, is_complete)
        if removed := interface.removed(RELEASED, current):
            self.fail(f"removed since {PREVIOUS.version}:\n" + "\n".join(removed))


class Comparison(unittest.TestCase):
    """The comparison notices removals, and ignores additions and wording."""

    def assert_detects(self, facts_of, released, extended, broken):
        """`broken` maps each fact to an input that must lose it."""
        def removed(current):
            return interface.removed({"stage": set(facts_of(released))},
                                     {"stage": set(facts_of(current))})

        self.assertEqual(removed(extended), [])
        for fact, current in broken.items():
            self.assertIn(fact, removed(current))

    def test_routes_and_parameters(self):
        released = {"paths": {"/a": {"get": {
            "summary": "Old", "responses": {"200": {}},
            "parameters": [{"name": "p", "in": "query", "schema": {"enum": ["x", "y"]}}]}}}}

        def with_parameter(**changes):
            document = copy.deepcopy(released)
            document["paths"]["/a"]["get"]["summary"] = "New"
            document["paths"]["/a"]["get"]["parameters"][0].update(changes)
            return document

        self.assert_detects(openapi_facts, released, with_parameter(schema={"enum": [*"xyz"]}), {
            "route GET /a": {"paths": {"/b": released["paths"]["/a"]}},
            "request GET /a query p optional": with_parameter(required=True),
            "request GET /a query p = y": with_parameter(schema={"enum": ["x"]})})

    def test_json_fields(self):
        self.assert_detects(lambda document: field_facts("GET /a", document), {"a": [{"b": 1}]},
                            {"a": [{"b": 2.5, "c": "new"}]},
                            {"field GET /a .a[].b": {"a": [{"c": 1}]},
                             "field GET /a .a[].b number": {"a": [{"b": "1"}]}})

    def test_flags(self):
        line = "complete -c ouro -n '__fish_seen_subcommand_from get' "
        self.assert_detects(command_facts, line + "-s v -l verbose -d 'Old -l text'",
                            f"{line}-s v -l verbose -d 'It\\'s new'\n{line}-l new -x -d ''",
                            {"flag ouro get -v": line + "-l verbose -d ''",
                             "flag ouro get --verbose": line + "-s v -l verbose -x -d ''"})

    def test_metrics(self):
        released = '# HELP m Old\n# TYPE m counter\nm{op="get"} 1\n'
        self.assert_detects(metric_facts, released,
                            '# HELP m New\n# TYPE m counter\nm{op="get",new="x"} 2\n',
                            {"metric m counter": released.replace("counter", "gauge"),
                             "metric m label op = get": released.replace("get", "read")})


if __name__ == "__main__":
    servers.main()
