"""Controls the disk of a process that runs with the library of disk_model.cpp."""
import os
import pathlib
import struct
import sys
from typing import NamedTuple

BUILD = pathlib.Path(os.environ.get("OURO_BINARY", "build/ouro")).parent
LIBRARY = pathlib.Path(os.environ.get("DISK_MODEL_LIBRARY", BUILD / "bench/libdisk_model.so"))
FIELDS = struct.Struct("5q")  # each half of DiskControl


class Volume(NamedTuple):
    """The default rates are those of an AWS gp3 volume."""
    latency_ns: int = 1_000_000
    iops: int = 3000
    bytes_per_second: int = 125 << 20
    cache_bytes: int = 4 << 20
    nowait_reads: bool = False


class Counts(NamedTuple):
    reads: int
    read_bytes: int
    writes: int = 0
    read_ns: int = 0
    busy_ns: int = 0

    def since(self, earlier: "Counts") -> "Counts":
        return Counts(*(now - before for now, before in zip(self, earlier)))


def library() -> pathlib.Path:
    if not LIBRARY.exists():
        sys.exit(f"{LIBRARY} is missing: run ninja -C build bench/libdisk_model.so")
    return LIBRARY.resolve()


class DiskModel:
    """For one process at a time, which starts with `environment` and an empty page cache."""

    def __init__(self, path: pathlib.Path, volume: Volume = Volume()) -> None:
        self.path = path
        self.environment = {"LD_PRELOAD": str(library()), "DISK_MODEL_FILE": str(path)}
        path.write_bytes(FIELDS.pack(*volume) + bytes(FIELDS.size))

    def counts(self) -> Counts:
        """Of the requests submitted so far."""
        return Counts(*FIELDS.unpack_from(self.path.read_bytes(), FIELDS.size))
