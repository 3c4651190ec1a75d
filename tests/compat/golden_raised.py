"""Golden clusters that later releases continued from that of 0.1.0: how they are written, and their checks.

level-7/ of 0.8.0 stayed below the level of its release, and has hints for n3. In lost-member/, the level was raised
beside a lost member of 0.1.0, so it has a metadata snapshot that 0.8.0 itself rejects.

In kept-sloppy/ of 0.9.0, n3 stopped while it waited for the upgrade, so it has the row `unswept`. The others went on
to level 9, and their conversion to strict waits for n3.
"""
import pathlib
import shutil

import golden_large_values
import golden_types
import servers
from golden_cluster import WRITTEN_AT, clock_set_to, golden_servers, launch_without, start_golden
from golden_model import assert_model, write_metadata_snapshot
from releases import V0_1_0, V0_8_0, V0_9_0
from servers import Server, output_of

DOWNTIME_SECONDS = 7200  # longer than the short TTLs
PLACES = ("log", "hint")
KEPT_SLOPPY = ("events", "paged")  # the second had no properties of its own


def copy_0_1_0(nodes: list[Server]) -> dict[str, str]:
    """Gives the nodes copies of their golden directories, and returns their clock."""
    for node in nodes:
        shutil.copytree(V0_1_0.cluster / node.name, node.root / node.name)
        shutil.copy(V0_1_0.cluster / node.config.name, node.config)
    for path in nodes[0].root.rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return clock_set_to(WRITTEN_AT + DOWNTIME_SECONDS, nodes[0].root)


def continue_0_1_0(binary: str, nodes: list[Server]) -> dict[str, str]:
    """Starts the nodes on such copies, and returns their clock."""
    clock = copy_0_1_0(nodes)
    servers.start(nodes, binary, **clock)
    servers.wait_until_connected(nodes)
    return clock


def write_level_7(binary: str, nodes: list[Server], _output: pathlib.Path, _clock: dict[str, str]) -> None:
    continue_0_1_0(binary, nodes)
    servers.raise_feature_level(nodes, 7)
    golden_types.create_buckets(nodes)
    golden_large_values.create(nodes)
    for place in PLACES:
        if place == "hint":
            servers.synchronize(nodes[2])
            nodes[2].stop()
            servers.wait_until_unreachable(nodes[2], nodes[0])
        golden_types.write_every_type(nodes, place)
        golden_large_values.write(nodes[0], place)
    servers.wait_until(lambda: all(node.metric("ouro_hints") for node in nodes[:2]), "the hints are stored")


def write_lost_member(binary: str, nodes: list[Server], _output: pathlib.Path, _clock: dict[str, str]) -> None:
    clock, node = continue_0_1_0(binary, nodes), nodes[0]
    servers.wait_until(lambda: node.command("cluster", "lost", "n3", "--yes", "--accept-data-loss").returncode == 0,
                       "n3 is declared lost")
    servers.raise_feature_level(nodes, 8)
    write_metadata_snapshot(nodes)
    assert node.put("kept", b"value", bucket="filler").status == 201
    for each in nodes:
        each.stop()
    for each in nodes:
        each.launch(binary, **clock)
        assert each.process.wait(servers.WAIT_SECONDS) == 1, each.log_tail()


def write_kept_sloppy(binary: str, nodes: list[Server], _output: pathlib.Path, _clock: dict[str, str]) -> None:
    clock, (n1, n2, n3) = copy_0_1_0(nodes), nodes
    launch_without(n2, nodes, binary, **clock)
    n3.stop()
    servers.start([n2], binary, **clock)
    n1.wait_until_ready()
    servers.wait_until_connected([n1, n2])
    servers.raise_feature_level([n1, n2], 9, "--yes", *(f"--keep-sloppy={bucket}" for bucket in KEPT_SLOPPY))
    assert servers.is_becoming_strict(n1, "plain")
    assert n1.put("raised", b"strict", bucket="filler").status == 201


class KeptSloppy:
    """Checks of the cluster of 0.9.0."""

    def test_a_node_that_missed_two_raises_catches_up_and_the_conversion_leaves_the_kept_buckets(self) -> None:
        nodes = golden_servers(V0_9_0, self.addCleanup, "kept-sloppy")
        start_golden(nodes)
        servers.wait_until_strict(nodes, "plain")
        for node in nodes:
            servers.synchronize(node)
            self.assertEqual(servers.sloppy_buckets(node), {*KEPT_SLOPPY, "emptied", "single"})
            self.assertEqual(node.get("raised", "filler", "?r=1&pr=1").body, b"strict")
        assert_model(self, V0_1_0, nodes)


class Raised:
    """Checks of both clusters of 0.8.0."""

    def test_a_cluster_that_stayed_at_level_7_is_raised_and_has_its_data(self) -> None:
        nodes = golden_servers(V0_8_0, self.addCleanup, "level-7")
        start_golden(nodes)
        for node in nodes:
            servers.synchronize(node)
        assert_model(self, V0_1_0, nodes)
        for node in nodes:
            golden_types.assert_every_type(self, node, PLACES, query="?r=1&pr=1")
            servers.wait_until_available([node], "large-strong")
            golden_large_values.assert_written(self, node, PLACES, "?r=1")

    def test_a_snapshot_with_a_lost_member_below_its_level_opens(self) -> None:
        nodes = golden_servers(V0_8_0, self.addCleanup, "lost-member")
        for node in nodes:
            output_of(servers.run(servers.CURRENT, "cluster", "recover", node.root / node.name))
        start_golden(nodes)
        assert_model(self, V0_1_0, nodes, is_complete=False)
        for node in nodes:
            self.assertEqual(node.get("kept", "filler").body, b"value")
