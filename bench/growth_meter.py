"""What servers use during an operation, from the kernel's counters."""
import ctypes
import dataclasses
import pathlib
import re
import subprocess
import time
from collections.abc import Sequence

from growth_nodes import Server

LIBC = ctypes.CDLL(None)


@dataclasses.dataclass
class Usage:
    cpu: float = 0  # seconds
    read: int = 0  # bytes from files, whether or not the page cache had them
    peak: int = 0  # resident bytes
    written: int = 0  # bytes to files


def usage_of(server: Server) -> Usage | None:
    """Totals since the process started. None unless it runs."""
    pid, clock = server.pid(), ctypes.c_int()
    if pid is None or LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        return None
    try:
        text = "".join(pathlib.Path(f"/proc/{pid}/{name}").read_text() for name in ("io", "status"))
        fields = dict(re.findall(r"^(rchar|wchar|VmHWM):\s+(\d+)", text, re.M))
        return Usage(time.clock_gettime(clock.value), int(fields["rchar"]), int(fields["VmHWM"]) * 1024,
                     int(fields["wchar"]))
    except (OSError, KeyError):  # it has just exited
        return None


def peer_traffic(servers: Sequence[Server]) -> dict[str, int]:
    """Bytes in both directions, for each open connection to the servers' peer ports."""
    ports = " or ".join(f"sport = :{server.peer_port}" for server in servers)
    lines = subprocess.run(["ss", "-HOtin", "state", "established", f"( {ports} )"],
                           capture_output=True, text=True, check=True).stdout.splitlines()
    return {" ".join(line.split()[2:4]): sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", line)))
            for line in lines}


class Meter:
    """Measures from its construction. A process or connection that ends counts up to the last sample()."""

    def __init__(self, servers: Sequence[Server]) -> None:
        self.servers = list(servers)
        for server in servers:
            if (pid := server.pid()) is not None:
                pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")  # resets VmHWM
        self.first = {server: usage_of(server) or Usage() for server in servers}
        self.first_traffic = peer_traffic(servers)
        self.last, self.last_traffic = dict(self.first), dict(self.first_traffic)

    def sample(self) -> None:
        for server in self.servers:
            self.last[server] = usage_of(server) or self.last[server]
        self.last_traffic.update(peer_traffic(self.servers))

    def used(self, servers: Sequence[Server]) -> Usage:
        """The sum of their CPU times, reads and writes, and the largest rise of one's memory."""
        pairs = [(self.first[server], self.last[server]) for server in servers]
        return Usage(sum(last.cpu - first.cpu for first, last in pairs),
                     sum(last.read - first.read for first, last in pairs),
                     max((last.peak - first.peak for first, last in pairs), default=0),
                     sum(last.written - first.written for first, last in pairs))

    def sent(self) -> int:
        return sum(self.last_traffic.values()) - sum(self.first_traffic.values())
