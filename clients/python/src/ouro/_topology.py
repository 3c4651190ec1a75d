"""The cluster as one node describes it in /v1/ring."""
from collections.abc import Mapping
from dataclasses import dataclass

from ._nodes import Node
from ._wire import Json

TOPOLOGY_PATH = "/v1/ring"
# For a proxy that blocks that path. It names no bucket, but a node checks Ouro-Cluster first.
CLUSTER_PROBE_PATH = "/v1/kv/"


def cluster_of(document: Json) -> str:
    """The cluster's id, as in the header Ouro-Cluster."""
    return f"{document['cluster']}.{document['founding']}"


def is_read_only(headers: Mapping[str, str]) -> bool:
    return headers.get("ouro-access") == "read"


@dataclass(frozen=True)
class Member:
    name: str
    region: str
    reachable: bool
    owns_data: bool


class Topology:
    """`source` is the address that responded, which may be a load balancer's, and `seconds` the time that it took."""

    def __init__(self, source: Node, document: Json, headers: Mapping[str, str], seconds: float) -> None:
        self.source, self.seconds = source, seconds
        self.members = {
            Node.parse(node["http"]): Member(node.get("name", ""), node.get("region", "default"),
                                             node.get("reachable", True), node.get("arcs", 0) > 0)
            for node in document["nodes"]}
        self.regions = {member.region for member in self.members.values()}
        self.region = headers.get("ouro-region", "")
        self.read_only = is_read_only(headers)
        self.may_route = headers.get("ouro-routes") == "allowed"

    @property
    def is_isolated(self) -> bool:
        """The node that responded reaches none of the others."""
        return len(self.members) > 1 >= sum([member.reachable for member in self.members.values()])
