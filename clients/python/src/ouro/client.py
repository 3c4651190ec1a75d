"""The entry point: the nodes of one cluster and the connections to them."""
import os
import ssl
from collections.abc import Iterable

from ._nodes import Node, NodeList, is_loopback
from ._token import TokenSource
from ._transport import Transport
from .bucket import Bucket

Path = str | os.PathLike[str]


class Client:
    """A blocking client that any number of threads may share. The first request makes the first connection.

    `nodes` are "host", "host:port" or "https://host:port", in a list or separated by commas. A node without a scheme
    uses TLS if a CA or certificate is given, or if a token would leave this machine. `ca_file` replaces the system's
    CAs. With `discover`, the client learns the other members and fails over to them; turn it off behind a load
    balancer. A call starts no attempt after `timeout` seconds, and gives one node `attempt_timeout` seconds.

    `token_file` is read again for each request, so its token can be renewed while the program runs.
    """

    def __init__(self, nodes: str | Iterable[str] = "127.0.0.1:7070", *, token: str = "", ca_file: Path | None = None,
                 cert_file: Path | None = None, key_file: Path | None = None, discover: bool = True,
                 timeout: float = 30, attempt_timeout: float = 5, token_file: Path | None = None) -> None:
        if not 0 < timeout <= 86400 or not 0 < attempt_timeout <= 60:
            raise ValueError("timeout must be positive and at most one day, and attempt_timeout at most one minute")
        if key_file and not cert_file:
            raise ValueError("key_file needs a cert_file")
        tls = ssl.create_default_context(cafile=ca_file) if ca_file or cert_file else None
        if tls and cert_file:
            tls.load_cert_chain(cert_file, key_file, password="")  # an encrypted key fails instead of prompting
        tokens = TokenSource(token, token_file)
        seeds = [Node.parse(text.strip(), lambda host: bool(tls or ((token or token_file) and not is_loopback(host))))
                 for text in (nodes.split(",") if isinstance(nodes, str) else nodes)]
        if not seeds:
            raise ValueError("nodes is empty")
        self._transport = Transport(NodeList(seeds), tokens, tls, discover=discover, timeout=timeout,
                                    attempt_timeout=attempt_timeout)

    def bucket(self, name: str) -> Bucket:
        return Bucket(self._transport, name)

    @property
    def nodes(self) -> list[str]:
        """The URLs of the given and the discovered nodes."""
        return [node.url for node in self._transport.nodes.all()]

    def close(self) -> None:
        """Closes the idle connections."""
        self._transport.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
