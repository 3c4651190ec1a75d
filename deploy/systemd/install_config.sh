#!/bin/sh
# Run by `meson install`: copies the configuration file $1 to $2, unless a file is there already.
set -eu
target=${DESTDIR:-}$2
if [ -e "$target" ] || [ -L "$target" ]; then
  echo "Keeping $target"
else
  echo "Installing $1 to $target"
  [ -n "${MESON_INSTALL_DRY_RUN:-}" ] || install -D -m 644 "$1" "$target"
fi
