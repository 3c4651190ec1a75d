"""The disk model, through the system calls of a process that has loaded it."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

from disk_model import Counts, DiskModel, Volume

NEVER = Volume(latency_ns=3600 * 10**9)  # a call that waits for this disk times out
PRELUDE = """
import ctypes, errno, os, time
file, began = os.open("data", os.O_RDWR), time.monotonic()
BEFORE, WRITE, AFTER, NOWAIT, MIB = 1, 2, 4, 8, 1 << 20
libc = ctypes.CDLL(None, use_errno=True)  # portable builds of Python lack preadv2()
def cached(offset, size):
    buffer = ctypes.create_string_buffer(size)
    vector = (ctypes.c_size_t * 2)(ctypes.addressof(buffer), size)
    count = libc.preadv64v2(file, vector, 1, ctypes.c_int64(offset), NOWAIT)
    assert count >= 0 or ctypes.get_errno() == errno.EAGAIN
    return count if count >= 0 else None
def advise(offset, size):
    os.posix_fadvise(file, offset, size, os.POSIX_FADV_WILLNEED)
def sync_range(offset, size, flags):
    assert libc.sync_file_range(file, ctypes.c_int64(offset), ctypes.c_int64(size), flags) == 0
"""


def run(script: str, volume: Volume = Volume(), seconds_min: float = 0) -> Counts:
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "data").write_bytes(b"x" * (4 << 20))
        disk = DiskModel(pathlib.Path(folder, "disk"), volume)
        program = f"{PRELUDE}{script}\nassert time.monotonic() - began >= {seconds_min}"
        subprocess.run([sys.executable, "-BSc", program], cwd=folder, env=disk.environment, check=True, timeout=60)
        return disk.counts()


class Model(unittest.TestCase):
    def test_a_miss_waits_and_nowait_returns_only_the_cached_part(self) -> None:
        counts = run("assert os.pread(file, 2, 0) == b'xx' and cached(96, 9000) == 4000", Volume(10**8), 0.1)
        self.assertEqual((counts.reads, counts.read_bytes), (1, 4096))

    def test_nowait_starts_a_read_only_on_some_kernels(self) -> None:
        for starts in (False, True):
            self.assertEqual(run("assert cached(0, 1) is None", NEVER._replace(nowait_reads=starts)).reads, starts)

    def test_advice_starts_one_request_and_does_not_wait(self) -> None:
        counts = run("advise(0, MIB); advise(0, 1); advise(MIB, 1); assert cached(0, 1) is None", NEVER)
        self.assertEqual((counts.reads, counts.read_bytes), (2, 260 << 10))
        self.assertAlmostEqual(counts.read_ns / counts.busy_ns, 2, places=1)

    def test_a_read_queues_behind_advised_ones(self) -> None:
        run("for n in range(21): advise(n << 14, 1)\nos.pread(file, 1, MIB)", Volume(iops=100), 0.2)

    def test_sequential_reads_are_read_ahead_and_evict_old_pages(self) -> None:
        counts = run("for n in range(1024): os.pread(file, 4096, n << 12)\nassert cached(0, 1) is None",
                     Volume(cache_bytes=1 << 20))
        self.assertEqual(counts.read_bytes, 4 << 20)
        self.assertLess(counts.reads, 40)

    def test_a_read_that_exceeds_the_cache_reads_each_page_once(self) -> None:
        self.assertEqual(run("os.pread(file, 4 * MIB, 0)", Volume(cache_bytes=1 << 20)).read_bytes, 4 << 20)

    def test_a_range_waits_only_for_its_own_started_writes(self) -> None:
        started = "os.write(file, bytes(2 * MIB)); sync_range(0, MIB, BEFORE | WRITE); "
        self.assertEqual(run(started + "sync_range(MIB, 0, BEFORE | AFTER)", NEVER).writes, 4)
        for flag in ("BEFORE", "AFTER"):
            run(started + f"sync_range(0, MIB, {flag})", Volume(bytes_per_second=8 << 20), 0.1)

    def test_a_sync_writes_the_dirty_pages_which_stay_cached(self) -> None:
        counts = run("os.pwrite(file, bytes(MIB), 0); os.fdatasync(file); assert cached(0, 1)", Volume(10**8), 0.1)
        self.assertEqual((counts.reads, counts.writes), (0, 5))


if __name__ == "__main__":
    unittest.main()
