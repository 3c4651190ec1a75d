#!/usr/bin/env python3
"""Runs tests apart from the user's settings, and leaves no process or temporary file: isolate.py COMMAND..."""
import contextlib
import ctypes
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import tempfile

# The variables that steer tests. Any other OURO_* would configure the nodes and commands under test.
TEST_VARIABLES = re.compile(
    r"OURO_(CLIENTS|COUNT|RAFT_MORE|RECORD|SCENARIO_KEYS|SEED|STEP_STRIDE|(SIM|STRONG|TORTURE|WRITE)(_.+)?)")
OPEN_FILES = 8192
PR_SET_CHILD_SUBREAPER = 36


def is_user_setting(name: str) -> bool:
    return name.lower().endswith("_proxy") or (name.startswith("OURO_") and not TEST_VARIABLES.fullmatch(name))


def environment(scratch: str) -> dict[str, str]:
    ignored = sorted(filter(is_user_setting, os.environ))
    if ignored:
        print(f"The tests ignore {', '.join(ignored)}.", flush=True)
    pathlib.Path(scratch, ".curlrc").touch()  # hides ~/.curlrc
    kept = {name: value for name, value in os.environ.items() if name not in ignored}
    return {**kept, "TMPDIR": scratch, "CURL_HOME": scratch}


def temporary_root() -> str:
    """Tests name temporary files in shell commands and in LD_PRELOAD, which has no quoting."""
    for candidate in tempfile.gettempdir(), "/tmp", "/var/tmp", "build":
        path = os.path.realpath(candidate)
        is_plain = re.fullmatch(r"[\w./-]+", path, re.ASCII)
        if is_plain and os.access(path, os.W_OK) and not os.statvfs(path).f_flag & os.ST_NOEXEC:
            return path
    sys.exit("Set TMPDIR to a directory that is not mounted noexec and has no space or special character in its path.")


def children() -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # it has ended meanwhile
            parent = pathlib.Path("/proc", pid, "stat").read_bytes().rpartition(b") ")[2].split()[1]
            if int(parent) == os.getpid():
                found.append(int(pid))
    return found


def kill_descendants() -> None:
    """This process is a subreaper, so it inherits the children of each one that it kills."""
    while pids := children():
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        for pid in pids:
            os.waitpid(pid, 0)


def wait_for(process: "subprocess.Popen[bytes]") -> int:
    """Returns its exit status as a shell would. Meanwhile, it relays requests to stop and reaps orphans."""
    def terminate(*_: object) -> None:
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGTERM)

    for number in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM:
        if signal.getsignal(number) != signal.SIG_IGN:  # nohup stays in effect
            signal.signal(number, terminate)
    while True:
        pid, status = os.wait()
        if pid == process.pid:
            code = process.returncode = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


def main(command: list[str]) -> int:
    if not command:
        sys.exit(__doc__)
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1)) != 0:
        print("This system has no subreapers: interrupted tests may leave nodes running.", file=sys.stderr)
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(OPEN_FILES, hard)), hard))
    with tempfile.TemporaryDirectory(prefix="ouro-", dir=temporary_root()) as scratch:
        os.chmod(scratch, 0o1777)  # a server that a test starts may change its user
        try:
            return wait_for(subprocess.Popen(command, env=environment(scratch)))
        finally:
            kill_descendants()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
