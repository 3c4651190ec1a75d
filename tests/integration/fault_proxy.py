"""An HTTP proxy in front of one node that loses, delays and replaces requests and responses as a test scripts it."""
import http.server
import json
import threading
import time

# What each action does instead of returning the node's response. Those in FORWARDED reach the node first.
FORWARDED = {"pass", "trickle", "drop", "cut", "gateway", "garble", "internal", "item_unknown"}
PROBLEMS = {  # status, code, retryable, indeterminate
    "refuse": (503, "overloaded", True, False),
    "no_quorum": (503, "quorum_not_met", True, False),
    "no_leader": (503, "no_leader", True, False),
    "no_grants": (503, "auth_unavailable", True, False),
    "unconfirmed": (503, "expiry_unconfirmed", True, False),
    "forbid": (403, "forbidden", False, False),
    "read_only": (403, "read_only", False, False),
    "internal": (500, "internal", False, False),
    "unknown": (504, "timeout", True, True),
    "too_old": (409, "attempt_too_old", False, False),
}


def problem(action):
    birth = {"birth": time.time_ns() // 1000} if action == "too_old" else {}
    return {"detail": "from the test's proxy", **birth,
            **dict(zip(("status", "code", "retryable", "indeterminate"), PROBLEMS[action]))}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *arguments):
        pass

    def setup(self):
        super().setup()
        self.node = self.server.node.with_token(None)
        self.strandings_before = self.server.strandings

    def finish(self):
        self.node.disconnect()
        super().finish()

    def respond(self, status, body, headers=(), missing=0):
        self.send_response_only(status)
        for name, value in headers:
            if name not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body) + missing))
        self.end_headers()
        self.wfile.write(body)

    def forward(self, body):
        """Not through Node.ask, which resends a request and records it for the contract test."""
        self.node.connection = self.node.connection or self.node.connect()
        headers = {name: value for name, value in self.headers.items() if name.lower() != "host"}
        self.node.connection.request(self.command, self.path, body, headers)
        response = self.node.connection.getresponse()
        return response.status, response.read(), [(name.lower(), value) for name, value in response.getheaders()]

    def serve(self):
        self.wfile.write(self.server.interim)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path.startswith("/control/"):
            command = self.server.commands[self.path.removeprefix("/control/")]
            return self.respond(200, str(command(*body.decode().splitlines())).encode())
        action = self.server.next_action(self, body)
        status, answer, headers = self.forward(body) if action in FORWARDED else (200, b"", [])
        if action == "pass":
            self.respond(status, answer, headers)
        elif action == "trickle":
            self.respond(status, answer, headers, missing=50)
            for _ in range(50):
                time.sleep(0.03)
                self.wfile.write(b" ")
        elif action in PROBLEMS:
            self.respond(PROBLEMS[action][0], json.dumps(problem(action)).encode(),
                         [("content-type", "application/problem+json")])
        elif action.startswith("item_"):
            results = [problem(action.removeprefix("item_"))] * len(json.loads(body)["ops"])
            self.respond(200, json.dumps({"results": results}).encode())
        elif action == "block":
            self.respond(403, b"<html>")
        elif action == "huge_sum":
            self.respond(200, str(2**70).encode())
        elif action in ("gateway", "garble"):
            self.respond(502 if action == "gateway" else 200, b"<html>")
        else:
            if action == "cut":
                self.respond(200, b"1", missing=1)
            if action == "hang":
                self.rfile.read(1)  # until the client gives up
            self.close_connection = True

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = serve


class FaultProxy(http.server.ThreadingHTTPServer):
    """A program in another process calls `commands` with POST /control/NAME, one argument per line of the body.

    Actions: pass; drop (the response); lose (the request); hang; cut (the response short); gateway (a 502 page after
    the node has responded); garble (a 200 page); huge_sum (a number beyond 64 bits); those in PROBLEMS;
    block (a 403 page); trickle (spaces after the body, for 1.5 s); and item_PROBLEM for each operation of a batch.
    """

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), Handler)
        self.node, self.url = node, f"http://127.0.0.1:{self.server_port}"
        self.mutex = threading.Lock()
        self.commands = {"script": self.script, "seen": self.seen, "strand": self.strand, "sessions": self.sessions,
                         "stranded_requests": lambda: self.stranded_requests}
        self.strandings, self.stranded_action, self.stranded_requests = 0, "pass", 0
        self.ring_action = None  # for /v1/ring, which then is neither scripted nor counted
        self.interim = b""  # sent as soon as the head of a request has arrived
        self.script("pass*")
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def handle_error(self, request, client_address):
        pass  # clients hang up on purpose

    def stop(self):
        self.shutdown()
        self.server_close()

    def script(self, actions, only=""):
        """One action for each of the next requests whose line begins with `only`. A * repeats an action forever."""
        with self.mutex:
            self.actions, self.only, self.requests, self.attempts = actions.split(), only, [], []

    def strand(self, action):
        """Acts as a TCP load balancer whose open connections all lead to a bad node: each later request on them gets
        `action`, and counts in `stranded_requests`. New connections follow the script."""
        with self.mutex:
            self.strandings, self.stranded_action, self.stranded_requests = self.strandings + 1, action, 0

    def seen(self):
        """Counts since script(), as "REQUESTS CONNECTIONS IDEMPOTENCY_KEYS"."""
        with self.mutex:
            connections = {connection for connection, _ in self.requests}
            return f"{len(self.requests)} {len(connections)} {len({key for _, key in self.requests if key})}"

    def sessions(self):
        """The keys since script(), such as "a1 a1r b2": the session, the number of the key, and r for a retry."""
        with self.mutex:
            keys = list(dict.fromkeys(key for key, _ in self.attempts))
            sessions = list(dict.fromkeys(key.rpartition(".")[0] for key in keys))
            return " ".join(f"{chr(97 + sessions.index(key.rpartition('.')[0]))}{keys.index(key) + 1}{'r' * retry}"
                            for key, retry in self.attempts)

    def next_action(self, handler, body):
        with self.mutex:
            if self.ring_action and handler.path == "/v1/ring":
                return self.ring_action
            if not handler.requestline.startswith(self.only):
                return "pass"
            self.requests.append((handler.client_address, handler.headers["Idempotency-Key"]))
            keys = [handler.headers["Idempotency-Key"]]
            if handler.path == "/v1/batch":
                keys = [operation.get("idempotency_key") for operation in json.loads(body)["ops"]]
            self.attempts += [(key, handler.headers["Ouro-Retry"] == "1") for key in keys if key]
            if handler.strandings_before < self.strandings:
                self.stranded_requests += 1
                return self.stranded_action
            if not self.actions:
                return "pass"
            return self.actions[0][:-1] if self.actions[0].endswith("*") else self.actions.pop(0)
