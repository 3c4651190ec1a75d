"""A mock of S3 and STS on loopback that checks signatures and checksums as Amazon documents them."""
import base64
import dataclasses
import hashlib
import hmac
import http.server
import os
import re
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

BUCKET = "backups"


def secret_of(access_key):
    return f"s3cret/of+{access_key}"


def token_of(access_key):
    return f"s3cret-token-of-{access_key}"


def error(status, code, message="rejected", extra="", **fields):
    """A response: status, body and header fields."""
    body = f"<Error><Code>{code}</Code><Message>{message}</Message>{extra}</Error>"
    return status, body.encode(), {name.replace("_", "-"): value for name, value in fields.items()}


def timestamp(seconds_from_now=0):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + seconds_from_now))


@dataclasses.dataclass
class Request:
    method: str
    path: str
    query: str
    headers: object
    body: bytes
    access_key: str = ""
    region: str = ""

    def has_valid_signature(self):
        """Verifies Signature Version 4, and sets `access_key` and `region`."""
        parts = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)",
                             self.headers.get("Authorization", ""))
        if not parts:
            return False
        self.access_key, scope, signed, signature = parts.groups()
        self.region = scope.split("/")[1]
        names = signed.split(";")
        if any(name.lower() not in names for name in self.headers if re.match("(?i)host|x-amz-|content-md5", name)):
            return False
        return self.signature(self.access_key, scope, names) == signature

    def signature(self, access_key, scope, names):
        path = urllib.parse.quote(urllib.parse.unquote(self.path))
        canonical = "\n".join([self.method, path, self.query, *(f"{name}:{self.headers[name]}" for name in names), "",
                               ";".join(names), hashlib.sha256(self.body).hexdigest()])
        text = "\n".join(["AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope,
                          hashlib.sha256(canonical.encode()).hexdigest()])
        key = b"AWS4" + secret_of(access_key).encode()
        for part in (*scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex()

    def sign(self, access_key):
        """Signs a request whose `headers` are a dictionary with lower-case names."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        self.headers.update({"x-amz-date": now, "x-amz-content-sha256": hashlib.sha256(self.body).hexdigest()})
        names, scope = sorted(self.headers), f"{now[:8]}/us-east-1/s3/aws4_request"
        self.headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={access_key}/{scope},SignedHeaders={';'.join(names)},"
            f"Signature={self.signature(access_key, scope, names)}")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        path, _, query = self.path.partition("?")
        body = self.server.read_body(self.rfile, int(self.headers.get("Content-Length", 0)))
        status, body, fields = self.server.respond(Request(self.command, path, query, self.headers, body))
        self.send_response(status)
        for name, value in {**fields, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = do_POST = serve

    def log_message(self, *_):
        pass


class Mock(http.server.ThreadingHTTPServer):
    """Serves one bucket that has Object Lock. `rule(request)` may return a response in place of the usual one."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.objects, self.requests, self.sts_forms = {}, [], []
        self.rule = lambda request: None
        self.base_path = ""
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_):
        pass  # clients abandon stalled requests

    def read_body(self, stream, size):
        return stream.read(size)

    def respond(self, request):
        self.requests.append(request)
        if request.method == "POST":
            return self.rule(request) or self.assume_role(request)
        if request.path == "/v1/credentials":  # as a container's agent
            return self.rule(request)
        if not request.has_valid_signature():
            return error(403, "SignatureDoesNotMatch")
        return self.rule(request) or self.serve_bucket(request)

    def assume_role(self, request):
        """Issues the access key "sts1", then "sts2" and so on."""
        self.sts_forms.append(dict(urllib.parse.parse_qsl(request.body.decode())))
        key = f"sts{len(self.sts_forms)}"
        return 200, (
            '<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">'
            f"<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>{key}</AccessKeyId>"
            f"<SecretAccessKey>{secret_of(key)}</SecretAccessKey><SessionToken>{token_of(key)}</SessionToken>"
            f"<Expiration>{timestamp(3600)}</Expiration></Credentials>"
            "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>").encode(), {}

    def serve_bucket(self, request):
        virtual = request.headers["Host"].startswith(BUCKET + ".")
        root = self.base_path + ("" if virtual else "/" + BUCKET)
        path = urllib.parse.unquote(request.path)
        if not (path + "/").startswith(root + "/"):
            return error(404, "NoSuchBucket")
        key = path[len(root) + 1:]
        if request.method == "PUT":
            if request.headers["Content-MD5"] != base64.b64encode(hashlib.md5(request.body).digest()).decode():
                return error(400, "InvalidRequest", "Object Lock requires a checksum")
            if request.headers["If-None-Match"] == "*" and key in self.objects:
                return error(412, "PreconditionFailed")
            self.objects[key] = request.body, timestamp()
            return 200, b"", {}
        if request.method == "DELETE":
            self.objects.pop(key, None)
            return 204, b"", {}
        if key:
            found = self.objects.get(key)
            return (200, found[0], {}) if found else error(404, "NoSuchKey")
        prefix = dict(urllib.parse.parse_qsl(request.query))["prefix"]
        rows = "".join(f"<Contents><Key>{escape(name)}</Key><LastModified>{modified}</LastModified></Contents>"
                       for name, (_, modified) in sorted(self.objects.copy().items()) if name.startswith(prefix))
        return 200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{rows}</ListBucketResult>".encode(), {}


def without_aws_settings(home):
    """Variables that hide the AWS settings of the user who runs the tests."""
    return {**{name: "" for name in os.environ if name.startswith("AWS_")}, "HOME": str(home)}
