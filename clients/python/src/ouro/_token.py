"""The bearer token of a client: a fixed one, or the current content of a file."""
import os
import pathlib
import re
import stat

from ._runtime import is_from_handler, logger

TOKEN = re.compile(rb"[!-~]{1,24576}")
FILE_BYTES_MAX = 1 << 20


def _read(path: str) -> str:
    """Raises OSError or ValueError, neither of which quotes the content."""
    nonblocking = getattr(os, "O_NONBLOCK", 0)  # opening a FIFO must not wait for a writer
    with open(path, "rb", opener=lambda name, flags: os.open(name, flags | nonblocking)) as file:
        status = os.fstat(file.fileno())
        if not stat.S_ISREG(status.st_mode) or status.st_size > FILE_BYTES_MAX:
            raise ValueError(f"the token file {path} must be a regular file of at most 1 MiB")
        content = file.read().strip()
    if not TOKEN.fullmatch(content):
        raise ValueError(f"the token file {path} must contain one token and nothing else")
    return content.decode()


class TokenSource:
    """Reads its file for each request, because neither a timestamp nor an inode shows every change. Thread-safe."""

    def __init__(self, token: str | None, file: str | os.PathLike[str] | None) -> None:
        if token and file:
            raise ValueError("token and token_file exclude each other")
        self._path = str(pathlib.Path(file).absolute()) if file else ""  # its symbolic links stay unresolved
        self._latest = self._accepted = _read(self._path) if file else (token or "").strip()
        self._unusable = False

    def current(self) -> str:
        """Empty if there is none. While the file is missing or holds no token, the one that it held before."""
        if self._path:
            try:
                self._latest, self._unusable = _read(self._path), False
            except (OSError, ValueError) as error:
                if is_from_handler(error):
                    raise
                if not self._unusable:
                    logger.warning("keeping the previous token: %s", error)
                self._unusable = True
        return self._latest

    def note_accepted(self, token: str) -> None:
        self._accepted = token

    def alternative_to(self, rejected: str) -> str | None:
        """A newer token, or else the last accepted one: the file may be half written, or its token not yet known."""
        return next((token for token in (self.current(), self._accepted) if token != rejected), None)
