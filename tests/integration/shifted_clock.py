"""A wall clock that a test can step."""
import os
import subprocess

CLOCK_SOURCE = r"""
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME && access(AHEAD_FILE, F_OK) == 0) time->tv_sec += SECONDS;
  return result;
}
"""


def shifted_clock(ahead, seconds):
    """The environment of a process whose wall clock leads by `seconds` while the file `ahead` exists."""
    library = ahead.with_suffix(".so")
    subprocess.run(["cc", "-shared", "-fPIC", f'-DAHEAD_FILE="{ahead}"', f"-DSECONDS={seconds}", "-xc", "-",
                    "-o", library], input=CLOCK_SOURCE.encode(), check=True)
    return {"LD_PRELOAD": str(library),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
