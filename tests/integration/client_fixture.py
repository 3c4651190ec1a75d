"""The cluster that the C++ and the Python client are tested against."""
import json

from cluster import ClusterTest, run_ouro, wait_until
from fault_proxy import FaultProxy


class ClientCluster(ClusterTest):
    """Three secure nodes, the watched buckets `eventual`, `dropped` and `strong`, and two users.

    `token` has all data grants and manages `indexed` and `seats`, and `reader_token` can only read and list.
    `proxy` leads to n2 without TLS. `seed` is n1, the node that tests kill.
    """

    secure = True

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.admin("PUT", "/v1/buckets/eventual", {"watch": True})
        cls.admin("PUT", "/v1/buckets/dropped", {"watch": True})
        cls.admin("PUT", "/v1/buckets/strong", {"watch": True, "conflict": "strong", "shards": 2})
        verbs = ["read", "write", "delete", "list", "watch", "lock"]
        cls.admin("PUT", "/v1/buckets/seats", {"conflict": "strong", "shards": 1})
        indexing = [{"bucket": name, "verbs": ["bucket_admin"]} for name in ("indexed", "seats")]
        cls.admin("PUT", "/v1/auth/roles/app", {"grants": [{"bucket": "*", "verbs": verbs}, *indexing]})
        cls.admin("PUT", "/v1/auth/users/app", {"roles": ["app"]})
        cls.token = cls.admin("POST", "/v1/auth/tokens", {"user": "app"}).json()["token"]
        cls.admin("PUT", "/v1/auth/roles/reader", {"grants": [{"bucket": "*", "verbs": ["read", "list"]}]})
        cls.admin("PUT", "/v1/auth/users/reader", {"roles": ["reader"]})
        cls.reader_token = cls.admin("POST", "/v1/auth/tokens", {"user": "reader"}).json()["token"]
        security = cls.cluster.security_dir
        issued = json.loads(run_ouro("security", "client", "app", "--dir", security, "--json").stdout)
        cls.cert_file, cls.key_file = issued["cert_file"], issued["key_file"]
        assert run_ouro("security", "init", "--dir", security.parent / "other").returncode == 0
        cls.ca_file, cls.other_ca_file = cls.cluster.ca_file, str(security.parent / "other" / "ca.crt")
        cls.seed = f"127.0.0.1:{cls.cluster.node('n1').port}"
        cls.proxy = FaultProxy(cls.cluster.node("n2"))
        cls.proxy.ring_action = "pass"  # discovery must not use up a script
        cls.addClassCleanup(cls.proxy.stop)
        cls.wait_for_nodes()

    @classmethod
    def admin(cls, method, path, document=None):
        answer = cls.cluster.node("n3").ask(method, path, document and json.dumps(document))
        assert answer.status < 300, answer
        return answer

    @classmethod
    def wait_for_nodes(cls):
        for node in cls.cluster.nodes:
            app = node.with_token(cls.reader_token)  # the newer token
            wait_until(lambda: app.ask("GET", "/v1/kv/strong?limit=1&snapshot=1").status == 200, 60,
                       f"{node.name} knows the token and the strong bucket")
            app.disconnect()

    @classmethod
    def kill_seed(cls):
        cls.cluster.kill("n1")

    @classmethod
    def kill_proxied(cls):
        cls.cluster.kill("n2")

    @classmethod
    def restart_proxied(cls):
        cls.cluster.start_node("n2")
        cls.wait_for_nodes()

    @classmethod
    def restart_seed(cls):
        cls.cluster.start_node("n1")
        cls.wait_for_nodes()
