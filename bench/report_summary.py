#!/usr/bin/env -S python3 -B
"""Derives the README's figures from the tables in the pages, so each depends only on the last run of its own section.

bench/report --write does that too. Run this program after editing a table that is measured by hand."""
import pathlib
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from report_markdown import is_loss, speed, table
from report_section import ROOT

PAGES = (ROOT / "README.md", *sorted(ROOT.glob("docs/benchmarks*.md")), ROOT / "bench/results.md")
MARKED = re.compile(r"(<!-- bench/report: ([\w-]+) -->\n)(.*?)(<!-- end -->)", re.S)
DETAILS = "-details"  # ends the name of a section's second block
BY_HAND = ""  # the section of the tables outside all markers
ABSENT = "Not measured"


class Cell(NamedTuple):
    section: str
    row: tuple[str, ...]  # its first cells
    column: str


class Figure(NamedTuple):
    """Unless it is shown, the README has it only while Ouro loses. Without a peer, the own cell is a ratio."""
    title: str
    own: Cell
    peer: Cell | None
    is_shown: bool = False
    is_cost: bool = False


class Tables:
    def __init__(self, text: str) -> None:
        self.texts = {BY_HAND: MARKED.sub("", text)}
        for match in MARKED.finditer(text):
            section = match[2].removesuffix(DETAILS)
            self.texts[section] = self.texts.get(section, "") + match[3]

    def rows(self, section: str) -> Iterator[dict[str, str]]:
        for block in re.findall(r"(?:^\|.*\n)+", self.texts.get(section, ""), re.M):
            head, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]] for line in block.splitlines())
            yield from (dict(zip(head, line)) for line in lines)

    def text(self, cell: Cell) -> str:
        return next((row[cell.column] for row in self.rows(cell.section)
                     if cell.column in row and tuple(row.values())[:len(cell.row)] == cell.row), "")

    def median(self, cell: Cell) -> str:
        """Empty if it was not measured."""
        return match[0] if (match := re.search(r"\d[\d,.]*", self.text(cell))) else ""

    def value(self, cell: Cell) -> float:
        return float(self.median(cell).replace(",", "") or 0)

    def ratio(self, figure: Figure) -> float:
        """Above 1 if Ouro is better, and 0 if it was not measured."""
        own, peer = self.value(figure.own), self.value(figure.peer) if figure.peer else 1
        return own and peer and (peer / own if figure.is_cost else own / peer)

    def is_listed(self, figure: Figure) -> bool:
        return figure.is_shown or (self.ratio(figure) > 0 and is_loss(self.ratio(figure)))

    def failures(self, figure: Figure) -> str:
        if not figure.peer:
            return "".join(self.text(figure.own).partition(" ")[1:])
        return "".join(f" ({failed} failed on {side})"
                       for side, cell in (("Ouro", figure.own), ("the peer", figure.peer))
                       for failed in (self.text(cell._replace(column="Failed")),
                                      self.text(cell._replace(row=("Failed requests before the kill",))))
                       if failed not in ("", "0"))


WORKLOADS = {"C": "reads", "PUT": "writes", "A": "half reads, half writes", "E": "scans", "E by key": "scans by key",
             "B": "reads with 5% writes", "D": "reads of new records", "F": "read-modify-writes"}
RING_STORES = {"Ouro, plain": "Ouro, plain values", "Ouro, documents": "Ouro, documents"}
RING_TITLES = {"C": "Reads (GET)", "PUT": "Writes (PUT)", "A": "Half reads, half writes",
               "E": "Scans of 1–100 records"}
NODE_TITLES = {"Without free heap": "A node's used memory, MiB", "Disk after the load, MiB": "A node's disk, MiB"}


def ring_figures(store: str) -> list[Figure]:
    def rate(workload: str, of: str, writes: str) -> Cell:
        return Cell("cassandra", (workload, of, writes), "Operations/s")
    return [*(Figure(RING_TITLES.get(name, title) + note, rate(name, store, writes),
                     rate(name.removesuffix(" by key"), "Cassandra", writes), name in RING_TITLES and not note)
              for writes, note in (("Synced", ""), ("Not synced", ", not synced"))
              for name, title in WORKLOADS.items()),
            *(Figure(title, Cell("cassandra", (store, "Synced"), column),
                     Cell("cassandra", ("Cassandra", "Synced"), column), "memory" in title, is_cost=True)
              for column, title in NODE_TITLES.items())]


def ring_table(tables: Tables) -> str:
    def text(figure: Figure) -> str:
        if not (ratio := tables.ratio(figure)):
            return ABSENT
        return speed(ratio, f"{tables.median(figure.own)} ({{}})") + tables.failures(figure)
    return table(["Requests per second", *RING_STORES.values(), "Cassandra"],
                 ([row[0].title, *map(text, row), (row[0].peer and tables.median(row[0].peer)) or ABSENT]
                  for row in zip(*map(ring_figures, RING_STORES)) if any(map(tables.is_listed, row))))


# Of the outage's table. Any other row follows its figure as it stands.
OUTAGE_PHRASES = {"p99, ms": "ms p99", "Hints, KiB": "KiB of hints", "Seconds to start": "s to start",
                  "Hints, KiB per second down": "KiB of hints a second", "Catching up: seconds": "s to catch up",
                  "Catching up: KiB": "KiB to catch up", "Catching up: failed requests": "failed requests afterwards",
                  "Catching up: p99, ms": "ms p99 afterwards",
                  "Reads with a replaced value as a sibling": "stale siblings"}


def outage_line(tables: Tables) -> str:
    """The time in which a killed node catches up, and every figure that the outage's table has in bold."""
    phases: dict[str, list[str]] = {}
    phase = ""
    for row in tables.rows("outage"):
        title, own, peer = row["Measurement"], row.get("Ouro", ""), row.get("Cassandra")
        if title.endswith(": failed requests") and title not in OUTAGE_PHRASES:
            phase = title.partition(": ")[0]
        elif title == "Stale reads":
            phase = "Overall"
        if own and peer and (own.startswith("**") or (phase, title) == ("Killed node", "Catching up: seconds")):
            title = title.removeprefix(f"{phase}: ")
            text = f"{own.strip('*')} {OUTAGE_PHRASES.get(title, title.lower())}"
            phases.setdefault(phase, []).append(f"**{text}** ({peer})" if own.startswith("**") else f"{text} ({peer})")
    first = sorted(phases, key=lambda name: name != "Killed node")
    return ("[An outage](docs/benchmarks-ring.md#an-outage), with Cassandra's figures in parentheses. "
            + (" ".join(f"{name}: {', '.join(phases[name])}." for name in first) or f"{ABSENT}."))


def in_columns(section: str, own: str, peer: str, rows: Mapping[str, str], shown: int = 0,
               is_cost: bool = False) -> list[Figure]:
    """`rows` gives the README's title for each row. The first `shown` are shown."""
    return [Figure(title, Cell(section, (row,), own), Cell(section, (row,), peer), at < shown, is_cost)
            for at, (row, title) in enumerate(rows.items())]


def in_rows(section: str, peer: str, *requests: str) -> list[Figure]:
    return [Figure(name, Cell(section, (name, "Ouro"), "Requests/s"), Cell(section, (name, peer), "Requests/s"))
            for name in requests]


def ycsb(bucket: str, shown: str = "") -> list[Figure]:
    return [Figure("mixed" if name == "A" else title, Cell("ycsb", (bucket, "MongoDB, 16× cache"), name), None,
                   name in shown) for name, title in WORKLOADS.items() if len(name) == 1]


def strong(own: str, shown: int = 0) -> list[Figure]:
    rates = {"GETs per second": "reads", "PUTs per second": "writes", "Transactions per second": "transactions",
             "Compare-and-sets per second": "compare-and-sets", "Lock hand-overs per second": "locks"}
    failover = {"Seconds from killing a leader until writes succeed": "failover"}
    return in_columns("strong", own, "etcd", rates, shown) + in_columns("strong", own, "etcd", failover, is_cost=True)


def lower(*rows: str) -> dict[str, str]:
    return {row: row.lower() for row in rows}


ENGINE_ROWS = lower("Put", "Get", "Get of a missing key", "Scan of ten keys", "Synced put")
COMPARISONS: dict[str, list[Figure]] = {
    "Documents against MongoDB, per CPU second": ycsb("Eventual buckets", "CA"),
    "Plain values against MongoDB, per CPU second": ycsb("Plain eventual values"),
    "Strong buckets against MongoDB, per CPU second": ycsb("Strong buckets"),
    "Counters and sets against MongoDB, per CPU second":
        in_columns("types", "Ouro", "MongoDB", lower("Increment", "Add to a set"), is_cost=True),
    "Indexes against MongoDB, per CPU second":
        in_columns("indexes", "Ouro", "MongoDB", lower("Query", "Index build"), is_cost=True),
    "Data beyond memory, against MongoDB": in_columns(
        BY_HAND, "Ouro", "MongoDB", {"GET": "reads", "Query of an index": "queries", "Page in key order": "scans"}, 1),
    "Strong buckets against etcd": strong("Ouro, one shard", 3),
    "Eight shards against etcd": strong("Ouro, 8 shards"),
    "The ring against etcd": in_rows("production", "etcd", "GET", "PUT"),
    "The ring against Garage": in_rows("garage", "Garage", "GET", "PUT", "Page of 10", "Page of 100"),
    "The DynamoDB API against dynalite, per CPU second":
        in_columns("dynamodb", "Ouro", "dynalite", {"GetItem": "GetItem", "PutItem": "PutItem"}, is_cost=True),
    "The storage engine against RocksDB": in_columns("engine", "Ouro", "RocksDB", ENGINE_ROWS),
    "The storage engine against LevelDB": in_columns("engine", "Ouro", "LevelDB", ENGINE_ROWS),
}


def peers_list(tables: Tables) -> str:
    def line(title: str, figures: Iterable[Figure]) -> str:
        texts = [speed(ratio, f"{each.title} {{}}") + tables.failures(each)
                 for each in figures if (ratio := tables.ratio(each))]
        return f"- {title}: {', '.join(texts) or ABSENT.lower()}."
    return "\n".join(line(title, listed) for title, figures in COMPARISONS.items()
                     if (listed := list(filter(tables.is_listed, figures))))


def summary(pages: Iterable[pathlib.Path]) -> str:
    tables = Tables("\n".join(page.read_text() for page in pages))
    return "\n\n".join(part(tables) for part in (ring_table, outage_line, peers_list))


def write(texts: Mapping[str, str]) -> None:
    """Replaces these blocks in the pages, and then the README's."""
    def replace(blocks: Mapping[str, str]) -> None:
        for page in PAGES:
            page.write_text(MARKED.sub(lambda match: f"{match[1]}\n{blocks[match[2]]}\n\n{match[4]}"
                                       if match[2] in blocks else match[0], page.read_text()))
    replace(texts)
    replace({"summary": summary(PAGES)})


if __name__ == "__main__":
    write({})
