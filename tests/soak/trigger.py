"""A mirror of the table behind `ouro trigger`, which has a standby. Its handler rejects some records for good."""
import http.server
import json
import threading
import time

import checks
from application import json_digest
from ledger import StreamCopy
from report import Failure
from schedule import HOME
from service import Service

CHECKPOINTS = "triggers"
POISON_INTERVAL = 50  # records
RESTART_SECONDS = 11  # of the handler


def image_digest(image):
    return image and json_digest({name: value["S"] for name, value in image.items()})


def is_delivering(service):
    output = service.output()
    return output.rfind("delivering") > output.rfind("standing by")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        size = int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        if self.server.restarting.is_set():  # its TCP proxy still accepts connections, and closes them
            return
        if len(body) == size:  # otherwise the trigger was killed
            self.send_response_only(204 if self.server.deliver(body) else 500)
            self.end_headers()


class Trigger:
    """Create it while the application does not write."""

    def __init__(self, cluster, orders):
        self.cluster, self.orders, self.report = cluster, orders, cluster.report
        cluster.retry("the stream is enabled", lambda: orders.send(orders.enable_stream))
        self.copy = StreamCopy(cluster.retry("a scan", lambda: orders.contents(cluster, HOME)))
        self.poison = {}  # the digests of rejected records, by sequence number
        self.mutex = threading.Lock()  # guards `copy` and `poison`
        self.restarting = threading.Event()
        cluster.insist("bucket", "set", CHECKPOINTS, "conflict=strong", "shards=1", *cluster.strong_placement)
        cluster.strong_buckets.append(CHECKPOINTS)
        table = f"{orders.name}/{orders.name}/"
        token_file = cluster.add_service_user(
            "trigger", f"read,watch,history:{table}", f"read,write,lock:{CHECKPOINTS}/{table}")
        words = ["trigger", orders.name, "--bucket", orders.name, "--name", "mirror", "--from", "oldest",
                 "--retries", "2", "--url", self.serve()]
        self.letter_prefix = f"{table}mirror/dead/"
        self.services = [Service(cluster, f"trigger{number}", token_file, *words) for number in (1, 2)]

    def serve(self):
        """Returns the handler's URL."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.deliver, server.restarting = self.deliver, self.restarting
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.cluster.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/"

    def deliver(self, body):
        accepted = []
        self.report.guard("the handler gets Lambda's event", lambda: accepted.append(self.apply(body)))
        return all(accepted)

    def apply(self, body):
        """False at a poison record. The mirror still gets that one, so that the order of all is checked."""
        with self.mutex:
            for record in json.loads(body)["Records"]:
                change, known = record["dynamodb"], len(self.copy.seen)
                self.report.check("each old image is the previous new one", self.copy.apply(
                    change["Keys"]["id"]["S"], int(change["SequenceNumber"]),
                    image_digest(change.get("OldImage")), image_digest(change.get("NewImage"))))
                if len(self.copy.seen) > known and known % POISON_INTERVAL == 0:
                    self.poison[change["SequenceNumber"]] = [json_digest(record)]
                if change["SequenceNumber"] in self.poison:
                    return False
        return True

    def dead_letters(self):
        items = self.cluster.client().bucket(CHECKPOINTS).scan(prefix=self.letter_prefix, values=True)
        return {item.key.decode().removeprefix(self.letter_prefix):
                list(map(json_digest, json.loads(item.value.data)["Records"])) for item in items}

    def active(self):
        for service in self.services:
            if service.process and is_delivering(service):
                return service
        raise Failure("no trigger is delivering")

    def crash(self):
        killed = self.cluster.retry("a trigger delivers", self.active)
        killed.kill()
        self.report.say(f"{killed.name} was killed")
        try:
            self.cluster.retry("the standby takes over", self.active)
        finally:
            killed.launch()
        self.restart_handler()

    def restart_handler(self) -> None:
        self.report.say("the trigger's handler restarts behind its proxy")
        self.restarting.set()
        time.sleep(RESTART_SECONDS)
        self.restarting.clear()

    def delete_letters(self) -> None:
        """As an operator does whom doctor has told of them."""
        self.check_caught_up()
        if not self.poison:
            return
        self.cluster.expect("doctor reports the dead letters", lambda: checks.doctor_reports(
            self.cluster.doctor(), "mirror", rf"\({len(self.poison)} at its last report\).*trigger_dead_letters"))
        self.cluster.insist("del", CHECKPOINTS, "--prefix", self.letter_prefix)
        with self.mutex:
            self.poison.clear()

    def check_caught_up(self):
        self.cluster.expect("the trigger's mirror equals the table", lambda: checks.same_contents(
            dict(self.copy.contents), self.orders.contents(self.cluster, HOME)))
        self.cluster.expect("the dead letters are the poison records", lambda: checks.same_contents(
            self.dead_letters(), dict(self.poison)))
        self.report.say(f"the trigger delivered {len(self.copy.seen)} records, repeated {self.copy.repeats}, "
                        f"and gave up on {len(self.poison)}")
