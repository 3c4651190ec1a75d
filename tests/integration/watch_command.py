"""`ouro watch` in a process of its own."""
import os
import subprocess
import threading

from cluster import OURO, wait_until


class WatchCommand:
    """Collects the lines that the command prints, and their keys. It is killed when `test` ends."""

    def __init__(self, test, *arguments, **environment):
        self.lines, self.keys = [], []
        self.process = subprocess.Popen([OURO, "watch", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        text=True, env={**os.environ, **environment})
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()
        test.addCleanup(self._stop)

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line)
            self.keys.append(line.split()[1])

    def _stop(self):
        with self.process:
            self.process.kill()
            self.reader.join()

    def expect(self, key, seconds=40):
        wait_until(lambda: key in self.keys or self.process.poll() is not None, seconds, f"ouro watch prints {key}")
        assert key in self.keys, f"ouro watch exited with {self.process.returncode}: {self.process.stderr.read()}"
