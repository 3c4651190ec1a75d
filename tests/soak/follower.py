"""The continuous backup, and restores from it to random moments."""
import datetime
import json
import random
import time

import checks
from report import Failure
from schedule import HOME
from service import Service

OTHER_MOMENTS = 4  # of each bucket but the bank


class Follower:
    """No other backup goes to its destination, so a restore replays every fault and doubling before its moment."""

    def __init__(self, cluster, applications, key_file):
        self.cluster, self.applications, self.report = cluster, applications, cluster.report
        self.destination = [cluster.follower_destination, "--key-file", key_file]
        self.wall_offset = time.time() - time.monotonic()
        self.service = Service(cluster, "follower", cluster.add_service_user("follower", "backup"),
                               "backup", "follow", *self.destination, "--interval", "5s", "--lock-ttl", "15")
        self.check_caught_up()
        cluster.follower = self

    def crash(self):
        self.service.kill()
        self.report.say("the follower was killed")
        self.service.launch()

    def from_text(self, text):
        return datetime.datetime.fromisoformat(text).timestamp() - self.wall_offset

    def to_text(self, moment):
        return datetime.datetime.fromtimestamp(moment + self.wall_offset, datetime.timezone.utc).isoformat()

    def listed(self, bucket: str = "") -> list[dict]:
        """The intervals of one bucket or of all, as `backup list` shows them."""
        listing = json.loads(self.cluster.local("backup", "list", *self.destination, "--json"))
        return [each for each in listing.get("intervals", []) if bucket in ("", each["bucket"])]

    def wait_saved(self, bucket: str) -> str:
        """A restorable time that has all earlier writes. The first round to end may have begun before them."""
        def end_after(moment: float) -> str:
            for each in self.listed(bucket):
                if self.from_text(each["to"]) > moment:
                    return each["to"]
            raise Failure("its log ends earlier")

        end = self.to_text(time.monotonic())
        for _ in range(2):
            end = self.cluster.retry(f"the follower saves {bucket}", lambda: end_after(self.from_text(end)))
        return end

    def intervals(self):
        """Those of each application, in the ledger's time."""
        listed = self.listed()
        return {application: sorted((self.from_text(each["from"]), self.from_text(each["to"]))
                                    for each in listed if each["bucket"] == application.name)
                for application in self.applications}

    def unrestorable(self, until):
        return [f"{application.name}: {problem}" for application, intervals in self.intervals().items()
                for problem in checks.restorable(intervals, until, application.strong)]

    def check_caught_up(self):
        now = time.monotonic()
        self.cluster.expect("the follower catches up", lambda: self.unrestorable(now))

    def check_restores(self, new, lost_at):
        """Restores one bucket at a time into a new cluster."""
        options = self.cluster.options
        rng = random.Random(options.seed)
        self.report.check("a lost cluster loses only seconds", self.unrestorable(lost_at - checks.LOSS_SECONDS))
        self.cluster.local("backup", "verify", *self.destination)
        for application, intervals in self.intervals().items():
            count = options.moments if application.name == "bank" else min(options.moments, OTHER_MOMENTS)
            self.report.say(f"restoring {application.name} to {count} moments in {len(intervals)} intervals")
            for interval in rng.choices(intervals, [end - start for start, end in intervals], k=count):
                moment = rng.uniform(*interval)
                point = self.restore(new, application, self.to_text(moment))
                complete_to = moment if application.strong else self.from_text(point["complete_to"])
                self.verify(new, application, complete_to, moment)
            point = self.restore(new, application, "latest")
            self.verify(new, application, self.from_text(point["complete_to"]), intervals[-1][1])

    def restore(self, new, application, at):
        point, = json.loads(new.admin("backup", "restore", *self.destination, "--bucket", application.name,
                                      "--at", at, "--first-region", "--yes", "--json"))["points"]
        return point

    def verify(self, new, application, complete_to, moment):
        window = checks.Call(self.to_text(moment), complete_to, moment)
        application.verify(new, HOME, checks.with_clock_error(window, self.cluster.skews))
