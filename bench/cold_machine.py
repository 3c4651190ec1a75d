"""The machine's real disk, and a limit on a server's memory that includes its page cache."""
import contextlib
import ctypes
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator

from disk_model import Volume

PAGE = 4096
RWF_NOWAIT = 8


def own_cgroup() -> pathlib.Path:
    groups = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    return pathlib.Path("/sys/fs/cgroup" + (f"/memory{groups['memory']}" if "memory" in groups else groups[""]))


@contextlib.contextmanager
def memory_cgroup(parent: pathlib.Path, mib: int) -> Iterator[pathlib.Path]:
    """A new cgroup without swap, of version 1 or 2. Its processes must end within the block."""
    group = parent / f"ouro-bench-{os.getpid()}"
    limits = {"memory.max": mib << 20, "memory.swap.max": 0}
    if (parent / "memory.limit_in_bytes").exists():
        limits = {"memory.limit_in_bytes": mib << 20, "memory.swappiness": 0}
    with contextlib.ExitStack() as stack:
        try:
            group.mkdir()
            stack.callback(group.rmdir)
            for name, value in limits.items():
                with (group / name).open("r+") as file:
                    file.write(str(value))
        except OSError as error:
            sys.exit(f"{error}: pass --cgroup with a writable cgroup whose children have the memory controller")
        yield group


def joining(group: pathlib.Path) -> list[object]:
    """The prefix of a command that runs in the cgroup."""
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', group / "cgroup.procs"]


def page_cache_bytes(group: pathlib.Path) -> int:
    return int(re.findall(r"^(?:cache|file) (\d+)", (group / "memory.stat").read_text(), re.M)[0])


def evict(file: int) -> None:
    os.fsync(file)
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)


def evict_all(directory: pathlib.Path) -> int:
    """Drops the files from the page cache, where they would not count against a new cgroup. Returns their size."""
    paths = [path for path in directory.rglob("*") if path.is_file()]
    for path in paths:
        with path.open("rb") as file:
            evict(file.fileno())
    return sum(path.stat().st_size for path in paths)


def device_reads(directory: pathlib.Path) -> int:
    """Of all processes."""
    device = directory.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        sys.exit(f"{directory} is not on a block device: pass another with --dir")
    return int(counters.read_text().split()[0])


def nowait_reads(file: int) -> bool:
    buffer = ctypes.create_string_buffer(1)
    vector = (ctypes.c_size_t * 2)(ctypes.addressof(buffer), 1)
    for _ in range(2):
        # Portable builds of Python lack preadv2().
        if ctypes.CDLL(None).preadv64v2(file, vector, 1, ctypes.c_int64(0), RWF_NOWAIT) == 1:
            return True
        time.sleep(0.2)
    return False


def probe(directory: pathlib.Path) -> Volume:
    """The parameters with which the model resembles this directory's disk."""
    def read_ns(offsets: list[int], size: int) -> int:
        began = time.monotonic_ns()
        for offset in offsets:
            os.posix_fadvise(file, offset, size, os.POSIX_FADV_WILLNEED)
        for offset in offsets:
            os.pread(file, size, offset)
        return time.monotonic_ns() - began

    size = 64 << 20
    pages = random.sample(range(0, size, 4 * PAGE), 4000)
    with tempfile.TemporaryFile(dir=directory, buffering=0) as scratch:
        scratch.write(random.randbytes(size))
        file = scratch.fileno()
        evict(file)
        latency = statistics.median_low(read_ns([offset], PAGE) for offset in pages[:500])
        evict(file)
        iops = len(pages) * 10**9 // read_ns(pages, PAGE)
        evict(file)
        rate = size * 10**9 // read_ns([0], size)
        evict(file)
        return Volume(latency, iops, rate, nowait_reads=nowait_reads(file))
