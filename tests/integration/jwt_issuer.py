"""Signs JWTs with the openssl command, and serves their key set on loopback."""
import base64
import http.server
import json
import ssl
import threading

from secure_nodes import tool

CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}
PSS = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"]


def encode(value):
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def raw_ecdsa(der, size):
    """The two numbers of a DER signature, side by side."""
    rest, raw = der[3 if der[1] & 0x80 else 2:], b""
    while rest:
        raw += int.from_bytes(rest[2:2 + rest[1]], "big").to_bytes(size, "big")
        rest = rest[2 + rest[1]:]
    return raw


class Key:
    """A new private key for one algorithm. `jwk` is its public part."""

    def __init__(self, directory, kid, algorithm="ES256"):
        self.kid, self.algorithm, self.file = kid, algorithm, directory / f"{kid}.pem"
        curve, size = CURVES.get(algorithm, ("Ed25519", 32))
        options = ["EC", "-pkeyopt", f"ec_paramgen_curve:{curve}"] if algorithm in CURVES else \
            ["ed25519"] if algorithm == "EdDSA" else ["RSA"]
        tool("openssl", "genpkey", "-out", self.file, "-algorithm", *options)
        der = tool("openssl", "pkey", "-in", self.file, "-pubout", "-outform", "DER")
        if algorithm in CURVES:
            self.jwk = {"kty": "EC", "crv": curve, "x": encode(der[-2 * size:-size]), "y": encode(der[-size:])}
        elif algorithm == "EdDSA":
            self.jwk = {"kty": "OKP", "crv": curve, "x": encode(der[-size:])}
        else:
            modulus = tool("openssl", "rsa", "-in", self.file, "-noout", "-modulus").decode().split("=")[1]
            self.jwk = {"kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}
        self.jwk.update(kid=kid, use="sig")

    def sign(self, claims, algorithm=None):
        algorithm = algorithm or self.algorithm
        text = encode({"alg": algorithm, "kid": self.kid}) + "." + encode(claims)
        message = self.file.with_suffix(".message")
        message.write_text(text)
        if algorithm == "EdDSA":
            signature = tool("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", self.file, "-in", message)
            return text + "." + encode(signature)
        padding = PSS if algorithm.startswith("PS") else []
        signature = tool("openssl", "dgst", f"-sha{algorithm[2:]}", *padding, "-sign", self.file, message)
        return text + "." + encode(raw_ecdsa(signature, CURVES[algorithm][1]) if algorithm in CURVES else signature)


def key_set(*keys):
    return json.dumps({"keys": [key.jwk for key in keys]})


class KeyServer:
    """Responds over HTTPS with `status` and `body` to requests that have the bearer token."""

    def __init__(self, cert_file, key_file, token):
        self.status, self.body = 200, key_set()
        owner = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                known = self.headers["Authorization"] == f"Bearer {token}" and self.path == "/openid/v1/jwks"
                status, body = owner.status, owner.body.encode()
                self.send_response(status if known else 403)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *arguments):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(cert_file, key_file)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{self.server.server_port}/openid/v1/jwks"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()
