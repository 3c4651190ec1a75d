"""Copies of buckets that follow watches."""
import time

import checks
from harness import ouro
from ledger import Read
from schedule import HOME

POLL_SECONDS = 5
TIMEOUT_SECONDS = 5  # of a resumed watch, which must outlast a longer outage
SLOW_EVENTS = 10  # per second, so that a first copy lasts for most of a round


class Mirror:
    """Follows an application's bucket from its first key. It scans only when the watch says so."""

    def __init__(self, application, reconnect=False):
        self.application, self.cluster = application, application.cluster
        self.name = f"the mirror of {application.name}"
        self.contents, self.expiries = {}, {}
        self.open(since="0", reconnect=reconnect)

    def open(self, reconnect, **options):
        self.reconnects = reconnect
        self.watch = self.cluster.retry(f"{self.name} opens its watch", lambda: self.application.bucket.watch(
            values=True, reconnect=reconnect, **options))

    def resume(self):
        """Continues from the saved cursor, as a new process would."""
        self.watch.close()
        self.open(since=self.watch.cursor, reconnect=True, timeout=TIMEOUT_SECONDS)

    def step(self):
        began = time.monotonic()
        try:
            cursor = self.watch.cursor  # it changes with the last event of a response
            while self.watch.cursor == cursor and self.apply_next(POLL_SECONDS):
                pass
        except ouro.Error as error:
            if self.reconnects or error.code in ("cursor_too_old", "watch_ended"):
                raise
            call = checks.Call(f"the watch of {self.application.name}", began, time.monotonic(), str(error))
            self.cluster.report.check("watches continue", checks.availability(call, self.cluster.outages))

    def step_slowly(self):
        for _ in range(SLOW_EVENTS):
            if not self.apply_next(0):
                return

    def apply_next(self, wait):
        """Whether there was an event."""
        event = self.watch.next(wait)
        if event is None:
            return False
        key = event.key.decode()
        if event.kind == "put":
            self.contents[key], self.expiries[key] = self.application.decode_all(event.values), event.expires
        elif event.kind == "delete":
            self.contents.pop(key, None)
        else:
            self.cluster.report.say(f"{self.name} must scan again")
            self.cluster.retry("a scan", self.scan)
        return True

    def scan(self):
        items = self.application.bucket.scan(values=True, consistency=self.application.consistency)
        self.expiries = {item.key.decode(): item.value.expires for item in items}
        self.contents = self.application.contents(self.cluster, HOME)
        for key in self.contents.keys() - self.expiries.keys():
            del self.contents[key]  # it is newer than the first scan, so its event follows

    def live_contents(self):
        """A strong bucket reports an expiry as a delete. In an eventual one, the mirror applies it."""
        contents = dict(self.contents)
        return contents if self.application.strong else checks.unexpired(contents, self.expiries, time.time())

    def differences(self):
        return checks.same_contents(self.live_contents(), self.application.contents(self.cluster, HOME))

    def catch_up(self, what):
        """Reads until it has every write that is acknowledged by now. No other thread may read meanwhile."""
        def problems():
            end = time.monotonic() + POLL_SECONDS
            while time.monotonic() < end and self.apply_next(0.5):
                pass
            return self.application.ledger.check(self.live_contents(), Read(began, time.monotonic()))

        began = time.monotonic()
        self.cluster.expect(f"{self.name} {what}", problems)


def following(cluster, mirrors):
    return cluster.repeating(*((each.name, each.step, 2) for each in mirrors))
