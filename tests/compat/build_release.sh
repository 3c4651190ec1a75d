#!/usr/bin/env bash
# Prints the path of the previous release's binary, building it from git history if necessary.
#
# usage: tests/compat/build_release.sh 0.8.0
#
#   OURO_RELEASE_0_8_0_BINARY  use this binary and build nothing
#   OURO_RELEASE_0_8_0_CACHE   where to build [build-release-COMMIT in the repository]
set -euo pipefail

fail() {
  echo "error: $1" >&2
  exit 1
}

version=0.8.0
commit=9e93b43470670712a20094e381a5f771184dc0b0
[ "${1:-}" = "$version" ] || fail "the argument must be the previous release, $version, and is '${1:-}'"
binary_variable=OURO_RELEASE_${version//./_}_BINARY
cache_variable=OURO_RELEASE_${version//./_}_CACHE

binary=${!binary_variable:-}
if [ -n "$binary" ]; then
  if [ ! -f "$binary" ] || [ ! -x "$binary" ]; then
    fail "$binary_variable is not an executable file: $binary"
  fi
  realpath "$binary"
  exit
fi

root=$(realpath "$(dirname "$0")/../..")
cache=$(realpath -m "${!cache_variable:-$root/build-release-${commit:0:7}}")

# Each step moves its result into place last, so an interrupted run resumes where it stopped.
build() {
  # shellcheck source=/dev/null
  . "$root/scripts/packages.sh"
  if [ ! -d "$cache/source" ]; then
    git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null ||
      fail "commit ${commit:0:7} is not in this checkout: run 'git fetch --unshallow', or set $binary_variable"
    mkdir -p "$cache/source.partial"
    git -C "$root" archive "$commit" | tar -x -C "$cache/source.partial"
    mv "$cache/source.partial" "$cache/source"
  fi
  ensure_toolchain
  # A released commit cannot be changed to satisfy the warnings of a newer compiler.
  [ -f "$cache/build/build.ninja" ] || meson setup "$cache/build" "$cache/source" -Dwerror=false
  ninja -C "$cache/build" -j "$(default_jobs)" ouro
  cp "$cache/build/ouro" "$cache/ouro.partial"
  mv "$cache/ouro.partial" "$cache/ouro"
}

if [ ! -x "$cache/ouro" ]; then
  echo "Building ${commit:0:7} in $cache; this takes several minutes, once." >&2
  build >&2
fi
echo "$cache/ouro"
