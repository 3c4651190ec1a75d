"""Twelve nodes with TLS go through every action and refusal of the autopilot while clients write."""
import re
import unittest

import autopilot_fixture


class TwelveNodes(autopilot_fixture.AutopilotTest):
    def test_every_action_and_refusal(self):
        self.found(3, arcs=64)
        for step in (self.grow, self.claim_a_running_name, self.lose_a_zone, self.lose_two_replicas, self.lose_a_node,
                     self.hang_a_disk, self.lose_a_volume, self.lose_two_holders, self.unmount_a_volume,
                     self.lose_a_joiner, self.remove_and_admit, self.shrink, self.lose_a_needed_node):
            print(step.__name__, flush=True)
            step()
            self.timers()
            self.settles()
        metrics = self.first.ask("GET", "/metrics").body.decode()
        actions = dict(re.findall(r'^ouro_autopilot_actions_total{action="(\w+)"} (\d+)', metrics, re.M))
        self.assertTrue(actions and "0" not in actions.values(), actions)
        self.assertEqual(self.reasons, set(re.findall(r'^ouro_autopilot_refusals{reason="(\w+)"', metrics, re.M)))
        print(self.verify(), "keys verified")

    def outage(self, numbers, *reasons):
        """Kills the nodes, and waits for the refusals."""
        self.kill(*numbers)
        self.timers(down_after=3)
        for reason in reasons:
            self.refuses(reason)
        self.timers()

    def grow(self):
        self.admin("cluster", "weight", "n2", "2")
        (self.root / "full-12").touch()
        for number in range(4, 13):
            self.start(number)
        self.refuses("operator_staged")
        self.until(lambda: not self.document()["waiting"])
        self.admin("cluster", "unstage", "n2")
        self.refuses("no_space")
        (self.root / "full-12").unlink()
        self.acts("double", "join")

    def claim_a_running_name(self):
        twin = self.add(14)
        twin.arguments[twin.arguments.index("--name") + 1] = "n2"
        twin.launch()
        self.refuses("name_in_use")
        self.kill(14)

    def lose_a_zone(self):
        self.outage((2, 5, 8, 11), "zone_down", "too_many_down")
        self.assertIn("all of zone z2 is down", self.doctor())
        self.assertEqual(self.document()["out"], [])
        self.start(2, 5, 8, 11)

    def lose_two_replicas(self):
        located = (self.first.ask("GET", f"/v1/ring/locate/plain/{key}").json() for key in range(100))
        names = next(place["preference_list"] for place in located if "n1" not in place["preference_list"])
        numbers = [int(name[1:]) for name in names[:2]]
        self.kill(*numbers)
        self.timers(down_after=3)
        self.acts("out")
        self.refuses("sole_copy")
        self.timers()
        self.start(*numbers)
        self.acts("restore")

    def hang_a_disk(self):
        self.timers(down_after=3)
        (self.root / "hanging-10").touch()
        self.acts("out")
        self.until(lambda: self.first.ask("GET", "/v1/cluster").json()["change"] is None)
        self.assertIn("[cluster_shrunk]", self.doctor())
        (self.root / "hanging-10").unlink()
        self.acts("restore")

    def lose_a_node(self):
        self.timers(down_after=3, stable_for=3600)
        self.kill(6)
        self.refuses("receiver_down")
        self.timers(down_after=3)
        self.acts("out", "remove")
        self.start(6)

    def lose_a_volume(self):
        self.wipe(2)
        self.start(2)
        self.acts("rename", "replace", "remove")

    def lose_two_holders(self):
        self.outage((3, 9), "unproven")
        self.until(lambda: self.first.ask("GET", "/v1/cluster").json()["change"] is None)
        self.start(3, 9)
        self.acts("restore")

    def unmount_a_volume(self):
        self.assertEqual(self.first.put("one", "copy", query="?w=1").status, 201)
        self.clients.keys["/v1/kv/test/one"] = b"copy"
        self.acts("mark")
        self.kill(8)
        volume = self.servers[8].directory.rename(self.root / "unmounted")
        self.start(8)
        self.refuses("marked")
        self.wipe(8)
        volume.rename(self.servers[8].directory)
        self.start(8)
        self.acts("take_back", "restore")
        self.refuses("marked")
        (successor,) = self.document()["out"]
        self.admin("cluster", "lost", successor["node"], "--yes")
        self.admin("cluster", "autopilot", "unmark")
        self.acts("unmark")

    def lose_a_joiner(self):
        self.timers(stable_for=3600)
        self.start(13)
        (self.root / "hanging-13").touch()
        self.timers()
        self.acts("join")
        self.kill(13)
        self.refuses("change_stuck")
        self.timers(down_after=3)
        self.acts("abort", "out", "remove")

    def remove_and_admit(self):
        server = self.servers[5]
        self.admin("cluster", "leave", "n5")
        self.commit(self.servers[1])
        self.assertEqual(server.process.wait(60), 0)
        server.launch()
        server.process.wait(60)
        self.admin("cluster", "autopilot", "admit", "n5")
        self.start(5)
        self.settles()
        self.assertTrue((server.directory / "removed/5/data/CURRENT").exists())

    def shrink(self):
        numbers = range(8, 13)
        self.admin("cluster", "autopilot", "retire", *(f"n{number}" for number in numbers))
        self.until(lambda: all(each["drained"] for each in self.document()["out"]))
        self.assertTrue(all(self.servers[number].is_ready() for number in numbers))
        self.kill(*numbers)

    def lose_a_needed_node(self):
        self.admin("bucket", "set", "wide", "n=7")
        self.outage([7], "too_few_nodes")
        self.start(7)


if __name__ == "__main__":
    unittest.main()
