#!/usr/bin/env python3
"""Runs the test cases of tests/integration/sdk_*cases.cpp, built as OURO_SDK_CASES, against a real cluster."""
import os
import subprocess

from client_fixture import ClientCluster
from cluster import main


class CppClient(ClientCluster):
    def test_every_case_passes(self):
        self.proxy.commands.update(kill=self.kill_seed, restart=self.restart_seed, admin=self.admin,
                                   kill_proxied=self.kill_proxied, restart_proxied=self.restart_proxied)
        self.admin("PUT", "/v1/buckets/old-values",
                   {"conflict": "strong", "shards": 1, "history": 3600, "old_values": True})
        settings = {"SEED": self.seed, "PROXY_PORT": str(self.proxy.server_port), "TOKEN": self.token,
                    "CA": self.ca_file, "OTHER_CA": self.other_ca_file, "CERT": self.cert_file, "KEY": self.key_file,
                    "READER_TOKEN": self.reader_token, "FOLDER": self.temporary,
                    "ADMIN_TOKEN": self.cluster.node("n1").token}
        done = subprocess.run([os.environ["OURO_SDK_CASES"], "--durations", "yes"], check=False, timeout=500,
                              env={**os.environ, **{f"SDK_{name}": value for name, value in settings.items()}})
        self.assertEqual(done.returncode, 0, self.cluster.logs())


if __name__ == "__main__":
    main()
