#!/usr/bin/env bash
# Prints the path of a release's binary, building it from git history if necessary.
#
# usage: tests/compat/build_release.sh 0.1.0|0.2.0|0.3.0|0.4.0|0.5.0|0.6.0|0.7.0
#
#   0.1.0                X.Y.Z
#   OURO_RELEASE_BINARY  OURO_RELEASE_X_Y_Z_BINARY  use this binary and build nothing
#   OURO_RELEASE_CACHE   OURO_RELEASE_X_Y_Z_CACHE   where to build [build-release-COMMIT in the repository]
set -euo pipefail

fail() {
  echo "error: $1" >&2
  exit 1
}

unity=(-Dunity=on -Dunity_size=8) # from 0.3.0 on, a release configures its own units
case "${1:-}" in
  0.1.0) commit=12cd77fde7f6d49cf7e1bb65de5ff7d0e91aa925 prefix=OURO_RELEASE ;;
  0.2.0) commit=10838d4580201c888a69c2bc08c3521ed39b2766 prefix=OURO_RELEASE_0_2_0 ;;
  0.3.0) commit=f813742980022db1e4b10c57dd0e57c6e6c6e12b prefix=OURO_RELEASE_0_3_0 unity=() ;;
  0.4.0) commit=d3fe6dc6789809230757931169f893959382652a prefix=OURO_RELEASE_0_4_0 unity=() ;;
  0.5.0) commit=0e71d6cebd78d1a2a6a55b392a73678f01cdefb8 prefix=OURO_RELEASE_0_5_0 unity=() ;;
  0.6.0) commit=ff7e22db19b681302e4ef73376dc37f58c0954a1 prefix=OURO_RELEASE_0_6_0 unity=() ;;
  0.7.0) commit=cd02f5327cab5d8b03306151540dd7435de971a3 prefix=OURO_RELEASE_0_7_0 unity=() ;;
  *) fail "the argument must be a release, 0.1.0, 0.2.0, 0.3.0, 0.4.0, 0.5.0, 0.6.0 or 0.7.0, and is '${1:-}'" ;;
esac
binary_variable=${prefix}_BINARY
cache_variable=${prefix}_CACHE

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
  # A released commit cannot be changed to satisfy a newer compiler, so it gets the one that it was released with.
  echo "g++-12 compiles the earlier releases" | ensure_packages
  ensure_toolchain
  [ -f "$cache/build/build.ninja" ] ||
    CXX=${CXX:-ccache g++-12} meson setup "$cache/build" "$cache/source" "${unity[@]}" -Dwerror=false
  ninja -C "$cache/build" -j "$(default_jobs)" ouro
  cp "$cache/build/ouro" "$cache/ouro.partial"
  mv "$cache/ouro.partial" "$cache/ouro"
}

if [ ! -x "$cache/ouro" ]; then
  echo "Building ${commit:0:7} in $cache; this takes several minutes, once." >&2
  build >&2
fi
echo "$cache/ouro"
