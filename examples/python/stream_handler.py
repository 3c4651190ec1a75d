"""A Lambda function for a table's stream, and an HTTP server that runs it for `ouro trigger`.

    python3 stream_handler.py 9000
    ouro trigger orders --name log --url http://127.0.0.1:9000/
"""
import http.server
import json
import sys
from typing import Any


def lambda_handler(event: dict[str, Any], context: object) -> dict[str, Any]:
    for record in event["Records"]:
        change = record["dynamodb"]
        try:
            sys.stdout.write(f"{record['eventName']} {json.dumps(change['Keys'])}\n")
            sys.stdout.flush()
        except OSError:  # the trigger sends this record again, and those after it
            return {"batchItemFailures": [{"itemIdentifier": change["SequenceNumber"]}]}
    return {}


class Invocation(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps(lambda_handler(event, None)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Invocation).serve_forever()
