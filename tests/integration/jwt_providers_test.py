#!/usr/bin/env python3
"""JWTs in the forms of common providers, several issuers, an issuer's outage, and who the audit log names."""
import json
import pathlib
import re
import shutil
import tomllib
import uuid

import cluster
from cluster import run_ouro, wait_until
from identity_test import SECONDS, IdentityTest, claims, replace_file
from jwt_issuer import Key, KeyServer, key_set

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/identity.md"
TENANT = "11111111-2222-3333-4444-555555555555"


def recipe(heading):
    """The first settings below a heading of the manual."""
    return tomllib.loads(re.search(f"# {heading}\n.*?```toml\n(.*?)```", MANUAL.read_text(), re.S)[1])


class Providers(IdentityTest):
    def setUp(self):
        super().setUp()
        self.key, self.jwks = Key(self.root, "first", "RS256"), self.root / "jwks.json"
        self.jwks.write_text(key_set(self.key))

    def local(self, settings, jwks=None):
        """The same settings with a file in place of the provider's URL."""
        kept = {name: value for name, value in settings.items() if not name.startswith("jwt_jwks")}
        return {**kept, "jwt_jwks": str(jwks or self.jwks)}

    def apply(self, settings):
        self.configure(**settings)
        return self.command("config", "reload")

    def decided(self, token):
        wait_until(lambda: self.whoami(token).status != 503, SECONDS, "the token is decided")
        return self.whoami(token)

    def test_each_recipe_of_the_manual_accepts_its_providers_token_and_needs_its_settings(self):
        groups = [str(uuid.UUID(int=number)) for number in range(199)] + ["0f3c8b1e-7a52-4d09-9c41-6e2b5d7a8f10"]
        self.start()
        for heading, new_settings, given, user in (
            ("Kubernetes", [], {"groups": None}, "prod.shop"),
            ("Keycloak", ["jwt_escape_users"],
             {"email": "kim+db@example.com", "email_verified": True, "realm_access": {"roles": ["db-admins"]}},
             "kim_2Bdb@example.com"),
            ("Amazon Cognito", ["jwt_audience_claim"],
             {"aud": None, "client_id": "APP_CLIENT_ID", "token_use": "access", "sub": TENANT,
              "cognito:groups": ["db-admins"]}, f"cognito-{TENANT}"),
            ("Auth0", ["jwt_escape_users", "jwt_split_role_claim"],
             {"aud": ["https://ouro.example.com", "https://TENANT.auth0.com/userinfo"], "sub": "auth0|65f0c0ffee",
              "scope": "openid  admin:db profile"}, "sso-auth0_7C65f0c0ffee"),
            ("Microsoft Entra ID", ["jwt_max_kib"],
             {"aud": "API_CLIENT_ID", "oid": TENANT, "groups": groups}, f"entra-{TENANT}"),
        ):
            with self.subTest(heading):
                self.command("user", "set", "prod.shop", "admin")
                settings = self.local(recipe(heading))
                token = self.key.sign(claims(iss=settings["jwt_issuer"], **given))
                self.apply(settings)
                self.assertEqual([self.decided(token).json().get(name) for name in ("user", "roles")],
                                 [user, ["admin"]])
                for omitted in new_settings:
                    self.apply({name: value for name, value in settings.items() if name != omitted})
                    self.assertEqual(self.decided(token).status, 401, omitted)

    def test_groups_that_the_issuer_left_out_are_named_as_the_reason(self):
        self.start(**self.local(settings := recipe("Microsoft Entra ID")))
        token = self.key.sign(claims(iss=settings["jwt_issuer"], aud="API_CLIENT_ID", oid=TENANT,
                                     _claim_names={"groups": "src1"}))
        self.assertIn("left out the groups", self.decided(token).json()["detail"])

    def test_pods_and_people_have_their_own_issuers_keys_and_rules(self):
        other, other_jwks = Key(self.root, "other"), self.root / "other.json"
        other_jwks.write_text(key_set(other))
        tables = recipe("Several issuers")["issuers"]
        pods = {f"issuers.pods.{name}": value for name, value in self.local(tables["pods"]).items()}
        people = {f"issuers.people.{name}": value for name, value in self.local(tables["people"], other_jwks).items()}
        self.start(**pods, **people)
        self.command("user", "set", "pod.prod.shop", "tenant")
        person = claims(iss=tables["people"]["jwt_issuer"], sub="kim", groups=["db-admins"])
        self.assertEqual([self.user_of(self.key.sign(claims())), self.user_of(other.sign(person))],
                         ["pod.prod.shop", "sso-kim"])
        self.assertEqual([self.decided(token).status for token in (other.sign(claims()), self.key.sign(person))],
                         [401, 401])
        self.assertIn("issuers.people.jwt_users", self.command("node", "config"))
        self.assertIn("issuers.people.jwt_issuer", self.apply(pods))
        self.assertEqual([self.user_of(self.key.sign(claims())), self.user_of(other.sign(person))],
                         ["pod.prod.shop", 401])
        self.assertIn("issuers.people.jwt_issuer was changed", [each.get("detail") for each in self.audit_records()])

    def test_a_wrong_table_is_named(self):
        issuer = 'jwt_issuer = "i"\njwt_audience = "{}"\njwt_jwks = "keys"\njwt_users = ["*=*"]\n'.format
        for text, file in {
            "line 1: write each issuer as a table": 'issuers = ["a"]',
            "lower-case": '[issuers."../a"]',
            'did you mean "jwt_users"': "[issuers.a]\njwt_user = []",
            "line 2: move loops above": "[issuers.a]\nloops = 1",
            "[issuers.a]: the table needs jwt_issuer": "[issuers.a]",
            "from 1 to 24": "[issuers.a]\njwt_max_kib = 25",
            "[issuers.a]: another issuer has the same": issuer("x") + "[issuers.a]\n" + issuer("x"),
            "more than 8 issuers": "".join(f"[issuers.a{number}]\n" + issuer(number) for number in range(9)),
        }.items():
            replace_file(self.root / "ouro.toml", file)
            done = run_ouro("config", "check", self.root / "ouro.toml")
            self.assertEqual(done.returncode, 1, text)
            self.assertIn(text, done.stderr.decode())

    def test_a_new_key_gets_no_401_and_survives_a_restart_while_the_issuer_is_down(self):
        own = self.issue("issuer")
        server = KeyServer(own / "node.crt", own / "node.key", "secret")
        self.addCleanup(server.close)
        server.body = key_set(self.key)
        replace_file(self.root / "issuer.token", "secret\n")
        settings = {**recipe("Kubernetes"), "jwt_jwks": server.url, "jwt_jwks_ca_file": str(own / "ca.crt"),
                    "jwt_jwks_token_file": str(self.root / "issuer.token"), "jwt_users": ["*:*:*:*=shop"]}
        self.start(**settings)
        second = Key(self.root, "second")
        token = second.sign(claims())
        self.apply(settings)
        server.body = key_set(second)
        self.assertEqual(self.decided(token).status, 200)

        server.status = 503
        self.n1.stop()
        self.n1.start()
        self.assertEqual([self.user_of(token), self.user_of(self.key.sign(claims()))], ["shop", 503])
        self.assertIn("status 503", self.doctor())

        self.n1.stop()
        shutil.rmtree(self.n1.directory / "jwks")
        self.n1.launch()

        def awaits_keys():
            try:
                answer = self.admin.ask("GET", "/readyz")
            except OSError:
                return False
            self.assertEqual(answer.status, 503)
            return b"keys of a JWT issuer" in answer.body
        wait_until(awaits_keys, SECONDS, "the node says why it is not ready")
        server.status = 200
        wait_until(self.n1.is_ready, SECONDS, "the node is ready")
        self.assertEqual(self.user_of(token), "shop")

    def test_the_audit_log_names_the_identity_behind_a_rule_and_the_address_behind_a_proxy(self):
        self.start(**self.local({**recipe("Kubernetes"), "jwt_user_claim": "email", "jwt_users": ["*@staff=admin"]}))
        tokens = {name: self.key.sign(claims(sub=f"id-{name}", email=name)) for name in ("kim@staff", "eve@guest")}
        tokens["forged"] = tokens["eve@guest"].rpartition(".")[0] + "." + tokens["kim@staff"].rpartition(".")[2]
        hops = '"é\\, ' * 300 + "192.0.2.7"
        for number, token in enumerate(tokens.values()):
            client = self.admin.with_token(token)
            self.addCleanup(client.disconnect)
            client.ask("PUT", "/v1/buckets/b", b"{}",
                       {"X-Request-Id": f"r{number}", "X-Forwarded-For": hops, "Forwarded": "for=192.0.2.8"})
        records = {record.get("request_id"): record for record in self.audit_records()}
        self.assertEqual([[records[request].get(name) for name in ("user", "jwt_issuer", "jwt_subject", "jwt_name")]
                          for request in ("r0", "r1", "r2")],
                         [["admin", claims()["iss"], "id-kim@staff", "kim@staff"],
                          [None, claims()["iss"], "id-eve@guest", "eve@guest"], [None] * 4])
        self.assertTrue(records["r0"]["source"].startswith("127.0.0.1:"))
        self.assertTrue(records["r0"]["forwarded_for"].endswith(", 192.0.2.7"))
        self.assertEqual((len(records["r0"]["forwarded_for"]), records["r0"]["forwarded"]), (256, "for=192.0.2.8"))
        self.assertNotIn(tokens["kim@staff"].rpartition(".")[2], json.dumps(list(records.values())))


if __name__ == "__main__":
    cluster.main()
