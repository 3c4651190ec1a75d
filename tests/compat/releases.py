"""The releases that the current build must stay compatible with, and their golden files."""
import dataclasses
import functools
import json
import pathlib
import subprocess

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden"
# The lowest feature level at which the current build serves. It raises a cluster from below by itself.
BASE_LEVEL = 8
# The upgrade notes have users delete these from their configuration files, and the tests do so in their copies.
# Each has the level of the first release that lacks it.
REMOVED_SETTINGS = {"query_plus_literal": 9}


@dataclasses.dataclass(frozen=True)
class Release:
    version: str
    level: int  # its highest feature level

    @property
    def has_security(self):
        """TLS, access control and encryption at rest. Its clusters in these tests use all three."""
        return self.level >= 2

    @property
    def has_strong_buckets(self):
        return self.level >= 2

    @property
    def exports_siblings(self):
        return self.level >= 2

    @property
    def has_types(self):
        """Documents, counters and sets."""
        return self.level >= 3

    @property
    def has_regions(self):
        return self.level >= 3

    @property
    def has_revocations(self):
        return self.level >= 3

    @property
    def counts_downtime(self):
        """Toward the TTLs of strong buckets."""
        return self.level >= 3

    @property
    def has_indexes(self) -> bool:
        """Also session keys, field expiry and strong documents."""
        return self.level >= 4

    @property
    def has_default_regions(self) -> bool:
        return self.level >= 4

    @property
    def has_restore_locks(self) -> bool:
        return self.level >= 4

    @property
    def has_dynamodb(self) -> bool:
        """Also indexes and growth of strong buckets, decimals, quotas and the autopilot."""
        return self.level >= 5

    @property
    def has_value_files(self) -> bool:
        return self.level >= 5

    @property
    def has_history(self) -> bool:
        """Also streams, triggers, continuous backups and conversions."""
        return self.level >= 6

    @property
    def has_lineage(self) -> bool:
        """Also partial bases, write stops, dead letters, and the reports of triggers and of encryption."""
        return self.level >= 7

    @property
    def has_merged_hints(self) -> bool:
        """Also text records of documents, composite index keys, backup continuity and reports of dead letters."""
        return self.level >= 8

    @property
    def has_strict_buckets(self) -> bool:
        """By default. Also backfills, access guards, and the stored confirmation of grants."""
        return self.level >= 9

    @property
    def serving_level(self) -> int:
        """The feature level at which the current build serves its golden clusters."""
        return max(self.level, BASE_LEVEL)

    @functools.cached_property
    def binary(self):
        """The path of its program, which is built on first use. Only for PREVIOUS."""
        script = pathlib.Path(__file__).with_name("build_release.sh")
        return subprocess.run([script, self.version], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()

    @property
    def cluster(self):
        """The directory that make_golden.py wrote."""
        return GOLDEN / f"cluster-{self.version}"

    @functools.cached_property
    def expected(self):
        return json.loads((self.cluster / "expected.json").read_text())

    @property
    def settings(self):
        """The settings in each of the golden configuration files that still exist, by the file's name."""
        return {name.removesuffix("_settings") + ".toml":
                {setting: value for setting, value in values.items() if setting not in REMOVED_SETTINGS}
                for name, values in self.expected.items() if name.endswith("_settings")}


V0_1_0 = Release("0.1.0", level=1)
V0_2_0 = Release("0.2.0", level=2)
V0_3_0 = Release("0.3.0", level=3)
V0_4_0 = Release("0.4.0", level=4)
V0_5_0 = Release("0.5.0", level=5)
V0_6_0 = Release("0.6.0", level=6)
V0_7_0 = Release("0.7.0", level=7)
V0_8_0 = Release("0.8.0", level=8)
V0_9_0 = Release("0.9.0", level=9)
RELEASES = (V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0)
PREVIOUS = V0_8_0  # the release from which the current build takes a rolling upgrade, and whose programs must work


def release_of(binary: str) -> Release:
    version = json.loads(subprocess.check_output([binary, "version", "--json"]))["version"]
    [release] = [release for release in RELEASES if release.version == version]
    return release
