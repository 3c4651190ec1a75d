#!/usr/bin/env bash
# Prints the path of the previous release's binary, building it from git history if necessary.
#
#   OURO_RELEASE_BINARY  use this binary and build nothing
#   OURO_RELEASE_CACHE   where to build [build-release-12cd77f in the repository]
set -euo pipefail

commit=12cd77fde7f6d49cf7e1bb65de5ff7d0e91aa925 # 0.1.0

fail() {
  echo "error: $1" >&2
  exit 1
}

if [ -n "${OURO_RELEASE_BINARY:-}" ]; then
  if [ ! -f "$OURO_RELEASE_BINARY" ] || [ ! -x "$OURO_RELEASE_BINARY" ]; then
    fail "OURO_RELEASE_BINARY is not an executable file: $OURO_RELEASE_BINARY"
  fi
  realpath "$OURO_RELEASE_BINARY"
  exit
fi

root=$(realpath "$(dirname "$0")/../..")
cache=$(realpath -m "${OURO_RELEASE_CACHE:-$root/build-release-${commit:0:7}}")

# Each step moves its result into place last, so an interrupted run resumes where it stopped.
build() {
  # shellcheck source=/dev/null
  . "$root/scripts/packages.sh"
  if [ ! -d "$cache/source" ]; then
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
      fail "commit ${commit:0:7} is not in this checkout: run 'git fetch --unshallow', or set OURO_RELEASE_BINARY"
    mkdir -p "$cache/source.partial"
    git -C "$root" archive "$commit" | tar -x -C "$cache/source.partial"
    mv "$cache/source.partial" "$cache/source"
  fi
  # A released commit cannot be changed to satisfy a newer compiler's warnings.
  [ -f "$cache/build/build.ninja" ] ||
    meson setup "$cache/build" "$cache/source" -Dunity=on -Dunity_size=8 -Dwerror=false
  ninja -C "$cache/build" -j "$(default_jobs)" ouro
  cp "$cache/build/ouro" "$cache/ouro.partial"
  mv "$cache/ouro.partial" "$cache/ouro"
}

if [ ! -x "$cache/ouro" ]; then
  echo "Building ${commit:0:7} in $cache; this takes several minutes, once." >&2
  build >&2
fi
echo "$cache/ouro"
