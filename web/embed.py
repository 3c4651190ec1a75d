#!/usr/bin/env python3
"""Writes the dashboard's page into a C++ file: embed.py OUTPUT.cpp [PAGE.html]. No page: an empty one.

The same page gives the same bytes on every machine.
"""
import base64
import gzip
import hashlib
import pathlib
import re
import sys

PIECE = 16 * 1024  # bytes of one literal: some compilers have limits


def literal(data: bytes) -> str:
    """`data` as string literals, one a line. Octal escapes end after three digits, unlike others."""
    plain = {byte for byte in range(32, 127)} - set(b'"\\?')
    text = "".join(chr(byte) if byte in plain else f"\\{byte:03o}" for byte in data)
    pieces = re.findall(r"(?:\\\d{3}|[^\\]){1,%d}" % PIECE, text)
    return "\n".join(f'    "{piece}"' for piece in pieces) or '    ""'


def hashes(page: str, element: str) -> str:
    """What a Content-Security-Policy calls the page's inline elements of that name."""
    found = re.findall(rf"<{element}\b[^>]*>(.*?)</{element}>", page, re.S)
    digests = [base64.b64encode(hashlib.sha256(text.encode()).digest()).decode() for text in found]
    return " ".join(f"'sha256-{digest}'" for digest in digests) or "'none'"


def source(page: bytes) -> str:
    packed = gzip.compress(page, 9, mtime=0) if page else b""
    text = page.decode()
    values = {
        "html": page, "gzip": packed,
        "etag": hashlib.sha256(page).hexdigest()[:20].encode(),
        "scripts": hashes(text, "script").encode(), "styles": hashes(text, "style").encode(),
    }
    arrays = "\n".join(f"constexpr char {name}[] =\n{literal(data)};" for name, data in values.items())
    fields = ", ".join(f"{{{name}, sizeof {name} - 1}}" for name in values)
    return f"""// Made by web/embed.py.
#include "api/admin/dashboard.hpp"

namespace ouro::api {{
namespace {{
{arrays}
constexpr DashboardPage page{{{fields}}};
}}  // namespace

const DashboardPage& dashboard_page() {{ return page; }}

}}  // namespace ouro::api
"""


def main(output: str, page: str = "") -> None:
    pathlib.Path(output).write_text(source(pathlib.Path(page).read_bytes() if page else b""))


if __name__ == "__main__":
    main(*sys.argv[1:])
