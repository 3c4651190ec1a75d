"""One machine: its address, its volume, and a node under a supervisor."""
import contextlib
import http.client
import pathlib
import re
import shutil
import signal
import struct
import threading
import time

import checks
from harness import Node, Process, tool
from report import Failure

STOP_SECONDS = 60
FILE_AGE_MIN = 5  # seconds; a younger file may be unfinished
# Adds the seconds in the file SKEW to the wall clock. The file is mapped, so reading the clock needs no system call.
CLOCK_SOURCE = """
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <time.h>
static const volatile long* skew;
static int (*read_clock)(clockid_t, struct timespec*);
__attribute__((constructor)) static void map_skew(void) {
  int file = open(getenv("SKEW"), O_RDONLY);
  skew = mmap(NULL, sizeof *skew, PROT_READ, MAP_SHARED, file, 0);
  if (skew == MAP_FAILED) abort();
  close(file);
  read_clock = dlsym(RTLD_NEXT, "clock_gettime");
}
int clock_gettime(clockid_t clock, struct timespec* now) {
  if (!read_clock) return syscall(SYS_clock_gettime, clock, now);
  int result = read_clock(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += *skew;
  return result;
}
"""


class Machine(Process):
    """The data directory is a mount point. Any thread may use it."""

    def __init__(self, name, region, root, tls, token):
        super().__init__(name, root / name)
        self.region, self.host = region, f"127.0.0.{10 + int(name[1:])}"
        self.node = Node(name, self.host, self.node.port, tls, token)
        self.url, self.peer = f"https://{self.host}:{self.node.port}", f"{self.host}:{self.node.port + 1}"
        self.arguments[self.arguments.index("--loops") + 1] = str(checks.LOOPS)
        self.volume, self.hanging, self.slow = (root / f"{name}.{suffix}" for suffix in ("volume", "hanging", "slow"))
        self.skew, self.space = root / f"{name}.skew", root / f"{name}.space"
        self.environment = {"OURO_BIND": self.host, "OURO_REGION": region, "HANGING": self.hanging, "SLOW": self.slow,
                            "FULL": self.space, "SKEW": self.skew, "OURO_AUTH_MAX_STALENESS_SECONDS": "300"}
        self.mutex = threading.RLock()  # guards `process`
        self.connections = threading.local()
        self.serving = self.may_exit = False
        self.peak_memory = self.log_position = 0
        self.kills = 0  # since the last shutdown
        self.log.touch()
        self.skew.touch()
        self.set_skew(0)
        self.directory.mkdir(0o700)
        self.volume.mkdir(0o700)
        self.mount()

    def set_skew(self, seconds):
        with self.skew.open("r+b") as file:  # truncating it would crash the node
            file.write(struct.pack("l", seconds))

    def used_bytes(self) -> int:
        used = 0
        for path in self.directory.glob("*/*"):
            with contextlib.suppress(FileNotFoundError):  # a compaction has just deleted it
                used += path.stat().st_blocks * 512
        return used

    def report_space(self, capacity: int) -> None:
        """The node sees what its present files leave of a disk of this size. Writes beyond that still succeed."""
        draft = self.space.with_suffix(".draft")
        draft.write_text(f"{capacity} {max(capacity - self.used_bytes(), 0)}")
        draft.replace(self.space)

    def mount(self):
        tool("mount", "--bind", self.volume, self.directory)

    def unmount(self):
        tool("umount", "--lazy", self.directory)

    def wipe(self):
        for entry in self.directory.iterdir():
            if entry.is_dir():
                shutil.rmtree(entry)
            else:
                entry.unlink()

    def kill(self):
        with self.mutex:
            self.kills += 1
            self.stop(signal.SIGKILL)

    def shut_down(self):
        with self.mutex:
            process, self.process, self.kills = self.process, None, 0
        process.terminate()
        if code := process.wait(STOP_SECONDS):
            raise Failure(f"{self.name} exited with {code} at SIGTERM:\n{self.text()}")

    def supervise(self):
        """Runs the health check, and restarts a node that has exited. Returns the problem if it should not have."""
        self.serving = bool(self.process) and not self.unready("?quorum")
        with self.mutex:
            if self.process is None:
                return []
            if (code := self.process.poll()) is None:
                status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
                for kib in re.findall(r"VmHWM:\s+(\d+)", status):
                    self.peak_memory = max(self.peak_memory, int(kib) << 10)
                return []
            problems = [] if self.may_exit and code > 0 else [f"exit code {code}:\n{self.text()}"]
            self.launch()
            return problems

    def request(self, method, path, body=None):
        node = self.connections.node = getattr(self.connections, "node", None) or self.node.clone()
        try:
            response = node.ask(method, path, body)
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"{method} {path} on {self.name}: {error!r}") from None
        if response.status >= 300:
            raise Failure(f"{method} {path} on {self.name}: {response.status} {response.body[:600]}")
        return response

    def unready(self, query=""):
        try:
            self.request("GET", "/readyz" + query)
            return []
        except Failure as failure:
            return [str(failure)]

    def metric(self, series):
        text = self.request("GET", "/metrics").body.decode()
        return float(re.search(rf"^{re.escape(series)} (\S+)", text, re.M)[1])

    def files(self, database):
        """The status of each table file and value file."""
        found = {}
        for path in self.directory.glob(f"{database}/*"):
            if path.suffix in (".sst", ".val"):
                with contextlib.suppress(FileNotFoundError):  # a compaction has just deleted it
                    found[path] = path.stat()
        return found

    def finished_files(self, database, suffix=""):
        paths = [path for path, status in sorted(self.files(database).items())
                 if path.name.endswith(suffix) and status.st_size and status.st_mtime < time.time() - FILE_AGE_MIN]
        if not paths:
            raise Failure(f"{self.name} has no finished file {database}/*{suffix}")
        return paths

    @staticmethod
    def flip_bit(path, rng, in_footer=False):
        """Returns the path and the offset."""
        try:
            with path.open("r+b") as file:
                size = path.stat().st_size
                offset = file.seek(size - 1 if in_footer else rng.randrange(size))
                byte, = file.read(1)
                file.seek(offset)
                file.write(bytes([byte ^ 1 << rng.randrange(8)]))
        except FileNotFoundError:
            raise Failure(f"a compaction has deleted {path}") from None
        return path, offset

    def new_log(self):
        """What the node has logged since the previous call."""
        text = self.log.read_bytes()[self.log_position:]
        self.log_position += len(text)
        return text.decode(errors="replace")
