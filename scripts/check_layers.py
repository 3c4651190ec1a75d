#!/usr/bin/env python3
"""Fails when a layer includes or links what it may not see. The table is the architecture."""
import dataclasses
import pathlib
import re
import sys

import cpp_source


@dataclasses.dataclass(frozen=True)
class Layer:
    """below: layers it may include and link. others: beginnings of third-party headers it may
    include, besides the standard library. narrow: the same, only in files whose name matches."""
    below: tuple = ()
    others: tuple = ()
    narrow: tuple = ()


CORE = ("base", "ring", "engine", "runtime", "src/json")
JSON = (r".*json.*", ("nlohmann/",))
CODING = (r"content_coding.*|aws_response", ("zlib.h", "zstd.h"))
DIGEST = (r"digest", ("openssl/evp.h",))
ASIO = ("boost/asio/", "boost/system/")
RESULT = ("boost/system/",)

LAYERS = {
    "base": Layer(others=RESULT + ("xxhash.h",), narrow=((r"aead|sha256", ("openssl/",)),)),
    "ring": Layer(("base",), RESULT),
    "engine": Layer(("base",), RESULT + ("lz4",)),
    "runtime": Layer(("base",), ASIO, ((r"frame_compression", ("lz4",)),)),
    "net": Layer(("base", "runtime"), ("boost/", "curl/", "openssl/")),
    "sim": Layer(("base", "runtime"), ASIO),
    "src/libraries": Layer(others=("fmt/", "spdlog/", "toml++/")),
    "src/json": Layer(("base",), ("boost/container/small_vector.hpp",)),
    "src/raft": Layer(("base", "engine", "runtime"), ASIO),
    "src/cluster": Layer(CORE + ("src/raft",), ASIO + ("fmt/", "boost/container/small_vector.hpp")),
    "src/kv": Layer(CORE + ("src/cluster", "src/raft"), ASIO + ("fmt/", "boost/container/small_vector.hpp"),
                    ((r"case_folding", ("unicode/",)),)),
    "src/dynamodb": Layer(CORE + ("src/cluster", "src/raft", "src/kv"), ("fmt/",)),
    "src/strong": Layer(CORE + ("src/cluster", "src/raft", "src/kv", "src/dynamodb"), ASIO + ("fmt/",)),
    "src/security": Layer(CORE + ("src/cluster", "src/raft"), ASIO + ("fmt/",),
                          ((r"token|public_key", ("openssl/",)), JSON)),
    "src/api": Layer(CORE + ("src/cluster", "src/raft", "src/kv", "src/dynamodb", "src/strong", "src/security"),
                     ASIO + ("fmt/",), (JSON, CODING, DIGEST)),
    "src/client": Layer(("base", "runtime", "net"), ASIO + ("fmt/", "nlohmann/", "ouro/sdk/"),
                        ((r"tls_channel", ("openssl/",)),)),
    "include": Layer(("base", "engine", "runtime", "net"), RESULT + ("ouro/sdk/",)),
    "examples": Layer(others=("ouro/",)),
}
DATABASE = ("src/cluster", "src/raft", "src/kv", "src/dynamodb", "src/strong", "src/security", "src/api")
LAYERS["src/node"] = Layer(CORE + ("net",) + DATABASE, ASIO + ("fmt/", "spdlog/"))
LAYERS["src/backup"] = Layer(("base", "runtime", "net", "src/client"),
                             RESULT + ("fmt/", "nlohmann/", "openssl/", "zstd.h", "expat.h"))
LAYERS["src/server"] = Layer(CORE + ("net",) + DATABASE + ("src/client", "src/node"),
                             ("toml++/", "nlohmann/", "spdlog/", "fmt/", "gperftools/") + ASIO)
LAYERS["src/cli"] = Layer(
    CORE + ("net",) + DATABASE + ("src/client", "src/backup", "src/node", "src/server"),
    ("CLI/", "nlohmann/", "fmt/", "ouro/sdk/", "boost/unordered/") + ASIO,
    ((r"export_folder", ("openssl/evp.h",)), (r"text_input", ("unicode/ucnv.h",))))


def in_order(*folders):
    """A table in which each folder may include those before it, and the top level all of them."""
    return {folder: folders[:at] for at, folder in enumerate((*folders, ""))}


KV_CORE = ("model", "flow", "wire", "storage", "replica")
ENGINE_SHARED = ("", "common")
ENGINE_FILES = ENGINE_SHARED + ("wal", "memtable", "table", "value")
# Within a layer: folder -> the other folders that it may include. "" is the layer's top level.
FOLDERS = {
    "src/kv": {
        "model": (),
        "flow": ("model",),
        "wire": ("model",),
        "storage": ("model", "flow", "wire"),
        "replica": ("model", "flow", "storage"),
        "transfer": KV_CORE,
        "hints": KV_CORE + ("transfer",),
        "archive": KV_CORE,
        "coordinator": KV_CORE + ("hints", "archive"),
        "repair": KV_CORE + ("transfer", "hints"),
        "maintenance": KV_CORE + ("hints", "repair"),
        "rebuild": KV_CORE + ("transfer", "hints", "coordinator", "repair", "maintenance"),
        "scan": KV_CORE + ("hints", "archive"),
        "backup": KV_CORE + ("hints", "scan"),
        "feed": KV_CORE + ("scan", "backup"),
        "": KV_CORE + ("transfer", "hints", "coordinator", "repair", "scan", "feed", "backup"),
    },
    "engine": {
        "": (),
        "common": ("",),
        "wal": ENGINE_SHARED,
        "memtable": ENGINE_SHARED,
        # Table files point into value files, and both are opened through the TableStore.
        "table": ENGINE_SHARED + ("value",),
        "value": ENGINE_SHARED + ("table",),
        "version": ENGINE_FILES,
        "compaction": ENGINE_SHARED + ("memtable", "table", "value", "version"),
        "db": ENGINE_FILES + ("version", "compaction"),
        "offline": ENGINE_FILES + ("version", "compaction", "db"),
        "encryption": ENGINE_SHARED + ("wal", "table", "offline"),
    },
    "src/strong": {
        "": (),
        "host": ("",),
        "routing": ("", "host"),
        "model": ("",),
        "leader": ("", "model"),
        "service": ("", "model", "leader"),
    },
    "net": in_order("os", "disk", "tls", "peer", "http"),
    "src/api": in_order("usage", "http", "data", "admin", "strong", "keys", "monitoring", "dynamodb", "backup",
                        "access"),
    "src/cluster": in_order("state", "swim", "relay", "apply", "planning"),
}
# Public headers keep their released paths and count as part of a folder.
PUBLIC = {"src/kv/coordinator.hpp": "model", "src/kv/request.hpp": "model", "src/kv/journey.hpp": "model"}

# These reach real clocks, sockets, files or threads behind the simulator's back.
REAL_WORLD = re.compile(
    r"boost/asio/(ip|local|posix|ssl)/|boost/asio/(.*timer|.*thread_pool|signal_set|io_context|.*file)\.hpp"
    r"|(thread|future|filesystem|fstream|iostream|unistd\.h|fcntl\.h|signal\.h|spawn\.h|pthread\.h"
    r"|sys/.*|netinet/.*|arpa/.*|netdb\.h)$")
REAL = ("net", "src/server", "src/cli", "src/client", "src/backup", "examples")
# Memory is not the outside world: no run depends on it.
MEMORY = (("base/pages.cpp", "sys/mman.h"), ("base/pages.cpp", "unistd.h"))
# Each costs seconds in every file that includes it.
EVERYTHING = re.compile(r"boost/(asio|beast)\.hpp$")

INCLUDE = re.compile(r'^\s*#\s*include\s*(["<])([^">]+)[">]', re.M)
OWN = {layer.removeprefix("src/"): layer for layer in LAYERS}
# The Meson variables of the layers. `json` is the third-party library.
LINKED = {"own_json" if name == "json" else name: layer for name, layer in OWN.items()}


def include_problem(layer: str, path: pathlib.Path, quote: str, header: str):
    """Why `path` of `layer`, relative to the root, may not include `header`; None if it may."""
    rules = LAYERS[layer]
    first = header.split("/")[0]
    if quote == '"' and first in OWN and "/" in header:
        if OWN[first] == layer or OWN[first] in rules.below:
            return inner_problem(layer, path, header)
        return f"{layer} may not see {OWN[first]}"
    if EVERYTHING.match(header):
        return "name the parts that are needed instead"
    if REAL_WORLD.match(header) and layer not in REAL and (str(path), header) not in MEMORY:
        return "only " + ", ".join(REAL) + " may touch the real world"
    if header.startswith(rules.others):
        return None
    for pattern, headers in rules.narrow:
        if header.startswith(headers) or header.endswith(headers):
            return None if re.fullmatch(pattern, path.stem) else f"only files named {pattern} may"
    if quote == "<" and re.fullmatch(r"[a-z0-9_]+|(sys|netinet|arpa)/\w+\.h|[a-z]+\.h|emmintrin\.h", header):
        return None  # the standard library and the system's
    return f"{layer} may not use it"


def folder_of(layer: str, name: str) -> str:
    """The folder of FOLDERS[layer] that holds the file `name`, which is relative to the root."""
    parts = name.removeprefix(layer + "/").split("/")
    return PUBLIC.get(name, parts[0] if len(parts) > 1 else "")


def inner_problem(layer: str, path: pathlib.Path, header: str):
    """Why `path` may not include `header` of its own layer; None if it may."""
    if layer not in FOLDERS or OWN[header.split("/")[0]] != layer:
        return None
    own = folder_of(layer, path.as_posix())
    other = folder_of(layer, layer + "/" + header.split("/", 1)[1])
    if own not in FOLDERS[layer]:
        return f"{layer}/{own} is not in the table of scripts/check_layers.py"
    if other == own or other in FOLDERS[layer][own]:
        return None
    return f"{layer}/{own} may not see {layer}/{other}"


def folder_problems(root: pathlib.Path):
    """Folders with code that the table does not name."""
    places = [path for path in root.iterdir() if path.is_dir() and path.name != "src"]
    places += [path for path in (root / "src").glob("*") if path.is_dir()]
    for place in places:
        name = str(place.relative_to(root))
        beside = name.startswith((".", "build", "tests", "bench", "subprojects"))
        if name not in LAYERS and not beside and any(place.rglob("*.[ch]pp")):
            yield f"{name}: this layer is not in the table of scripts/check_layers.py"
    yield from (f"{path.relative_to(root)}: code belongs to a layer's folder"
                for path in (root / "src").glob("*.[ch]pp"))


def test_problems(root: pathlib.Path):
    """Tests may see everything, but know one way to Catch2."""
    for path in cpp_source.files(root, "tests"):
        for _, header in INCLUDE.findall(path.read_text()):
            direct = header.startswith("catch2/") and path.parent.name != "support"
            if direct or EVERYTHING.match(header):
                yield f"{path.relative_to(root)}: may not include {header}"


def link_problems(root: pathlib.Path):
    """A layer's library may link only libraries of layers it may include."""
    for layer in LINKED.values():
        build = root / layer / "meson.build"
        if not build.exists():
            continue
        text = re.sub(r"#.*|(?<=\w)\[[^\]]*\]", "", build.read_text())  # without comments and subscripts
        for listed in re.findall(r"dependencies\s*:\s*(\[[^\]]*\]|\w+)", text):
            for name in re.findall(r"\w+", listed):
                linked = LINKED.get(name)
                if linked and linked != layer and linked not in LAYERS[layer].below:
                    yield f"{build.relative_to(root)}: {layer} may not link {linked}"


def table_problems():
    """The table itself has no cycle and names only layers."""
    for name, layer in LAYERS.items():
        for lower in layer.below:
            if lower not in LAYERS:
                yield f"table: {name} names {lower}, which is no layer"
            elif name in LAYERS[lower].below or not set(LAYERS[lower].below) <= set(layer.below):
                yield f"table: {name} sees {lower}, but not all that {lower} sees"


def main(root: pathlib.Path) -> int:
    problems = [*table_problems(), *folder_problems(root), *test_problems(root), *link_problems(root)]
    count = 0
    for layer in LAYERS:
        for path in cpp_source.files(root, layer):
            count += 1
            for quote, header in INCLUDE.findall(path.read_text()):
                reason = include_problem(layer, path.relative_to(root), quote, header)
                if reason:
                    problems.append(f"{path.relative_to(root)}: may not include {header}: {reason}")
    return cpp_source.report(
        problems, f"{len(LAYERS)} layers, {count} files, no forbidden include or link")


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1])))
