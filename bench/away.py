#!/usr/bin/env python3
"""What do clients notice while a node is away, and what does it cost to make it whole again? Three real
processes, asked by `ouro bench` at a fixed rate (open loop: whoever stands still cannot hide it).

    export OURO_BINARY=build/ouro
    bench/away.py states              one of three nodes dead, paused, slow, next to healthy: a minute
    bench/away.py drain               500,000 hints drain while clients go on: up to ten minutes
    bench/away.py converge            a node is away for 60 s under 5,000 writes/s: three minutes
    bench/away.py repair              CPU of anti-entropy at 1,000 writes/s, as keys grow: six minutes
    bench/away.py scan                clients while others list a large bucket again and again: three minutes

Exit code 1 if a request failed that must not, or nothing converged."""
import argparse
import concurrent.futures
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

import churn_nodes

TICKS = os.sysconf("SC_CLK_TCK")
KEYS = 20_000  # that clients read and write
OPERATIONS = ("read", "update")
BATCH = 500
LISTS = 2
RATES = {"converge": 5000, "drain": 300}  # of writes, where the usual one tells nothing
CONNECTIONS = 256  # so many that reads find a free one while writes wait for a disk
WAIT_SECONDS = 600


def ratio_of(pairs):
    """Of the medians of (with, without)."""
    busy, quiet = zip(*pairs)
    return statistics.median(busy) / statistics.median(quiet)


def confidence(pairs):
    """The 90 % interval of that ratio (bootstrap: Efron 1979). Neighbouring turns stay together."""
    draw = random.Random(1)
    shares = statistics.quantiles([ratio_of(draw.choices(pairs, k=len(pairs))) for _ in range(2000)], n=20)
    return shares[0], shares[-1]


class Away:
    def __init__(self, options, root):
        self.options, self.healthy, self.failed = options, None, 0
        self.cluster = churn_nodes.Cluster(root, options.loops)
        self.cluster.found(["n1", "n2", "n3"])
        self.third = self.cluster.nodes["n3"]

    def bench(self, *arguments, **settings):
        """One run of `ouro bench` against n1 and n2; its result."""
        settings = {"value-size": self.options.value_size, "connections": CONNECTIONS, **settings}
        nodes = ",".join(f"{churn_nodes.HOST}:{self.cluster.nodes[name].http}" for name in ("n1", "n2"))
        done = subprocess.run(
            [churn_nodes.OURO, "bench", "--json", "--node", nodes, *arguments,
             *[word for name, value in settings.items() for word in (f"--{name}", str(value))]],
            capture_output=True, text=True, check=False)
        if not done.stdout.startswith("{"):
            raise churn_nodes.Stuck(f"ouro bench: {done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def fill(self, bucket, keys):
        """Writes so many keys once, as fast as it goes."""
        begun = time.monotonic()
        self.bench(bucket=bucket, keys=keys, workload="c", seconds=1, connections=128)
        print(f"{keys} keys written, {keys / (time.monotonic() - begun):.0f}/s", flush=True)

    def fill_by_batches(self, bucket, keys):
        """The same where there are millions, and nobody minds how."""
        begun, firsts, value = time.monotonic(), iter(range(0, keys, BATCH)), "v" * self.options.value_size

        def write(node):
            connection = http.client.HTTPConnection(churn_nodes.HOST, node.http, timeout=60)
            for first in firsts:
                numbers = range(first, min(first + BATCH, keys))
                operations = ",".join(f'{{"op":"put","bucket":"{bucket}","key":"{number:010}","value":"{value}",'
                                      '"durability":"memory"}' for number in numbers)
                written = 0
                for _ in range(10):  # a busy cluster may not take all at once
                    connection.request("POST", "/v1/batch", f'{{"ops":[{operations}]}}')
                    written = connection.getresponse().read().count(b'"status":20')
                    if written == len(numbers):
                        break
                else:
                    raise churn_nodes.Stuck(f"{written} of {len(numbers)} keys of a batch were written")

        nodes = [self.cluster.nodes[name] for name in ("n1", "n2", "n3")]
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(write, nodes * 4))
        print(f"{keys} keys written, {keys / (time.monotonic() - begun):.0f}/s", flush=True)

    def clients(self, seconds, *, load=False):
        """Half reads, half writes; writes alone where there are so many that reads would be too much."""
        more, rate = [] if load else ["--no-load"], self.options.writes
        mix = {"workload": "a", "rate": 2 * rate}
        if self.options.what == "converge":
            mix = {"workload": "w", "rate": rate}
        return self.bench(*more, "--uniform", keys=KEYS, seconds=round(seconds), **mix)

    def show(self, name, result):
        self.healthy = self.healthy or result
        self.failed += result["failed"]
        line = f"{name:10} {result['ops_per_s']:6.0f}/s"
        for operation in result["operations"]:
            for share in ("p50_us", "p99_us"):
                here, ratio = result["operations"][operation][share], self.ratio(result, operation, share)
                line += f"  {operation} {share[:3]} {here / 1000:7.2f} ms ({ratio:4.2f}x)"
        print(f"{line}  {result['failed']} failed", flush=True)

    def ratio(self, result, operation, share="p99_us"):
        """To the healthy cluster."""
        return result["operations"][operation][share] / self.healthy["operations"][operation][share]

    def document(self, node, path):
        """Nothing while the node cannot tell."""
        try:
            status, body = node.ask("GET", path)
            return json.loads(body) if status == 200 else {}
        except (OSError, http.client.HTTPException):
            return {}

    def hints(self):
        return self.document(self.cluster.nodes["n1"], "/v1/hints").get("hints", -1)

    def is_whole(self):
        """Nothing is kept for n3, and it lacks nothing but what is on its way."""
        own = self.document(self.third, "/v1/anti-entropy?node=n3").get("nodes", [{}])[0]
        return self.hints() == 0 and own.get("rounds_total", 0) > 2 and own["oldest_missing_seconds"] < 2

    def warm_up(self):
        """What all else is compared with: the median of three, by writes, and not just after a fill."""
        self.clients(3, load=True)
        self.rest()
        runs = [self.clients(self.options.seconds) for _ in range(3)]
        runs.sort(key=lambda run: run["operations"]["update"]["p99_us"])
        self.show("healthy", runs[1])

    def states(self):
        seconds = self.options.seconds
        self.warm_up()
        self.third.kill()
        self.show("dead", self.clients(seconds))
        self.third.start_and_wait()
        churn_nodes.wait_until(self.is_whole, WAIT_SECONDS, "n3 is whole again")
        self.third.pause()
        self.show("paused", self.clients(seconds))
        self.third.go_on()
        churn_nodes.wait_until(self.is_whole, WAIT_SECONDS, "n3 is whole again")
        over = threading.Event()

        def slow():
            while not over.is_set():
                self.third.pause()
                time.sleep(0.08)
                self.third.go_on()
                time.sleep(0.02)

        thread = threading.Thread(target=slow)
        thread.start()
        self.show("slow", self.clients(seconds))
        over.set()
        thread.join()
        self.show("healed", self.clients(seconds))

    def drain(self):
        """In turns with times in which nothing is repaired: what else the machine does hits both."""
        self.warm_up()
        self.third.kill()
        time.sleep(5)
        self.fill("kept", self.options.hints)
        kept = self.hints()
        self.show("n3 away", self.clients(self.options.seconds))
        begun = time.monotonic()
        self.third.start_and_wait()
        if self.options.straight:
            while self.hints() != 0:
                self.show("n3 back", self.clients(self.options.seconds))
            print(f"{kept} hints drained within {time.monotonic() - begun:.0f} s")
            return
        runs, took = {"resume": [], "pause": []}, 0.0
        while self.hints() != 0:
            for verb in runs:
                begun = time.monotonic()
                self.cluster.nodes["n1"].ask("POST", f"/v1/hints/{verb}")
                # Anti-entropy leaves to hints what they bring, once some have come. Without clients
                # meanwhile the governor would speed up.
                self.failed += self.clients(1)["failed"]
                self.cluster.nodes["n1"].ask("POST", f"/v1/anti-entropy/{verb}")
                runs[verb].append(self.clients(self.options.seconds))
                took += time.monotonic() - begun if verb == "resume" else 0
            if took > WAIT_SECONDS:
                raise churn_nodes.Stuck(f"{self.hints()} hints are left")
        print(f"{kept} hints drained within {took:.0f} s, {kept / took:.0f}/s")
        self.compare(runs, "hints drain")

    def compare(self, runs, what):
        """Turns with something going on ("resume") against those without ("pause")."""
        self.failed += sum(each["failed"] for results in runs.values() for each in results)
        for operation in ("all", *OPERATIONS):
            busy, quiet = ([{"all": each["all"], **each["operations"]}[operation]["p99_us"] / 1000 for each in runs[verb]]
                           for verb in ("resume", "pause"))
            pairs = list(zip(busy, quiet))
            least, most = confidence(pairs)
            print(f"{operation} p99, median of {len(pairs)} turns: {statistics.median(busy):.2f} ms while {what}, "
                  f"{statistics.median(quiet):.2f} ms while they do not "
                  f"({ratio_of(pairs):.2f}x; 90 % between {least:.2f} and {most:.2f})")

    def list_for(self, seconds):
        """Keys a second that one client gets, with their values."""
        connection = http.client.HTTPConnection(churn_nodes.HOST, self.third.http, timeout=60)
        end, keys, cursor = time.monotonic() + seconds, 0, None
        while time.monotonic() < end:
            connection.request("GET", "/v1/kv/listed?order=token&values=1" + (f"&cursor={cursor[1].decode()}" if cursor else ""))
            answer = connection.getresponse()
            page = answer.read()  # not parsed: that would disturb clients more than the list does
            self.failed += answer.status != 200
            keys += page.count(b'"key":')
            cursor = re.search(rb'"cursor":"([^"]+)"', page)
        return keys / seconds

    def scan(self):
        self.fill_by_batches("listed", self.options.keys)
        self.clients(1, load=True)
        self.rest()
        seconds, runs, rates = self.options.seconds, {"resume": [], "pause": []}, []
        with concurrent.futures.ThreadPoolExecutor(LISTS) as pool:
            alone = sum(pool.map(self.list_for, [seconds] * LISTS))
            for _ in range(7):
                runs["pause"].append(self.clients(seconds))
                lists = pool.map(self.list_for, [1.1 * seconds] * LISTS)  # with the clients' warm-up
                runs["resume"].append(self.clients(seconds))
                rates.append(sum(lists))
        print(f"{LISTS} lists: {alone:.0f} keys/s alone, {statistics.median(rates):.0f} beside clients")
        self.compare(runs, "lists run")

    def converge(self):
        self.warm_up()
        self.third.kill()
        killed = time.monotonic()
        self.show("n3 away", self.clients(self.options.away))
        kept = self.hints()
        whole, turns = threading.Event(), []

        def go_on():
            while not whole.is_set():
                turns.append(self.clients(self.options.seconds))

        clients = threading.Thread(target=go_on)
        clients.start()
        begun = time.monotonic()
        self.third.start_and_wait()
        ready = time.monotonic() - begun
        try:
            churn_nodes.wait_until(lambda: self.hints() == 0, WAIT_SECONDS, "the hints are delivered", 0.25)
            delivered = time.monotonic() - begun
            churn_nodes.wait_until(self.is_whole, WAIT_SECONDS, "n3 is whole again", 0.1)
            took = time.monotonic() - begun
        finally:
            whole.set()
            clients.join()
        for turn in turns:
            self.show("n3 back", turn)
        down = begun - killed
        p50, p99 = (statistics.median(self.ratio(turn, "update", share) for turn in turns)
                    for share in ("p50_us", "p99_us"))
        print(f"{kept} missed writes in {down:.1f} s: ready after {ready:.1f} s, hints delivered after "
              f"{delivered:.1f} s, caught up after {took:.1f} s ({took / down:.2f}x the downtime); "
              f"p50 {p50:.2f}x and p99 {p99:.2f}x of the healthy cluster (median of {len(turns)} intervals)")

    def cpu(self):
        """Seconds that the processes of all nodes have used."""
        total = 0
        for node in self.cluster.nodes.values():
            fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
            total += int(fields[11]) + int(fields[12])
        return total / TICKS

    def rest(self):
        """Until the nodes have tidied up after a fill."""
        def quiet():
            before = self.cpu()
            time.sleep(2)
            return self.cpu() - before < 0.2

        churn_nodes.wait_until(quiet, WAIT_SECONDS, "the nodes come to rest")

    def repair(self):
        """The same load with anti-entropy running and paused, in turns."""
        self.clients(1, load=True)
        keys = 0
        for step in (self.options.keys // 4, self.options.keys - self.options.keys // 4):
            self.fill_by_batches(f"many{keys}", step)
            keys += step
            self.rest()
            used = {"resume": 0.0, "pause": 0.0}
            for turn in ("resume", "pause", "pause", "resume"):
                self.cluster.nodes["n1"].ask("POST", f"/v1/anti-entropy/{turn}")
                time.sleep(2)
                begun = self.cpu()
                self.failed += self.clients(self.options.seconds)["failed"]
                used[turn] += self.cpu() - begun
            more = used["resume"] - used["pause"]
            share = more / (2 * 1.1 * self.options.seconds) / len(self.cluster.nodes)  # with the warm-up
            print(f"{keys} keys: {used['resume']:.2f} s of CPU with anti-entropy, {used['pause']:.2f} s without, "
                  f"{more / used['pause'] * 100:+.1f} %; that is {share * 100:.2f} % of a processor for each node",
                  flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["states", "drain", "converge", "repair", "scan"])
    parser.add_argument("--seconds", type=int, help="of each measurement (10; drain: 3, for the machine's speed drifts)")
    parser.add_argument("--writes", type=int, help="a second, and as many reads (1000; drain: 300); converge: writes alone (5000)")
    parser.add_argument("--value-size", type=int, default=100)
    parser.add_argument("--loops", type=int, default=1)
    parser.add_argument("--hints", type=int, default=500_000, help="of drain")
    parser.add_argument("--straight", action="store_true", help="drain without the turns in which nothing is repaired")
    parser.add_argument("--away", type=int, default=60, help="of converge: seconds")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of repair: as many in the end; of scan")
    parser.add_argument("--priority", choices=["latency", "balanced", "recovery"], help="the nodes' background_priority")
    options = parser.parse_args()
    if options.priority:
        os.environ["OURO_BACKGROUND_PRIORITY"] = options.priority
    options.seconds = options.seconds or (3 if options.what == "drain" else 10)
    options.writes = options.writes or RATES.get(options.what, 1000)
    root = pathlib.Path(tempfile.mkdtemp(prefix="ouro-away-"))
    away = None
    try:
        away = Away(options, root)
        getattr(away, options.what)()
    except churn_nodes.Stuck as stuck:
        print(stuck)
        return 1
    finally:
        if away:
            away.cluster.end()
        shutil.rmtree(root, ignore_errors=True)
    print(f"{away.failed} requests failed")
    return 1 if away.failed > 64 else 0  # those under way when a node stopped may


if __name__ == "__main__":
    sys.exit(main())
