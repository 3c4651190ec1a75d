#!/usr/bin/env python3
"""One production cluster of real processes meets overlapping faults while applications use every feature.

The exit code is 1 if a check fails; the logs and the data are then kept. tests/soak/README.md has the details."""
import argparse
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

import applications
import network
import schedule
from deployment import Deployment
from harness import ROOT, disk_model
from report import Report
from scenario import Scenario


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="if even, two regions (random)")
    parser.add_argument("--seconds", type=int, default=schedule.FULL_SECONDS,
                        help=f"one round for every {schedule.ROUND_SECONDS} ({schedule.FULL_SECONDS})")
    parser.add_argument("--events", nargs="+", choices=schedule.KINDS, default=schedule.KINDS, metavar="KIND",
                        help=f"draw only these of: {', '.join(schedule.KINDS)}")
    parser.add_argument("--applications", nargs="+", choices=applications.ALL, default=applications.ALL,
                        metavar="NAME", help=f"run only these of: {', '.join(applications.ALL)}")
    parser.add_argument("--rate", type=float, default=1, help="the most writes per second of each application (1)")
    parser.add_argument("--data-mib", type=int, default=64, help="loaded before the first round (64)")
    parser.add_argument("--shards", type=int, default=64, choices=[1 << power for power in range(7)],
                        help="to which the bank grows (64)")
    parser.add_argument("--saturate-every", type=int, default=schedule.SATURATE_EVERY, metavar="N",
                        help="tenants saturate the cluster in every Nth round of two events; 0: never (%(default)s)")
    parser.add_argument("--no-pauses", action="store_true", help="start each round as soon as the last has healed")
    parser.add_argument("--patience", type=int, default=180, help="seconds without progress that fail a wait (180)")
    parser.add_argument("--moments", type=int, default=100, help="to which the bank is restored (100)")
    parser.add_argument("--upgrade-from", metavar="BINARY", help="begin on release 0.8.0, and upgrade under load")
    parser.add_argument("--dry-run", action="store_true", help="only print the schedule")
    parser.add_argument("--keep", action="store_true", help="keep the logs and the data of a run that passes")
    options = parser.parse_args()
    if min(options.seconds, options.rate, options.data_mib, options.moments) <= 0:
        parser.error("--seconds, --rate, --data-mib and --moments must be positive")
    if options.upgrade_from is not None and not shutil.which(options.upgrade_from):
        parser.error(f"--upgrade-from: '{options.upgrade_from}' is not a program")
    if "customers" not in options.applications and any("bad_value" in kind for kind in options.events):
        parser.error("the events with bad values need the application customers")
    followed = any(applications.ALL[name].restorable for name in options.applications)
    if "replaced_destination" in options.events and not followed:
        parser.error("the event replaced_destination needs an application with a continuous backup, such as bank")
    return options


def print_schedule(seed, plan):
    print(f"seed {seed}:", ", ".join(f"{name} in {plan.regions[name]}" for name in plan.founders)
          + ", on cloud disks" * plan.cloud_disks)
    for each in plan.rounds:
        print(f"{each.start:5} s  {each.shards:2} shards  {' + '.join(map(str, each.events))}"
              + ", saturated" * each.saturated)


def main():
    options = parse_options()
    plan = schedule.draw(options.seed, options.seconds, options.events, options.shards, options.saturate_every)
    if options.dry_run:
        print_schedule(options.seed, plan)
        return 0
    if not (ROOT / "clients/typescript/dist").exists():
        sys.exit("the TypeScript client is not built: run npm ci in clients/typescript")
    if "rolling_restart" in options.events and not shutil.which("prometheus"):
        sys.exit("prometheus is not in PATH: install Debian's package prometheus")
    if plan.cloud_disks:
        disk_model.library()  # exits if it is not built
    network.enter_namespaces()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the first process of a namespace would ignore it
    print_schedule(options.seed, plan)
    root, report = pathlib.Path(tempfile.mkdtemp(prefix="ouro-soak-")), Report()
    report.say(f"logs and data are in {root}")
    with Deployment(root / "cluster", plan.regions, report, options) as cluster:
        report.guard("the soak runs to its end", Scenario(cluster, plan).run)
    report.say(f"{sum(os.times()[:4]):.0f} s of CPU, {time.process_time():.0f} of them in this program")
    if report.failures:
        print(f"FAILED with --seed {options.seed}: {'; '.join(dict.fromkeys(report.failures))}\nsee {root}")
        return 1
    if not options.keep:
        shutil.rmtree(root)
    print("passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
