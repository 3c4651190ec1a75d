"""Watches and writes for bench/watch.py, on plain sockets, so that one process can hold thousands."""
import base64
import json
import socket
import struct

import churn_nodes

TIMEOUT = 30


def connect(port: int) -> socket.socket:
    wire = socket.create_connection((churn_nodes.HOST, port), TIMEOUT)
    wire.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return wire


def read_until(wire: socket.socket, marker: bytes) -> bytes:
    received = b""
    while marker not in received:
        more = wire.recv(65536)
        if not more:
            raise churn_nodes.Stuck(f"the server closed the connection after {received[-400:]!r}")
        received += more
    return received


class Ouro:
    """One bucket, through server-sent events."""

    def __init__(self, watch_port: int, write_port: int, bucket: str) -> None:
        self.watch_port, self.write_port, self.bucket = watch_port, write_port, bucket

    def start_watch(self, prefix: str) -> socket.socket:
        wire = connect(self.watch_port)
        wire.sendall(f"GET /v1/watch/{self.bucket}?prefix={prefix} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        return wire

    @staticmethod
    def await_watch(wire: socket.socket) -> None:
        read_until(wire, b"event: cursor")

    def put_request(self, key: str) -> bytes:
        return (f"PUT /v1/kv/{self.bucket}/{key} HTTP/1.1\r\nHost: localhost\r\n"
                "Content-Length: 1\r\n\r\nv").encode()


class Etcd:
    """Watches use gRPC, each on its own connection, like those of Ouro. The one write uses the JSON gateway."""

    def __init__(self, watch_port: int, write_port: int) -> None:
        self.watch_port, self.write_port = watch_port, write_port

    def start_watch(self, prefix: str) -> socket.socket:
        def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:  # RFC 9113, 4.1
            return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload

        def short(value: bytes) -> bytes:  # a length below 128 is the same in HPACK and protobuf
            return bytes([len(value)]) + value

        fields = {":method": "POST", ":scheme": "http", ":path": "/etcdserverpb.Watch/Watch",
                  ":authority": "localhost", "content-type": "application/grpc", "te": "trailers"}
        block = b"".join(b"\0" + short(name.encode()) + short(value.encode()) for name, value in fields.items())
        start = prefix.encode()
        end = start[:-1] + bytes([start[-1] + 1])
        request = b"\x0a" + short(b"\x0a" + short(start) + b"\x12" + short(end))  # create_request {key, range_end}
        data, headers, settings = 0, 1, 4
        wire = connect(self.watch_port)
        wire.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0, 0))
        wire.recv(65536)  # the server's settings, which the next frame acknowledges
        wire.sendall(frame(settings, 1, 0) + frame(headers, 4, 1, block)
                     + frame(data, 0, 1, struct.pack(">BI", 0, len(request)) + request))
        return wire

    @staticmethod
    def await_watch(wire: socket.socket) -> None:
        read_until(wire, b"\x18\x01")  # created: true

    @staticmethod
    def put_request(key: str) -> bytes:
        body = json.dumps({"key": base64.b64encode(key.encode()).decode(), "value": "dg=="})
        return f"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
