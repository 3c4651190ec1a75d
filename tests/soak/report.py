"""The output and the verdict of a run, and the threads that contribute to them."""
import concurrent.futures
import threading
import time
import traceback

PROBLEMS_SHOWN = 5


class Failure(Exception):
    """A command or request of the operator failed, or something did not happen in time."""


class Report:
    """Any thread may use it."""

    def __init__(self):
        self.began, self.failures = time.monotonic(), []

    def say(self, text):
        clock = time.strftime("%H:%M:%S", time.gmtime())  # as in the nodes' logs
        print(f"{clock} {time.monotonic() - self.began:4.0f} s  {text}\n", end="", flush=True)

    def check(self, what, problems):
        if problems:
            self.failures.append(what)
            more = [f"and {len(problems) - PROBLEMS_SHOWN} more"] * (len(problems) > PROBLEMS_SHOWN)
            self.say("\n    ".join([f"FAILED {what}", *problems[:PROBLEMS_SHOWN], *more]))

    def guard(self, what, work):
        """Whether work() returned. An exception fails the run."""
        try:
            work()
            return True
        except Failure as failure:
            self.check(what, [str(failure)])
        except Exception:
            self.check(what, [traceback.format_exc()])
        return False


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


class Repeater(threading.Thread):
    """Calls step() until stop(), with a pause between the calls."""

    def __init__(self, report, name, step, pause):
        super().__init__(name=name, daemon=True)
        self.report, self.step, self.pause, self.ending = report, step, pause, threading.Event()
        self.start()

    def run(self):
        while self.report.guard(self.name, self.step) and not self.ending.wait(self.pause):
            pass

    def stop(self):
        self.ending.set()
        self.join()
