#!/usr/bin/env python3
"""The allocation of ports for the tests' nodes."""
import unittest

import cluster


class FreePorts(unittest.TestCase):
    def test_a_program_gets_no_port_twice(self):
        # None is bound, as with a node that is down or listens on another loopback address.
        firsts = [cluster.free_ports(2) for _ in range(400)]
        self.assertEqual(len({first + offset for first in firsts for offset in (0, 1)}), 800)


if __name__ == "__main__":
    cluster.main()
