"""The copies that users keep of their data: mirrors and backups."""
import json
import time

import checks
from deployment import LINK, Deployment
from harness import ouro
from report import Failure, in_parallel
from schedule import HOME

POLL_SECONDS = 5


class Mirror:
    """Follows a watch of an application's bucket from its first key. It scans only when the watch says so."""

    def __init__(self, application):
        self.application, self.cluster = application, application.cluster
        self.watch = application.bucket.watch(since="0", values=True)
        self.contents = {}

    def step(self):
        began = time.monotonic()
        try:
            cursor = self.watch.cursor  # it changes with the last event of a response
            while self.watch.cursor == cursor and (event := self.watch.next(POLL_SECONDS)):
                self.apply(event)
        except ouro.Error as error:
            call = checks.Call(f"the watch of {self.application.name}", began, time.monotonic(), str(error))
            self.cluster.report.check("watches continue", checks.availability(call, self.cluster.outages))
            if error.code in ("cursor_too_old", "watch_ended"):
                raise

    def apply(self, event):
        if event.kind == "put":
            self.contents[event.key.decode()] = self.application.decode_all(event.values)
        elif event.kind == "delete":
            self.contents.pop(event.key.decode(), None)
        else:
            self.cluster.report.say(f"the mirror of {self.application.name} must scan again")
            self.contents = self.cluster.retry("a scan", lambda: self.application.contents(self.cluster, HOME))

    def differences(self):
        source = self.application.contents(self.cluster, HOME)
        return checks.same_contents(dict(self.contents), source)


class Backups:
    """Encrypted, incremental backups to one directory."""

    def __init__(self, cluster):
        self.cluster, self.completed = cluster, {}
        cluster.local("encryption", "keygen", cluster.root / "backup.key")
        self.destination = [cluster.root / "backups", "--key-file", cluster.root / "backup.key"]

    def step(self):
        began, error = time.monotonic(), ""
        try:
            created = json.loads(self.cluster.admin("backup", "create", *self.destination, "--json"))
        except Failure as failure:
            error = str(failure)
        call = checks.Call("a backup", began, time.monotonic(), error)
        if not checks.had_quorum(call, self.cluster.outages):
            return  # it may fail, or lack writes that only the two failing nodes had
        failing = [outage.subject for outage in checks.outages_during(call, self.cluster.outages)]
        if not error:
            self.completed[created["id"]] = call
        elif "exited with 4" in error and checks.outages_during(call, self.cluster.conversions):
            self.cluster.report.say(f"a backup failed during a conversion: {error}")
        elif LINK in failing:
            self.cluster.report.say(f"a backup failed during the outage of {', '.join(failing)}: {error}")
        else:
            self.cluster.report.check("backups succeed", [error])

    def check_restore(self, applications):
        """Restores into a new cluster. It takes the last backup that ran during an outage, if there is one."""
        old, report = self.cluster, self.cluster.report
        if not self.completed:
            raise Failure("no backup was completed")
        disturbed = [name for name, call in self.completed.items() if checks.outages_during(call, old.outages)]
        chosen = (disturbed or list(self.completed))[-1]
        report.say(f"{len(self.completed)} backups, {len(disturbed)} of them during an outage; restoring {chosen}")
        with Deployment(old.root.with_name("restored"), {"n1": HOME}, report, old.options) as new:
            new.bootstrap(["n1"])
            new.admin("backup", "restore", *self.destination, "--backup", chosen, "--first-region")
            in_parallel(lambda each: each.verify(new, HOME, self.completed[chosen]), applications)
