"""Checks of the databases and configuration files of a golden cluster, for golden_test.py."""
import json

import servers
from golden_cluster import NAMES, copy_golden
from servers import CURRENT


class Files:
    """Checks of the files of `release` that start no node."""

    def test_every_database_passes_verification_and_has_tables_and_an_unflushed_log(self):
        root = copy_golden(self.release, self.addCleanup)
        key = {"OURO_ENCRYPTION_KEY_FILE": str(root / "security/master.key")} if self.release.has_security else {}
        strong = ["strong"] if self.release.has_strong_buckets else []
        for name in NAMES:
            for database in ("data", "meta", *strong):
                verified = servers.run(CURRENT, "engine", "verify", root / name / database, **key)
                self.assertEqual(verified.returncode, 0, verified)
            for database in ("data", *strong):
                stats = json.loads(
                    servers.run(CURRENT, "engine", "stats", "--json", root / name / database, **key).stdout)
                self.assertGreater(stats["tables"][0]["levels"][0]["entries"], 30 if database == "data" else 5)
                self.assertGreater(stats["log_changes"], 100 if database == "data" else 20)

    def test_configuration_files_are_accepted(self):
        root = copy_golden(self.release, self.addCleanup)
        for name in ("sample.toml", *self.release.settings, *(f"{name}.toml" for name in NAMES)):
            checked = servers.run(CURRENT, "config", "check", name, cwd=root)
            self.assertEqual(checked.returncode, 0, checked)

    def test_every_setting_in_a_file_keeps_its_meaning(self):
        root = copy_golden(self.release, self.addCleanup)
        for name, expected in self.release.settings.items():
            shown = servers.run(CURRENT, "config", "show", "--json", "--config", name, cwd=root)
            self.assertEqual(shown.returncode, 0, shown)
            self.assertEqual({setting["name"]: setting["value"]
                              for setting in json.loads(shown.stdout)["settings"]
                              if setting["origin"] == "file"}, expected)
