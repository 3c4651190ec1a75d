"""Controls the clocks of nodes that run with the library of fast_clock.cpp."""
import mmap
import os
import pathlib
import time
from collections.abc import Callable

from growth_nodes import OURO, Failure

LIBRARY = pathlib.Path(os.environ.get("FAST_CLOCK_LIBRARY", pathlib.Path(OURO).parent / "bench/libfast_clock.so"))
LEAD, WAIT_MAX = 0, 1  # the fields of the shared setting
NANOSECONDS = 10**9
STEP_PAUSE, USUAL_WAIT = 0.0005, 0.02  # real seconds


class FastClock:
    """Runs at normal speed between calls, so that requests keep their timeouts. It never goes back."""

    def __init__(self, directory: pathlib.Path) -> None:
        if not LIBRARY.exists():
            raise Failure(f"{LIBRARY} is missing: run ninja -C build bench/libfast_clock.so")
        path = directory / "clock"
        path.write_bytes(bytes(16))
        with path.open("r+b") as file:
            self.setting = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.setting[WAIT_MAX] = round(USUAL_WAIT * NANOSECONDS)
        self.environment = {"LD_PRELOAD": str(LIBRARY.resolve()), "FAST_CLOCK_FILE": str(path)}

    def now(self) -> float:
        """The nodes' monotonic time in seconds."""
        return time.monotonic() + self.setting[LEAD] / NANOSECONDS

    def jump(self, seconds: float) -> None:
        self.setting[LEAD] += round(max(seconds, 0) * NANOSECONDS)

    def run(self, seconds: float, step: float, keep_up: Callable[[], None] = lambda: None) -> None:
        """Passes the time in small jumps. After each, `keep_up` may wait for the nodes."""
        end = self.now() + seconds
        self.setting[WAIT_MAX] = round(STEP_PAUSE * NANOSECONDS)
        time.sleep(USUAL_WAIT)
        while self.now() < end:
            self.jump(step)
            time.sleep(STEP_PAUSE)
            keep_up()
        self.setting[WAIT_MAX] = round(USUAL_WAIT * NANOSECONDS)
