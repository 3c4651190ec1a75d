"""A command that runs beside the cluster, under a supervisor."""
import subprocess
import threading

from harness import OURO
from report import Repeater
from schedule import HOME

UNAVAILABLE = 5  # the exit code of a command that starts during an outage


class Service:
    """It ends with the cluster. Any thread may use it."""

    def __init__(self, cluster, name, token_file, *words):
        self.name, self.report, self.log = name, cluster.report, cluster.root / f"{name}.log"
        self.command = [OURO, *words, "--node", ",".join(machine.url for machine in cluster.region(HOME)),
                        "--ca-file", cluster.ca_file, "--token-file", token_file]
        self.mutex = threading.RLock()  # guards `process`
        self.launch()
        cluster.callback(self.kill)
        cluster.callback(Repeater(self.report, name, self.supervise, 1).stop)

    def launch(self):
        with self.mutex, self.log.open("ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self):
        with self.mutex:
            if self.process:
                self.process.kill()
                self.process.wait()
            self.process = None

    def output(self):
        """Since its last start."""
        return self.log.read_bytes()[self.log_start:].decode(errors="replace")

    def supervise(self):
        with self.mutex:
            if self.process is None or (code := self.process.poll()) is None:
                return
            self.process = None
            if code == UNAVAILABLE:
                self.report.say(f"{self.name} found the cluster unavailable, and starts again")
                self.launch()
            else:
                self.report.check(f"{self.name} keeps running", [f"exit code {code}:\n{self.output()[-1500:]}"])
