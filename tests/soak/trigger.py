"""A mirror of the table behind `ouro trigger`, which has a standby."""
import http.server
import json
import threading

import checks
from application import json_digest
from ledger import StreamCopy
from report import Failure
from schedule import HOME
from service import Service

CHECKPOINTS = "triggers"


def image_digest(image):
    return image and json_digest({name: value["S"] for name, value in image.items()})


def is_delivering(service):
    output = service.output()
    return output.rfind("delivering") > output.rfind("standing by")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        size = int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        if len(body) == size:  # otherwise the trigger was killed
            self.server.deliver(body)
            self.send_response_only(204)
            self.end_headers()


class Trigger:
    """Create it while the application does not write."""

    def __init__(self, cluster, orders):
        self.cluster, self.orders, self.report = cluster, orders, cluster.report
        cluster.retry("the stream is enabled", lambda: orders.send(orders.enable_stream))
        self.copy = StreamCopy(cluster.retry("a scan", lambda: orders.contents(cluster, HOME)))
        self.mutex = threading.Lock()  # guards `copy`
        cluster.insist("bucket", "set", CHECKPOINTS, "conflict=strong", "shards=1", *cluster.strong_placement)
        cluster.strong_buckets.append(CHECKPOINTS)
        table = f"{orders.name}/{orders.name}/"
        token_file = cluster.add_service_user(
            "trigger", f"read,watch,history:{table}", f"read,write,lock:{CHECKPOINTS}/{table}")
        words = ["trigger", orders.name, "--bucket", orders.name, "--name", "mirror", "--from", "oldest",
                 "--url", self.serve()]
        self.services = [Service(cluster, f"trigger{number}", token_file, *words) for number in (1, 2)]

    def serve(self):
        """Returns the handler's URL."""
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.deliver = lambda body: self.report.guard("the handler gets Lambda's event", lambda: self.apply(body))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.cluster.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}/"

    def apply(self, body):
        with self.mutex:
            for change in (record["dynamodb"] for record in json.loads(body)["Records"]):
                self.report.check("each old image is the previous new one", self.copy.apply(
                    change["Keys"]["id"]["S"], int(change["SequenceNumber"]),
                    image_digest(change.get("OldImage")), image_digest(change.get("NewImage"))))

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

    def check_caught_up(self):
        self.cluster.expect("the trigger's mirror equals the table", lambda: checks.same_contents(
            dict(self.copy.contents), self.orders.contents(self.cluster, HOME)))
        self.report.say(f"the trigger delivered {len(self.copy.seen)} records, and repeated {self.copy.repeats}")
