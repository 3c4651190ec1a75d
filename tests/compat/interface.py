#!/usr/bin/env python3
"""Prints the interface of a release: one fact per line, under the stage that shows it.

usage: tests/compat/interface.py BINARY SOURCES > tests/golden/interface-VERSION.txt
"""
import concurrent.futures
import contextlib
import os
import pathlib
import sys

import servers
from declared_interface import command_facts, setting_facts, source_error_facts
from golden_cluster import copy_golden
from observed_history_interface import HistoryObserver
from observed_interface import UNPROVOKED_ERRORS, Observer
from observed_query_interface import QueryObserver
from observed_regional_interface import RegionalObserver
from observed_secure_interface import SecureObserver
from observed_table_interface import TableObserver
from releases import PREVIOUS

SCENARIOS = (Observer, SecureObserver, RegionalObserver, QueryObserver, TableObserver, HistoryObserver)
RECORDING_RUNS = 4
SETTLING_SECONDS = 10


def collect(binary, sources, is_complete, settling_seconds=0):
    """The facts of a binary by stage; see Observer for the last two parameters."""
    declared = (command_facts(servers.run(binary, "completion", "fish").stdout.decode())
                | source_error_facts(sources, UNPROVOKED_ERRORS))
    with contextlib.ExitStack() as stack:
        root = copy_golden(PREVIOUS, stack.callback)
        declared.update(*(setting_facts(binary, values, root) for values in PREVIOUS.settings.values()))

    def observe(scenario):
        with contextlib.ExitStack() as stack:
            nodes = servers.new_servers(servers.temporary_directory(stack.callback), ["n1", "n2", "n3"])
            for node in nodes:
                stack.callback(node.kill)
            return scenario(binary, nodes, is_complete, settling_seconds).observe()

    # The scenarios spend most of their time waiting.
    with concurrent.futures.ThreadPoolExecutor(len(SCENARIOS)) as pool:
        observed = pool.map(observe, SCENARIOS)
    return {"declared": declared, **{stage: facts for stages in observed for stage, facts in stages.items()}}


def parse(text):
    stages = {}
    for line in filter(None, text.splitlines()):
        if line.startswith("["):
            facts = stages[line.strip("[]")] = set()
        else:
            facts.add(line)
    return stages


def removed(released, current):
    """The released facts that no stage of the current build shows. Additions do not matter."""
    return sorted(set().union(*released.values()) - set().union(*current.values()))


def without_implied(facts):
    """Leaves out a field's bare line if its type or a field inside it is listed."""
    implied = {fact[:i] for fact in facts if fact.startswith("field ")
               for i, character in enumerate(fact) if character in " .["}
    return facts - implied


def record(binary, sources):
    """Lists only what every run shows in a steady state, so that the test is not a race."""
    runs = [collect(binary, sources, lambda stage, facts: True, SETTLING_SECONDS)
            for _ in range(RECORDING_RUNS)]
    listed = set()
    for stage in runs[0]:
        facts = set.intersection(*(run[stage] for run in runs)) - listed
        listed |= facts
        print(f"[{stage}]", *sorted(without_implied(facts)), sep="\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    record(os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2]))
