#!/usr/bin/env python3
"""The current build replays the metadata log of every golden cluster to the state that a release reached.

That state is in tests/golden/cluster-VERSION/replayed.json, as replayed_metadata.py wrote it with the program of
that VERSION, or of 0.8.0 for the earlier ones.
"""
import json
import unittest

import servers
from golden_history import without_additions
from releases import RELEASES
from replayed_metadata import folders_of, replay


class Replay(unittest.TestCase):
    def test_every_golden_cluster_reaches_its_recorded_metadata(self) -> None:
        for release in RELEASES:
            recorded = json.loads((release.cluster / "replayed.json").read_text())
            for folder in folders_of(release):
                with self.subTest(release=release.version, folder=folder):
                    found = replay(servers.CURRENT, release, folder)
                    facts = {name.removeprefix(f"{folder}: "): value for name, value in recorded.items()
                             if name.startswith(f"{folder}: ")}
                    self.assertTrue(facts)
                    self.assertEqual([f"{name} is {found.get(name)}, and was {value}" for name, value in facts.items()
                                      if without_additions(found.get(name), value) != value], [])


if __name__ == "__main__":
    unittest.TestCase.maxDiff = None
    servers.main()
