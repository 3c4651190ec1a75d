"""One function for each kind of event in schedule.py.

An event returns when its fault has ended. It may return a function with the operator's remaining steps, which runs once
redundancy has returned. No event helps the cluster to heal."""
import random
import shutil
import time

import checks
import network
from deployment import LINK
from harness import AUTOPILOT, ouro
from report import Failure
from schedule import HOME, REMOTE

DOWN = "node_down|node_silent"
FILE_AGE_MIN = 5  # seconds; a younger file may be unfinished


def wait_removed(cluster, machine):
    cluster.wait(f"the autopilot removes {machine.name}", lambda: [
        str(cluster.document(AUTOPILOT)["refusals"]) for member in cluster.document("/v1/cluster")["members"]
        if member["name"] == machine.name])


def not_taken_out(cluster, machine):
    if "sick_node_out" in cluster.skipped or machine.region == REMOTE:
        return []
    out = [each["node"] for each in cluster.document(AUTOPILOT)["out"]]
    return [] if machine.name in out else [f"{machine.name} is not out"]


def hold_fault(cluster, event, subject, pattern):
    """Waits until doctor has reported the fault and the event's time is over."""
    end = time.monotonic() + event.seconds
    cluster.wait_reported(subject, pattern)
    time.sleep(max(end - time.monotonic(), 0))


def rolling_restart(cluster, event, *machines):
    for machine in machines:
        with cluster.outage(machine.name):
            machine.shut_down()
            machine.launch()
            cluster.wait_ready(machine)
        cluster.insist("hints", "sync", "--quorum", machine.name)


def grow(cluster, event, machine):
    cluster.install(machine)
    cluster.wait_ready(machine)


def shrink(cluster, event, machine):
    cluster.insist("cluster", "autopilot", "retire", machine.name, "--wait")
    machine.shut_down()


def death(cluster, event, machine):
    """The others rebuild its replicas. Only then does a new machine take its address."""
    with cluster.outage(machine.name):
        machine.kill()
        cluster.wait_reported(machine.name, DOWN)
        wait_removed(cluster, machine)
    grow(cluster, event, machine)


def wiped_volume(cluster, event, machine):
    with cluster.outage(machine.name):
        machine.kill()
        machine.wipe()
        machine.launch()
        cluster.wait_ready(machine)
    return lambda: cluster.check_log(machine, expected=checks.EMPTY)


def late_volume(cluster, event, machine):
    """After a reboot, the volume is mounted over the directory in which the node has already started."""
    def reboot_normally():
        machine.may_exit = False
        cluster.check_log(machine, expected=checks.EMPTY)
        rolling_restart(cluster, event, machine)

    with cluster.outage(machine.name):
        machine.shut_down()
        machine.unmount()
        machine.wipe()
        machine.may_exit = True
        machine.launch()
        cluster.wait("the node starts", lambda: [] if any(machine.directory.glob("*/CURRENT")) else ["no database"])
        time.sleep(random.Random(event.seed).choice([1, 1, 10]))
        machine.mount()
        cluster.wait_ready(machine)
    return reboot_normally


def hung_disk(cluster, event, machine):
    with cluster.outage(machine.name):
        machine.hanging.touch()
        hold_fault(cluster, event, machine.name, "storage_failed")
        cluster.wait("a node whose disk hangs is taken out", lambda: not_taken_out(cluster, machine))
        machine.hanging.unlink()
        cluster.wait_ready(machine)


def crash_loop(cluster, event, machine):
    rng = random.Random(event.seed)

    def crash():
        machine.kill()
        time.sleep(1)
        machine.launch()
        time.sleep(rng.uniform(0.1, 4))

    def crash_and_check():
        crash()
        return not_taken_out(cluster, machine)

    with cluster.outage(machine.name):
        for _ in range(event.seconds // 3):
            crash()
        cluster.wait("a node that keeps crashing is taken out", crash_and_check)
        cluster.wait_ready(machine)
    if "crash_report" not in cluster.skipped:
        cluster.wait_reported(machine.name, "crash|restart")


def flipped_bit(cluster, event, machine):
    """A scrub stands in for the week after which the node would read the file by itself."""
    rng = random.Random(event.seed)
    databases = rng.sample(["data", "strong"], 2)

    def flip():
        files = [(path, status.st_size) for name in databases for path, status in sorted(machine.files(name).items())
                 if status.st_size and status.st_mtime < time.time() - FILE_AGE_MIN]
        try:
            path, size = rng.choice([each for each in files if each[0].parent == files[0][0].parent])
            with path.open("r+b") as file:
                offset = file.seek(rng.randrange(size))
                byte, = file.read(1)
                file.seek(offset)
                file.write(bytes([byte ^ 1 << rng.randrange(8)]))
        except (IndexError, FileNotFoundError):
            raise Failure("no finished file") from None
        cluster.report.say(f"flipped a bit in byte {offset} of {size} in {path}")
        return path

    def acknowledge():
        for name in ("quarantine", "lost"):
            for directory in machine.directory.glob(f"*/{name}"):
                shutil.rmtree(directory)
        cluster.check_log(machine, expected=checks.CORRUPT)
        cluster.insist("cluster", "autopilot", "unmark")  # a rebuild while another member is down sets the mark
        cluster.wait("the mark is cleared", lambda: ["marked"] * cluster.document(AUTOPILOT)["marked"])

    with cluster.outage(machine.name):
        corrupt = cluster.retry("a bit flips", flip)
        cluster.insist("scrub", "start", machine.name, "--kind", "disk")
        cluster.wait("the corrupt file is replaced", lambda: [f"{corrupt} is in use"] * corrupt.exists())
        cluster.wait("the replicas are rebuilt", lambda: [
            each["what"] for each in cluster.doctor()
            if each["code"] in ("storage_rebuilding", "shard_forgot", "shard_incomplete", "shard_value_corrupt")])
    return acknowledge


def cut(cluster, event, machine):
    """Clients still reach the node. If the cut outlasts down_after, the node is removed and must join again."""
    with cluster.outage(machine.name):
        with network.partition([machine], [each for each in cluster.machines.values() if each is not machine]):
            hold_fault(cluster, event, machine.name, f"{DOWN}|region_unreachable")
        cluster.wait_ready(machine)


def region_cut(cluster, event):
    with cluster.outage(LINK), network.partition(cluster.region(HOME), cluster.region(REMOTE)):
        hold_fault(cluster, event, REMOTE, "region_unreachable")


def key_rotation(cluster, event):
    """Renews every certificate, and rotates the master key by the steps of docs/operating/encryption.md."""
    master = cluster.security / "master.key"

    def distribute():
        for copy in cluster.security.glob("nodes/*/master.key"):
            shutil.copy(master, copy.with_suffix(".new")).replace(copy)

    def remove_old_key():
        cluster.insist("encryption", "rewrite")  # a volume may have been away during the first
        keys = [line for line in master.read_text().splitlines() if line and not line.startswith("#")]
        master.write_text(keys[0] + "\n")
        distribute()
        cluster.insist("config", "reload")

    with cluster.security_mutex:
        for machine in cluster.running():
            cluster.issue_certificate(machine)
        cluster.local("encryption", "keygen", master, "--rotate")
        distribute()
    cluster.insist("encryption", "rewrite")
    return remove_old_key


def full_quota(cluster, event):
    """One tenant fills its bucket, and can write again after a truncation."""
    rng = random.Random(event.seed)

    def upload():
        with cluster.client() as client:
            client.bucket("uploads").put(str(rng.random()), rng.randbytes(64 << 10))

    def accepted():
        try:
            upload()
            return ["a write was accepted"]
        except ouro.Error as error:
            return [] if error.code == "quota_exceeded" else [str(error)]

    cluster.wait("a full bucket rejects writes", accepted)
    hold_fault(cluster, event, "uploads", "quota_exceeded")
    cluster.insist("bucket", "truncate", "uploads", "--yes")
    cluster.retry("the bucket accepts writes again", upload)
