#!/usr/bin/env python3
"""Identities that a platform issues: JWTs, names in client certificates, revocation, renewed token files."""
import json
import os
import select
import shutil
import signal
import subprocess
import time

import cluster
from cluster import run_ouro, wait_until
from jwt_issuer import Key, KeyServer, encode, key_set
from secure_nodes import SecureNodesTest

ISSUER = "https://kubernetes.default.svc.cluster.local"
SECONDS = 60


def claims(**more):
    """Those of a Kubernetes service account. None removes one."""
    merged = {"iss": ISSUER, "aud": ["ouro"], "sub": "system:serviceaccount:prod:shop", "nbf": int(time.time()),
              "exp": int(time.time()) + 3600, "kubernetes.io": {"namespace": "prod"}, **more}
    return {name: value for name, value in merged.items() if value is not None}


def replace_file(path, text):
    new = path.with_suffix(".new")
    new.write_text(text)
    new.chmod(0o600)
    new.replace(path)


class IdentityTest(SecureNodesTest):
    """One node with the user shop, who may use the bucket orders."""

    def configure(self, **settings):
        lines = [f"{name} = {json.dumps(value)}\n" for name, value in settings.items()]
        replace_file(self.root / "ouro.toml", "".join(lines))

    def start(self, **settings):
        self.configure(**settings)
        self.n1 = self.process("n1")
        self.n1.arguments += ["--config", self.root / "ouro.toml", "--security-dir", self.issue("n1")]
        self.n1.start()
        self.admin = self.n1.node
        self.command("bucket", "set", "orders", "watch=true")
        self.command("role", "set", "tenant", "read,write,watch,list:orders", "lock:jobs")
        self.command("user", "set", "shop", "tenant")

    def command(self, *arguments):
        return self.ouro(*arguments, *self.flags(self.n1))

    def reconfigure(self, **settings):
        self.configure(**settings)
        self.n1.process.send_signal(signal.SIGHUP)

    def whoami(self, credentials):
        """With a token, or with the files of a certificate."""
        is_token = isinstance(credentials, str)
        node = self.admin.with_token(credentials) if is_token else self.admin.with_certificate(*credentials)
        try:
            return node.ask("GET", "/v1/auth/whoami")
        finally:
            node.disconnect()

    def user_of(self, credentials):
        answer = self.whoami(credentials)
        return answer.json()["user"] if answer.status == 200 else answer.status

    def stream(self, node):
        wire = node.connect()
        self.addCleanup(wire.close)
        wire.timeout = SECONDS
        wire.request("GET", "/v1/watch/orders", headers=node.headers())
        response = wire.getresponse()
        self.assertEqual(response.status, 200)
        return response

    def assert_ends(self, stream):
        self.assertIn(b'event: end\ndata: {"code":"unauthenticated"', stream.read())

    def audit_records(self):
        """Stops the node, so that its records are written."""
        self.n1.stop()
        return [json.loads(line) for path in self.n1.directory.glob("audit/*.jsonl")
                for line in path.read_text().splitlines()]

    def doctor(self):
        return run_ouro("doctor", *self.flags(self.n1)).stdout.decode()


class Jwts(IdentityTest):
    def setUp(self):
        super().setUp()
        self.key, self.jwks = Key(self.root, "first"), self.root / "jwks.json"
        self.jwks.write_text(key_set(self.key))
        self.settings = {"jwt_issuer": ISSUER, "jwt_audience": "ouro", "jwt_jwks": str(self.jwks),
                         "jwt_users": ["system:serviceaccount:prod:*=*"]}

    def test_every_algorithm_verifies_and_every_check_rejects(self):
        rsa = Key(self.root, "rsa", "RS256")
        keys = [self.key, rsa, *(Key(self.root, name, name) for name in ("ES384", "ES512", "EdDSA"))]
        self.jwks.write_text(key_set(*keys))
        self.start(**self.settings)
        wait_until(lambda: self.user_of(self.key.sign(claims())) == "shop", SECONDS, "the keys are loaded")
        tokens = [key.sign(claims()) for key in keys]
        tokens += [rsa.sign(claims(aud="ouro"), name) for name in ("RS384", "RS512", "PS256", "PS384", "PS512")]
        for token in tokens:
            header, _, signature = token.split(".")
            self.assertEqual([self.whoami(token).json()[name] for name in ("user", "via")], ["shop", "jwt"])
            altered = ".".join([header, encode(claims(sub="system:serviceaccount:prod:admin")), signature])
            self.assertIn("signature", self.whoami(altered).json()["detail"])
        for reason, token in {
            "(iss)": self.key.sign(claims(iss=ISSUER + "/")),
            "(aud)": self.key.sign(claims(aud=[ISSUER])),
            "(exp)": self.key.sign(claims(exp=None)),
            "expired": self.key.sign(claims(exp=int(time.time()) - 1)),
            "(nbf)": self.key.sign(claims(nbf=int(time.time()) + 3000)),
            "(alg)": encode({"alg": "none"}) + "." + encode(claims()) + ".",
            "no user": self.key.sign(claims(sub="admin")),
            "does not exist": self.key.sign(claims(sub="system:serviceaccount:prod:other")),
            "jwt_max_kib": self.key.sign(claims(padding="x" * 8192)),
            "24 KiB": self.key.sign(claims(padding="x" * 20_000)),
        }.items():
            answer = self.whoami(token)
            self.assertEqual(answer.status, 401, reason)
            self.assertIn(reason, answer.json()["detail"])
        shop = self.admin.with_token(tokens[0])
        self.addCleanup(shop.disconnect)
        self.assertEqual([shop.put("k", b"v", bucket=name).status for name in ("orders", "other")], [201, 403])

    def test_groups_become_roles_and_a_reload_applies_new_rules(self):
        oidc = {**self.settings, "jwt_user_claim": "email", "jwt_users": ["*@example.com=*"],
                "jwt_role_claim": "/realm_access/roles"}
        self.start(**oidc, jwt_roles=["ouro-*=*"])
        ann = claims(email="ann.lee@example.com", realm_access={"roles": ["admin", "ouro-tenant", "ouro-missing"]})
        token = self.key.sign(ann)
        wait_until(lambda: self.user_of(token) == "ann.lee", SECONDS, "the keys are loaded")
        self.assertEqual(self.whoami(token).json()["roles"], ["tenant"])
        self.assertEqual(self.user_of(self.key.sign({**ann, "email_verified": False})), 401)
        stream = self.stream(self.admin.with_token(token))
        self.reconfigure(**oidc, jwt_roles=["ouro-*=*", "admin=monitor"])
        wait_until(lambda: self.whoami(token).json()["roles"] == ["monitor", "tenant"], SECONDS, "the rule applies")
        self.admin.put("still-open", b"v", bucket="orders")
        self.assertTrue(any(b"still-open" in line for line in stream))
        self.reconfigure(**oidc)
        self.assert_ends(stream)

    def test_claim_paths_are_json_pointers_and_never_name_an_unverified_address(self):
        self.start(**self.settings)
        for user, (path, place) in {
            "top": ("/email", lambda fields: fields),
            "nested": ("/https:~1~1x~01/1/email", lambda fields: {"https://x~1": [{}, fields]}),
            "tilde": ("/a~b/email", lambda fields: {"a~b": fields}),
            "namespaced": ("https://x/email", lambda fields: {f"https://x/{k}": v for k, v in fields.items()}),
        }.items():
            self.reconfigure(**{**self.settings, "jwt_user_claim": path, "jwt_users": ["*@example.com=*"],
                                "jwt_role_claim": "/a~1b", "jwt_roles": ["shops=tenant"]})
            good, bad = (self.key.sign(claims(**place({"email": f"{user}@example.com", "email_verified": verified}),
                                              **{"a/b": ["shops"]})) for verified in (True, False))
            wait_until(lambda: self.user_of(good) == user, SECONDS, path)
            self.assertEqual(self.user_of(bad), 401, path)

    def test_a_decision_counts_the_roles_of_the_jwt(self):
        self.start(**self.settings, jwt_roles=["shops=tenant"])
        token = self.key.sign(claims(sub="system:serviceaccount:prod:new", groups=["shops"]))
        wait_until(lambda: self.user_of(token) == "new", SECONDS, "the keys are loaded")
        user = self.admin.with_token(token)
        self.addCleanup(user.disconnect)
        question = "/v1/auth/can?verb=read&bucket="
        self.assertEqual(user.ask("GET", question + "orders").json().get("role"), "tenant")
        self.assertIn("(tenant)", user.ask("GET", question + "other").json()["reason"])
        self.assertFalse(self.admin.ask("GET", question + "orders&user=new").json()["allowed"])

    def test_streams_end_at_expiry_and_when_the_key_is_withdrawn(self):
        self.start(**self.settings)
        token = self.key.sign(claims())
        wait_until(lambda: self.user_of(token) == "shop", SECONDS, "the keys are loaded")
        lasting = self.stream(self.admin.with_token(token))
        self.assert_ends(self.stream(self.admin.with_token(self.key.sign(claims(exp=int(time.time()) + 6)))))
        second = Key(self.root, "second")
        replace_file(self.jwks, key_set(second))
        self.assert_ends(lasting)
        self.assertEqual(self.user_of(second.sign(claims())), "shop")
        wait_until(lambda: self.user_of(token) == 401, SECONDS, "the withdrawn key is rejected")

    def test_a_key_set_without_a_usable_key_is_reported(self):
        self.jwks.write_text(key_set())
        self.start(**self.settings)
        wait_until(lambda: "n1 rejects every JWT" in self.doctor(), SECONDS, "doctor reports the empty set")
        replace_file(self.jwks, '{"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}')
        wait_until(lambda: "none of its keys is usable" in self.doctor(), SECONDS, "doctor reports the key")
        replace_file(self.jwks, key_set(self.key))
        wait_until(lambda: "JWT" not in self.doctor(), SECONDS, "doctor reports nothing")

    def test_keys_from_a_url_rotate_and_an_outage_is_reported(self):
        own = self.issue("issuer")
        server = KeyServer(own / "node.crt", own / "node.key", "secret")
        self.addCleanup(server.close)
        server.status = 500
        replace_file(self.root / "issuer.token", "secret\n")
        self.start()
        self.reconfigure(**{**self.settings, "jwt_jwks": server.url, "jwt_jwks_ca_file": str(own / "ca.crt"),
                            "jwt_jwks_token_file": str(self.root / "issuer.token")})
        first, second = self.key.sign(claims()), Key(self.root, "second")
        wait_until(lambda: "status 500" in self.doctor(), SECONDS, "doctor reports the outage")
        self.assertEqual(self.whoami(first).json()["code"], "auth_unavailable")
        self.assertIn(b"\nouro_auth_jwks_error 1", self.admin.ask("GET", "/metrics").body)
        server.status, server.body = 200, key_set(self.key)
        wait_until(lambda: self.user_of(first) == "shop", SECONDS, "the keys are loaded")
        self.assertNotIn("JWT", self.doctor())
        server.body, rotated = key_set(self.key, second), second.sign(claims())
        wait_until(lambda: self.user_of(rotated) == "shop", 40, "an unknown key has the set loaded early")
        server.body = key_set() + " " * (300 << 10)
        self.n1.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "JWT issuer" in self.doctor(), SECONDS, "doctor reports the oversized set")
        self.assertEqual(self.user_of(second.sign(claims(jti="new"))), "shop")

    def test_permissive_mode_ignores_only_the_jwts_of_others(self):
        self.start(**self.settings, auth="permissive")
        wait_until(lambda: self.user_of(self.key.sign(claims())) == "shop", SECONDS, "the keys are loaded")
        for token in ("opaque", self.key.sign(claims(iss="other")), self.key.sign(claims(aud="proxy"))):
            self.assertIsNone(self.user_of(token))
        self.assertEqual(self.user_of(self.key.sign(claims(exp=1))), 401)

    def test_a_wrong_setting_is_named(self):
        for text, settings in {
            "needs jwt_issuer": {"jwt_audience": "ouro"},
            "needs jwt_audience": {**self.settings, "jwt_audience": ""},
            "must use https": {**self.settings, "jwt_jwks": "http://issuer.invalid/keys"},
            "a file or a URL": {**self.settings, "jwt_jwks": "https://user:secret@issuer.invalid/keys"},
            "need a URL": {**self.settings, "jwt_jwks_ca_file": "ca.crt"},
            "PATTERN=NAME": {**self.settings, "jwt_users": ["shop"]},
            "must begin with URI:": {"certificate_users": ["spiffe://example.org/*=*"]},
        }.items():
            self.configure(**settings)
            done = run_ouro("config", "check", self.root / "ouro.toml")
            self.assertNotEqual(done.returncode, 0, text)
            self.assertIn(text, done.stderr.decode())
            self.assertNotIn("secret", done.stderr.decode())


class Certificates(IdentityTest):
    def certificate(self, name, *sans):
        """From the cluster's CA, with `name` as its common name."""
        for file in ("ca.crt", "ca.key"):
            shutil.copy(self.security / file, self.root)
        self.sign(name, "ca", "extendedKeyUsage=clientAuth", *(["subjectAltName=" + ",".join(sans)] if sans else []))
        (self.root / f"{name}.key").chmod(0o600)
        return self.root / f"{name}.crt", self.root / f"{name}.key"

    def test_a_san_names_the_user_only_by_a_rule_and_never_for_a_node(self):
        self.start()
        self.command("user", "set", "n1", "admin")
        spiffe = self.certificate("workload", "URI:spiffe://example.org/ns/prod/sa/shop")
        dns = self.certificate("pod", "DNS:other.example", "DNS:Shop.Prod.SVC")
        both = self.certificate("two", "DNS:shop.prod.svc", "DNS:admin.prod.svc")
        named = self.certificate("admin")
        node = (self.security / "nodes/n1/node.crt", self.security / "nodes/n1/node.key")
        everyone = (spiffe, dns, both, named, node)
        self.assertEqual(list(map(self.user_of, everyone)), [401, 401, 401, "admin", 401])
        rules = ["URI:spiffe://example.org/ns/prod/sa/*=*", "DNS:*.prod.svc=*",
                 "URI:ouro://node/*=*", "DNS:localhost=admin"]
        self.reconfigure(certificate_users=rules)
        wait_until(lambda: self.user_of(spiffe) == "shop", SECONDS, "the rules apply")
        self.assertEqual(list(map(self.user_of, everyone)), ["shop", "shop", 401, 401, 401])
        self.reconfigure(certificate_users=[*rules, "CN:*=*"])
        wait_until(lambda: self.user_of(named) == "admin", SECONDS, "the common name applies")
        self.assertEqual(self.user_of(node), 401)
        self.assertIn(["DNS:shop.prod.svc", "DNS:admin.prod.svc"],
                      [record.get("certificate_sans") for record in self.audit_records()])

    def test_a_revoked_certificate_loses_its_streams_and_stays_revoked(self):
        self.start(auth="permissive")
        files = self.certificate("shop")
        self.ouro("security", "client", "shop", "--dir", self.security)
        other = (self.security / "clients/shop.crt", self.security / "clients/shop.key")
        key = self.whoami(files).json()["certificate_key"]
        client = self.admin.with_certificate(*files)
        self.addCleanup(client.disconnect)
        self.assertEqual(client.get("k", bucket="orders").status, 404)
        stream = self.stream(client)
        self.assertIn(key, self.command("certificate", "revoke", files[0]))
        self.assert_ends(stream)
        denied = client.get("k", bucket="orders")
        self.assertEqual((denied.status, denied.headers.get("connection")), (401, "close"))
        records = self.audit_records()
        self.assertEqual([record["user"] for record in records if record.get("name") == key], ["admin"])
        self.assertIn(key, [record.get("certificate_key") for record in records if record["event"] == "denial"])
        self.n1.start()
        self.assertEqual([self.user_of(files), self.user_of(other)], [401, "shop"])
        self.assertIn(key, self.command("certificate", "revoked"))
        exported = self.admin.ask("GET", "/v1/auth/export").body
        self.command("certificate", "reinstate", key)
        self.assertEqual(self.user_of(files), "shop")
        self.assertEqual(self.admin.ask("POST", "/v1/auth/import", exported).status, 200)
        self.assertEqual(self.user_of(files), 401)

    def test_a_key_is_revoked_listed_and_reinstated_through_the_api(self):
        self.start()
        key = "b" * 64

        def is_listed():
            listed = self.admin.ask("GET", "/v1/auth/revocations")
            self.assertEqual(listed.status, 200, listed)
            return key.encode() in listed.body

        self.assertLess(self.admin.ask("PUT", f"/v1/auth/revocations/{key}").status, 300)
        wait_until(is_listed, SECONDS, "the key is listed")
        self.assertLess(self.admin.ask("DELETE", f"/v1/auth/revocations/{key}").status, 300)
        wait_until(lambda: not is_listed(), SECONDS, "the key is no longer listed")

    def test_a_revocation_that_would_do_nothing_is_an_error(self):
        self.start()
        node = self.security / "nodes/n1"
        mistakes = {"of a CA": node / "ca.crt", "no PEM certificate": node / "node.key", "cannot read": "abc"}
        mistakes["one at a time"] = self.root / "both.crt"
        mistakes["one at a time"].write_text("".join(self.certificate(name)[0].read_text() for name in ("a", "b")))
        for text, word in mistakes.items():
            done = run_ouro("certificate", "revoke", word, *self.flags(self.n1))
            self.assertEqual(done.returncode, 2, text)
            self.assertIn(text, done.stderr.decode())
        malformed = self.admin.ask("PUT", "/v1/auth/revocations/" + "A" * 64)
        self.assertEqual((malformed.status, malformed.json()["code"]), (422, "refused"))
        self.assertEqual(self.admin.ask("DELETE", "/v1/auth/revocations/" + "a" * 64).status, 404)

        def is_rejected():
            return b"node's key" in run_ouro("certificate", "revoke", node / "node.crt", *self.flags(self.n1)).stderr
        wait_until(is_rejected, SECONDS, "the node's key is recorded")


class TokenFiles(IdentityTest):
    def setUp(self):
        super().setUp()
        self.start()
        self.file = self.root / "shop.token"
        self.first = self.renew()

    def test_a_token_that_is_too_long_is_named_as_such(self):
        replace_file(self.file, "a" * (24 * 1024 + 1))
        done = run_ouro("auth", "whoami", *self.flags(self.n1)[:4], "--token-file", self.file)
        self.assertEqual(done.returncode, 2)
        self.assertIn(b"more than 24 KiB", done.stderr)

    def renew(self):
        """Writes a new token to the file, and returns its id."""
        token = json.loads(self.command("token", "create", "shop", "--json"))
        replace_file(self.file, token["token"] + "\n")
        return token["id"]

    def spawn(self, *arguments, after=()):
        words = [cluster.OURO, *arguments, *self.flags(self.n1)[:-1], self.file, *after]
        process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_a_watch_outlives_its_first_token(self):
        watch = self.spawn("watch", "orders", "--since", "0")

        def shows(key):
            self.admin.put(key, b"v", bucket="orders")
            text = b""
            while key.encode() not in text:
                self.assertTrue(select.select([watch.stdout], [], [], SECONDS)[0])
                part = os.read(watch.stdout.fileno(), 4096)
                self.assertTrue(part, "the watch ended")
                text += part
        shows("before")
        self.renew()
        self.command("token", "revoke", self.first)
        shows("after")

    def test_a_benchmark_changes_to_the_renewed_token(self):
        self.configure(audit_buckets=["orders"])
        self.command("config", "reload")
        self.spawn("bench", "--bucket", "orders", "--keys", "1", "--connections", "1", "--rate", "10",
                   "--seconds", "600")

        def uses(token_id):
            text = "".join(path.read_text() for path in self.n1.directory.glob("audit/access-0*.jsonl"))
            return text.count(token_id) > 5
        wait_until(lambda: uses(self.first), SECONDS, "the benchmark runs")
        second = self.renew()
        wait_until(lambda: uses(second), SECONDS, "it uses the new token")

    def test_a_lock_outlives_its_first_token_and_a_missing_file(self):
        self.command("bucket", "set", "jobs", "conflict=strong")
        began, end = self.root / "began", self.root / "end"
        script = 'touch "$0"; until [ -e "$1" ] || [ ! -e "$0" ]; do sleep 0.1; done'
        job = self.spawn("lock", "jobs", "nightly", "--ttl", "10", after=["--", "sh", "-c", script, began, end])
        wait_until(began.exists, SECONDS, "the job begins")
        self.renew()
        self.command("token", "revoke", self.first)
        with self.assertRaises(subprocess.TimeoutExpired):
            job.wait(6)  # covers two renewals
        self.file.unlink()
        end.touch()
        self.assertEqual(job.wait(SECONDS), 0)
        self.assertEqual(job.stderr.read().count(b"warning: keeping the previous token: cannot read"), 1)


if __name__ == "__main__":
    cluster.main()
