"""The TLS settings of a client, which follow its CA, certificate and key files."""
import os
import pathlib
import ssl
import stat

from ._runtime import is_from_handler, logger

Path = str | os.PathLike[str]


def _is_regular(file: pathlib.Path) -> bool:
    """Path.is_file() would swallow a signal handler's TimeoutError."""
    try:
        return stat.S_ISREG(file.stat().st_mode)
    except FileNotFoundError:
        return False


class TlsSource:
    """Reads its files for each new connection: neither a timestamp nor an inode shows every change. Thread-safe."""

    def __init__(self, ca_file: Path | None = None, cert_file: Path | None = None,
                 key_file: Path | None = None) -> None:
        """Raises OSError if a file is unusable."""
        # Their symbolic links stay unresolved.
        self._paths = [str(pathlib.Path(file).absolute()) if file else None for file in (ca_file, cert_file, key_file)]
        self._loaded: tuple[list[bytes], ssl.SSLContext] | None = None
        self._unusable = False
        if self.has_files:
            self.current()

    @property
    def has_files(self) -> bool:
        return any(self._paths)

    def current(self) -> ssl.SSLContext:
        """While a file is missing or half written, or the key does not match the certificate, the previous context."""
        loaded = self._loaded
        try:
            # A pipe can be read only once, which is left to _load().
            files = [pathlib.Path(path) for path in self._paths if path]
            contents = [file.read_bytes() for file in files if _is_regular(file)]
            if loaded is None or contents != loaded[0]:
                loaded = self._loaded = contents, self._load()
            self._unusable = False
        except OSError as error:
            if loaded is None or is_from_handler(error):
                raise
            if not self._unusable:
                logger.warning("keeping the previous certificates: %s", error)
            self._unusable = True
        return loaded[1]

    def _load(self) -> ssl.SSLContext:
        ca_file, cert_file, key_file = self._paths
        context = ssl.create_default_context(cafile=ca_file)
        # Nodes, curl and the command accept a CA without key usages, as a plain `openssl req -x509` makes it.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if cert_file:
            context.load_cert_chain(cert_file, key_file, password="")  # an encrypted key fails instead of prompting
        return context
