"""The releases that the current build must stay compatible with, and their golden files."""
import dataclasses
import functools
import json
import pathlib

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden"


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
    def cluster(self):
        """The directory that make_golden.py wrote."""
        return GOLDEN / f"cluster-{self.version}"

    @functools.cached_property
    def expected(self):
        return json.loads((self.cluster / "expected.json").read_text())

    @property
    def settings(self):
        """The settings in each of the golden configuration files, by the file's name."""
        return {name.removesuffix("_settings") + ".toml": values
                for name, values in self.expected.items() if name.endswith("_settings")}


V0_1_0 = Release("0.1.0", level=1)
V0_2_0 = Release("0.2.0", level=2)
RELEASES = (V0_1_0, V0_2_0)
