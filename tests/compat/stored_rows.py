"""Reads the rows of a stopped node as docs/formats/stored-rows.md describes them, to show what a recording has."""
import base64
import dataclasses
import io
import json
import pathlib

import servers

TEXT_RECORD, MARKED_RECORD = 7, 8
BACKFILL_STAMP = 1023
RANGE_OF_BOOTS = 2**20 + 1
COMMAND_ENTRY = 1


class Reader(io.BytesIO):
    def fixed(self, size: int) -> int:
        return int.from_bytes(self.read(size), "little")

    def varint(self) -> int:
        [byte] = self.read(1)
        return byte if byte < 128 else byte - 128 + 128 * self.varint()

    def varints(self, count: int) -> list[int]:
        return [self.varint() for _ in range(count)]

    def sized(self) -> bytes:
        return self.read(self.varint())

    def skip_dot_set(self) -> None:
        for _ in range(self.varint()):
            *_, intervals = self.varints(3)
            self.varints(1 if intervals == RANGE_OF_BOOTS else 2 * intervals)


@dataclasses.dataclass(frozen=True)
class Entry:
    """A sibling in an object record of version 8."""

    system: int  # the quorum system of a strict write, or 0
    is_floor: bool
    is_hidden: bool
    is_backfill: bool


def rows_of(root: pathlib.Path, database: str, table: str) -> dict[bytes, bytes]:
    """`root` is a copy of a golden cluster, and `database` a path in it such as n1/data."""
    key = ["--encryption-key-file", "security/master.key"] * (root / "security").exists()
    dump = servers.run(servers.CURRENT, "engine", "dump", database, "--table", table, "--json", *key, cwd=root)
    return {bytes.fromhex(row["key_hex"]): base64.b64decode(row["value_base64"])
            for row in map(json.loads, servers.output_of(dump).splitlines())}


def bucket_of(data_key: bytes) -> str:
    return Reader(data_key[8:]).sized().decode()


def read_entry(head: Reader) -> Entry:
    head.varints(3)  # the dot
    stamp = head.fixed(8)
    *_, birth = head.varints(4)  # after the stamp lead, the kind and the horizon
    if birth:
        head.fixed(8)
        head.varint()
    mark, expires = head.varints(2)
    for _ in ("content type", "metadata", "idempotency key"):
        head.sized()
    head.varint()  # the size of the value
    return Entry(mark // 2, mark % 2 == 1, expires >= 2**63, stamp == BACKFILL_STAMP)


def marked_entries(record: bytes) -> list[Entry]:
    """Those of an object record of version 8, or of such a root of a text record. Other versions have none."""
    reader = Reader(record)
    version = reader.fixed(1)
    if version not in (TEXT_RECORD, MARKED_RECORD):
        return []
    reader.read(4)  # the checksum
    head = Reader(reader.sized())
    if version == TEXT_RECORD:
        return marked_entries(reader.sized())
    return [read_entry(head) for _ in range(head.varint())]


def hinted_record(hint: bytes) -> tuple[bytes, bytes]:
    """The data key and the object record of a hint of version 3. The record of a reference is empty."""
    reader = Reader(hint)
    assert reader.fixed(1) == 3, hint
    reader.read(12)  # the time and the owners
    data_key = reader.sized()
    reader.varints(2)
    if reader.tell() < len(hint):
        reader.skip_dot_set()
        reader.skip_dot_set()
        for _ in range(reader.varint()):
            reader.sized()
    return data_key, reader.read()


def commands_of(root: pathlib.Path, name: str) -> list[tuple[int, bytes]]:
    """The kind and the bytes of each command that a node replays after its metadata snapshot."""
    rows, commands = rows_of(root, f"{name}/meta", "raft"), []
    last_in_snapshot = Reader(rows[b"s"][1:]).varint()
    for key, value in rows.items():
        if key[:1] == b"e" and int.from_bytes(key[1:]) > last_in_snapshot:
            entry = Reader(value[1:])
            entry.varint()  # the term
            if entry.fixed(1) == COMMAND_ENTRY:
                commands.append((entry.fixed(1), entry.read()))
    return commands
