#!/usr/bin/env python3
"""Writes a C++ file that has api/openapi.yaml as it is and as JSON: embed_openapi.py YAML OUTPUT."""
import json
import pathlib
import sys

import yaml

# Compilers need not take longer literals in one piece (C++ [implimits] names 65536 characters).
PIECE = 15000


def literal(name, text):
    pieces = [text[at:at + PIECE] for at in range(0, len(text), PIECE)]
    lines = [f'R"~~~({piece})~~~"' for piece in pieces]
    return f"constexpr std::string_view {name} =\n" + "\n".join(lines) + ";\n"


def refuse_repeated_keys(node):
    """Of a key that stands twice some readers take the last, and others nothing at all."""
    if isinstance(node, yaml.MappingNode):
        names = [key.value for key, _ in node.value]
        for key, value in node.value:
            if names.count(key.value) > 1:
                sys.exit(f"line {key.start_mark.line + 1}: {key.value} stands here twice")
            refuse_repeated_keys(value)
    elif isinstance(node, yaml.SequenceNode):
        for each in node.value:
            refuse_repeated_keys(each)


def main():
    source, output = map(pathlib.Path, sys.argv[1:])
    text = source.read_text()
    refuse_repeated_keys(yaml.compose(text))
    document = yaml.safe_load(text)
    del document["x-shared"]  # only there to be repeated by the YAML
    compact = json.dumps(document, separators=(",", ":"), ensure_ascii=False) + "\n"
    output.write_text(f"""// Made by scripts/embed_openapi.py of api/openapi.yaml.
#include "api/admin/openapi.hpp"

namespace ouro::api {{
namespace {{
{literal("yaml", text)}
{literal("json", compact)}
}}  // namespace

std::string_view openapi_yaml() {{ return yaml; }}
std::string_view openapi_json() {{ return json; }}

}}  // namespace ouro::api
""")


if __name__ == "__main__":
    main()
