"""bench/report writes synthetic results into copies of the pages, and the README follows each section alone."""
import contextlib
import io
import pathlib
import runpy
import sys
import tempfile
import unittest
from collections.abc import Callable
from unittest import mock

import report_cassandra
import report_summary
import report_ycsb
from report_result import Result
from report_section import ROOT
from report_summary import ABSENT, COMPARISONS, MARKED, PAGES
from report_tables import TABLES, blocks


class Samples(dict[str, list[float]]):
    """Makes up each sample that a table asks for."""

    def __init__(self, value_of: Callable[[str], float]) -> None:
        self.value_of = value_of

    def __missing__(self, name: str) -> list[float]:
        return self.setdefault(name, [self.value_of(name)])

    def __contains__(self, name: object) -> bool:
        return isinstance(name, str) and bool(self[name])


def half_as_good(name: str) -> float:
    is_own = not any(peer in name.lower() for peer in ("cassandra", "mongodb", "etcd", "garage", "db/", "dynalite"))
    is_rate = name.endswith("ops_per_s") or name.partition("/")[2] in (
        "fillrandom", "get", "get_missing", "scan", "durable")
    return 1000 if is_own == is_rate else 2000


class ReportTest(unittest.TestCase):
    def setUp(self) -> None:
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "report").mkdir()
        self.pages = [self.build / page.name for page in PAGES]
        for page, copy in zip(PAGES, self.pages):
            copy.write_text(page.read_text())
        self.enterContext(mock.patch.object(report_summary, "PAGES", self.pages))
        self.enterContext(mock.patch.object(report_ycsb, "plot", return_value=""))

    def blocks(self) -> dict[str, str]:
        return {match[2]: match[3].strip() for page in self.pages for match in MARKED.finditer(page.read_text())}

    def write(self, *sections: str, value_of: Callable[[str], float] = half_as_good, **samples: list[float]) -> str:
        """Returns the README's block."""
        for section in sections:
            result = Result("`c0ffee`", "a machine", 3, 1, samples=Samples(value_of),
                            options={"keys": 10**6, "memory-mib": 16})
            blocks(section, result)
            result.samples = {**result.samples, **samples}
            result.save(self.build / f"report/{section}.json")
        arguments = ["report", "--write", "--skip=install,build,measure", f"--build={self.build}",
                     f"--only={','.join(sections)}"]
        with mock.patch.object(sys, "argv", arguments), mock.patch("signal.signal"), \
                contextlib.redirect_stdout(io.StringIO()):
            runpy.run_path(str(ROOT / "bench/report"), run_name="__main__")
        return self.blocks()["summary"]

    def test_the_readme_has_the_figures_of_the_pages(self) -> None:
        self.assertEqual(self.blocks()["summary"], report_summary.summary(PAGES), "run bench/report_summary.py")

    def test_a_section_changes_only_its_own_tables_and_rows(self) -> None:
        before = self.blocks()
        ring, others = self.write("cassandra", value_of=lambda name: 1000 if "cassandra" in name else 3000 if (
            name.endswith("ops_per_s")) else 500).split("\n\n", 1)
        self.assertEqual({name for name, text in self.blocks().items() if text != before[name]},
                         {"summary", "cassandra", "cassandra-details"})
        self.assertEqual(others, before["summary"].split("\n\n", 1)[1])
        self.assertIn("| Writes (PUT) | 3,000 (3.0×) | 3,000 (3.0×) | 1,000 |", ring)
        self.assertIn("| A node's used memory, MiB | 500 (2.0×) | 500 (2.0×) | 1,000 |", ring)
        self.assertNotIn("not synced", ring)

    def test_every_loss_is_listed_in_bold(self) -> None:
        summary = self.write(*TABLES)
        self.assertNotIn(ABSENT.lower(), summary.lower())
        for figure in report_summary.ring_figures("Ouro, plain"):
            own = "2,000" if figure.is_cost else "1,000"
            self.assertIn(f"| {figure.title} | **{own} (0.50×)** |".lower(), summary.lower())
        for title, figures in COMPARISONS.items():
            if figures[0].own.section != report_summary.BY_HAND:
                self.assertIn(f"- {title}: {', '.join(f'**{each.title} 0.50×**' for each in figures)}.", summary)
        for name, text in self.blocks().items():
            self.assertEqual(text.endswith("Commit `c0ffee`, 3 rounds, on a machine."), name != "summary")

    def test_the_outage_names_the_fault_of_each_loss(self) -> None:
        worse = {"ouro/freeze/recovery/failed": [7.0], "ouro/kill/catch_up_seconds": [9.0]}
        self.assertIn("parentheses. Killed node: **9.0 s to catch up** (2.0). "
                      "Frozen node: **7 failed requests afterwards** (2).\n",
                      self.write("outage", value_of=lambda name: 2, **worse))

    def test_failed_requests_stand_beside_the_ratio(self) -> None:
        failed = {"disk/plain/c/failed": [4.0], "etcd/get/failed": [5.0], "eventual/a/failed": [6.0]}
        summary = self.write("cassandra", "strong", "ycsb", value_of=half_as_good, **failed)
        for text in ("**1,000 (0.50×)** (4 failed on Ouro)", "**reads 0.50×** (5 failed on the peer)",
                     "**mixed 0.50×** (6 failed on Ouro)"):
            self.assertIn(text, summary)

    def test_a_failed_section_leaves_no_old_figure(self) -> None:
        report_summary.write({name: "Not measured: this section failed." for name in ("cassandra", "outage", "strong")})
        for text in (f"| Reads (GET) | {ABSENT} | {ABSENT} | {ABSENT} |", f"parentheses. {ABSENT}.",
                     "- Strong buckets against etcd: not measured."):
            self.assertIn(text, self.blocks()["summary"])

    def test_put_only_overwrites_whole_records(self) -> None:
        self.assertEqual(report_cassandra.properties_of("put"),
                         {"updateproportion": 1, "writeallfields": "true", "order": "key"})


if __name__ == "__main__":
    unittest.main()
