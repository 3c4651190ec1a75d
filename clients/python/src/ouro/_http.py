"""One HTTP/1.1 exchange on a Stream (RFC 9112). The standard library has no HTTP client for asyncio."""
import re
import zlib
from dataclasses import dataclass

from ._runtime import Limit, Stream, StreamError
from ._warnings import report_warning
from ._wire import to_text

HEAD_BYTES_MAX = 256 << 10  # a value's metadata comes as headers
BODY_BYTES_MAX = 512 << 20  # a key's siblings can have 48 MiB, and JSON escapes a byte with up to six
HEADER_NAME = re.compile(r"[-\w!#$%&'*+.^`|~]+", re.ASCII)
CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
STATUS_LINE = re.compile(rb"HTTP/1\.([01]) (\d{3})(?: .*)?")
CONTENT_LENGTH = re.compile(r"[0-9]{1,18}")
KEEP_ALIVE_TIMEOUT = re.compile(r"timeout=([0-9]{1,9})")
IDLE_SECONDS_MAX = 55  # what a node announces; many proxies close after 60
CHUNK_SIZE = re.compile(rb"([0-9a-fA-F]{1,16})[ \t]*(?:;.*)?")


@dataclass(frozen=True)
class HttpResponse:
    status: int
    headers: dict[str, str]  # names in lower case
    body: bytes
    reusable: bool  # the connection can take another request

    @property
    def idle_seconds(self) -> int:
        """How long the connection may be idle now. Later, a NAT may have dropped it silently."""
        announced = KEEP_ALIVE_TIMEOUT.search(self.headers.get("keep-alive", ""))
        return min(int(announced[1]) if announced else IDLE_SECONDS_MAX, IDLE_SECONDS_MAX) if self.reusable else 0


def encode_request(method: str, target: str, headers: dict[str, str], body: bytes | None) -> bytes:
    """`target` is percent-encoded. Header values are sent as UTF-8. Raises ValueError."""
    lines = [f"{method} {target} HTTP/1.1", "Accept-Encoding: identity", "User-Agent: ouro-client"]
    for name, value in headers.items():
        if not HEADER_NAME.fullmatch(name) or CONTROL.search(value):
            raise ValueError(f"the header {name!r} has an invalid name, or a control character in its value")
        lines.append(f"{name}: {value}")
    if body is not None or method in ("PUT", "POST"):
        lines.append(f"Content-Length: {len(body or b'')}")
    return "\r\n".join([*lines, "", ""]).encode(errors="surrogateescape") + (body or b"")


class _Reader:
    def __init__(self, stream: Stream, limit: Limit) -> None:
        self._stream, self._limit, self.buffer = stream, limit, bytearray()

    async def until(self, delimiter: bytes) -> bytes:
        """Consumes the delimiter too."""
        while (size := self.buffer.find(delimiter, 0, HEAD_BYTES_MAX)) < 0:
            if len(self.buffer) >= HEAD_BYTES_MAX:
                raise StreamError("the response's head is too large")
            await self._require_more()
        return (await self.exactly(size + len(delimiter)))[:size]

    async def exactly(self, size: int) -> bytes:
        _check_size(size)
        while len(self.buffer) < size:
            await self._require_more()
        data = bytes(self.buffer[:size])
        del self.buffer[:size]
        return data

    async def chunks(self) -> bytes:
        body = bytearray()
        while line := CHUNK_SIZE.fullmatch(await self.until(b"\r\n")):
            if not (size := int(line[1], 16)):
                self.buffer[:0] = b"\r\n"  # with or without trailers, an empty line follows
                await self.until(b"\r\n\r\n")
                return bytes(body)
            _check_size(len(body) + size)
            body += await self.exactly(size)
            if await self.until(b"\r\n"):
                break
        raise StreamError("the response has an invalid chunk")

    async def rest(self) -> bytes:
        while data := await self._stream.receive(self._limit):
            self.buffer += data
            _check_size(len(self.buffer))
        return bytes(self.buffer)

    async def _require_more(self) -> None:
        if not (data := await self._stream.receive(self._limit)):
            raise StreamError("the connection was closed before the response was complete")
        self.buffer += data


def _check_size(size: int) -> None:
    if size > BODY_BYTES_MAX:
        raise StreamError("the response is too large")


def _decoded(body: bytes, coding: str) -> bytes:
    """Some proxies compress although the request does not allow it. The result must never pass for the value."""
    if not body or coding in ("", "identity"):
        return body
    if coding not in ("gzip", "x-gzip", "deflate"):
        raise StreamError("the response has an unsupported Content-Encoding")
    inflater = zlib.decompressobj(zlib.MAX_WBITS | 32)  # detects the header of either format
    try:
        plain = inflater.decompress(body, BODY_BYTES_MAX + 1)
    except zlib.error as error:
        raise StreamError("the response cannot be decompressed") from error
    _check_size(len(plain))
    if not inflater.eof or inflater.unused_data:
        raise StreamError("the response cannot be decompressed")
    return plain


async def _read_response(reader: _Reader, status: int, lines: list[bytes], reusable: bool) -> HttpResponse:
    """Reads on after the final head, which has the header `lines`."""
    parts = [to_text(line).partition(":") for line in lines]
    fields = [(name.lower(), value.strip(" \t")) for name, _, value in parts]
    headers, lengths = dict(fields), {value for name, value in fields if name == "content-length"}
    for name, value in fields:
        if name == "ouro-warning":
            report_warning(value)
    if status in (204, 304):
        body = b""
    elif "transfer-encoding" in headers:
        if headers["transfer-encoding"].lower() != "chunked":
            raise StreamError("the response has an unsupported Transfer-Encoding")
        body = await reader.chunks()
    elif not lengths:
        body, reusable = await reader.rest(), False
    elif len(lengths) == 1 and CONTENT_LENGTH.fullmatch(headers["content-length"]):
        body = await reader.exactly(int(headers["content-length"]))
    else:
        raise StreamError("the response has an invalid Content-Length")
    body = _decoded(body, headers.get("content-encoding", "").lower())
    closes = "close" in headers.get("connection", "").lower()
    return HttpResponse(status, headers, body, reusable and not closes and not reader.buffer)


async def exchange(stream: Stream, request: bytes, sending: Limit, receiving: Limit) -> HttpResponse:
    """Passes over interim (1xx) responses, also during the upload. Raises StreamError or Stopped."""
    reader, unsent, may_send, head_bytes = _Reader(stream, receiving), memoryview(request), True, 0
    while head_bytes < HEAD_BYTES_MAX:
        if unsent and may_send and not reader.buffer:
            try:
                unsent = unsent[await stream.send(unsent, sending):]
            except StreamError as error:
                if error.code != "connection_lost":
                    raise
                may_send = False  # the server may have rejected the request, or the certificate, without reading on
        head = await reader.until(b"\r\n\r\n")
        first, *lines = head.split(b"\r\n")
        if not (start := STATUS_LINE.fullmatch(first)):
            raise StreamError("the response is not HTTP/1.1")
        if (status := int(start[2])) >= 200:
            return await _read_response(reader, status, lines, not unsent and start[1] == b"1")
        head_bytes += len(head)
    raise StreamError("the response's head is too large")
