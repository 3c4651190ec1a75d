# Which packages Ouro needs on which system, and how they are installed. Sourced by the other scripts.
#
# All lists were checked on Debian 12, and those of the build and the core tests on Debian 13. The names
# for Ubuntu 24.04 are from its package lists and were not built on.
# shellcheck shell=bash

# Prints debian-12, debian-13, ubuntu-24.04, or what the machine calls itself.
system_name() (
  [ -r /etc/os-release ] && . /etc/os-release
  printf '%s-%s\n' "${ID:-unknown}" "${VERSION_ID:-unknown}"
)

# Prints "package reason" lines: what a build needs.
build_packages() {
  cat <<'LIST'
libc6-dev the C library's headers
binutils assembles and archives
ninja-build runs the build
pkg-config finds the libraries
ca-certificates verifies the package indexes
ccache makes rebuilding fast
lld links several times as fast as the default linker
protobuf-compiler generates the reference codec for the tests of the peer protocol
libprotobuf-dev that reference codec
liblz4-dev compresses tables
libxxhash-dev places keys and checks blocks
nlohmann-json3-dev JSON for everything but values
libcli11-dev the command line
libtomlplusplus-dev configuration files
libfmt-dev text formatting
libspdlog-dev logs
zlib1g-dev gzip on the way to clients and from them
libzstd-dev zstd likewise
libgoogle-perftools-dev allocates memory quickly (tcmalloc)
libssl-dev TLS, encryption and digests
libcurl4-openssl-dev the HTTP client of the command line, backups and trace export
libexpat1-dev reads the XML of S3 responses
libicu-dev case folding for indexes
catch2 unit tests
LIST
  case "$1" in
    debian-12) echo "libboost1.81-dev event loops and HTTP parsing (Debian 12's default, 1.74, is too old)" ;;
    *) echo "libboost-dev event loops and HTTP parsing (1.81 or later)" ;;
  esac
}

# Prints "package reason" lines: what the default run of scripts/test needs beyond that.
core_packages() {
  echo "curl talks to the servers under test"
  echo "jq reads JSON in the manual's examples"
  echo "openssl makes and checks certificates in tests"
}

# Prints "package reason" lines: what the other stages need beyond those.
test_packages() {
  echo "clang-22 the second compiler"
  echo "libclang-rt-22-dev its sanitizers, and fuzzing"
  echo "git lists the files to lint, and holds the previous release"
  command -v node >/dev/null ||
    printf '%s\n' "nodejs checks the contract and builds the dashboard" "npm fetches what these need"
}

# Prints "package reason" lines: what the stage lint needs beyond the tests.
lint_packages() {
  case "$1" in
    debian-12 | ubuntu-24.04) echo "clang-format-14 decides the formatting" ;;
  esac
  echo "clang-tidy-22 lints C++"
  echo "shellcheck lints shell scripts"
  echo "mkdocs builds the manual as a site"
}

# Prints "package reason" lines: what the tests of the dashboard need. Building Ouro needs none of it.
web_packages() {
  echo "chromium looks at the dashboard"
}

# Prints "package reason" lines: what the tests of packaging and deployment need.
deploy_packages() {
  echo "mmdebstrap creates a minimal Debian root"
  echo "buildah builds the container image"
  echo "lintian checks the Debian package"
  echo "iproute2 creates network namespaces"
  echo "procps finds process 1 of a booted root"
}

# Prints "package reason" lines: what bench/report needs beyond a build.
report_packages() {
  echo "curl configures the servers"
  echo "debian-archive-keyring verifies the package of etcd"
  echo "git names the measured commit"
  echo "iproute2 counts the traffic between nodes"
  echo "nftables splits a cluster"
  command -v npm >/dev/null || printf '%s\n' "nodejs runs dynalite" "npm fetches it"
}

# The same for its sections with Cassandra, which runs on no JDK later than 17. YCSB runs on the machine's JDK 25.
java_packages() {
  echo "libjemalloc2 is the allocator that Cassandra recommends"
  echo "openjdk-17-jre-headless runs Cassandra"
  command -v mvn >/dev/null || echo "maven fetches them"
}

# unpack_programs FOLDER PROGRAM...: puts programs on PATH whose packages, of the same names, start a
# service when they are installed. The packages are only unpacked into FOLDER.
unpack_programs() {
  local folder=$PWD/$1 program
  shift
  PATH=$PATH:$folder/usr/bin:$folder/usr/sbin
  for program in "$@"; do
    command -v "$program" >/dev/null && continue
    echo "Unpacking the package $program into $folder; it is not installed and starts no service."
    mkdir -p "$folder/lists/partial" "$folder/cache"
    (
      cd "$folder" || exit
      # Private package lists, so that this needs no root.
      own=(-qq -o "Dir::State::Lists=$folder/lists" -o "Dir::Cache=$folder/cache" -o APT::Sandbox::User="$(id -un)")
      { apt-get "${own[@]}" download "$program" 2>/dev/null ||
        { apt-get "${own[@]}" update && apt-get "${own[@]}" download "$program"; }; } &&
        dpkg-deb -x "$program"_*.deb . && rm "$program"_*.deb
    ) || return 1
  done
}

# unpack_from_debian_13 FOLDER PACKAGE: unpacks a package of Debian 13 into FOLDER, an absolute path.
# apt uses its configured mirror with private sources and lists, so the system's stay as they are.
unpack_from_debian_13() (
  local mirror own
  # shellcheck disable=SC2016  # apt expands it
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
  mkdir -p "$1/apt/lists/partial" && cd "$1/apt" || exit
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]" \
    "${mirror:-http://deb.debian.org/debian} trixie main" >sources.list
  own=(-qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$PWD/lists"
    -o "Dir::Cache=$PWD" -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)")
  apt-get "${own[@]}" update && apt-get "${own[@]}" download "$2/trixie" && dpkg -x "$2"_*.deb "$1" && rm -r "$1/apt"
)

# conda_packages FOLDER PACKAGE...: installs packages from conda-forge into FOLDER, unless they are there.
conda_packages() {
  local folder=$1
  shift
  [ ! -e "$folder/complete" ] || return 0
  if ! command -v micromamba >/dev/null; then
    echo "Install micromamba, which is needed to get $* from conda-forge." >&2
    return 1
  fi
  micromamba create --quiet --yes --prefix "$folder" --channel conda-forge "$@" ||
    { echo "micromamba could not install $* from conda-forge." >&2 && return 1; }
  touch "$folder/complete"
}

# Of "package reason" lines on standard input, those that are not installed.
missing_packages() {
  local package reason
  while read -r package reason; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q ' ok installed$' ||
      echo "$package $reason"
  done
}

# Installs what is missing of the "package reason" lines on standard input, after saying so. Fails,
# with what to do, on other systems, without the rights, and where installing would remove something.
ensure_packages() {
  local system wanted missing names as_root=()
  system=$(system_name)
  wanted=$(cat)
  case "$system" in
    debian-12 | debian-13 | ubuntu-24.04) ;;
    *)
      echo "$system is not known here; Debian 12, Debian 13 and Ubuntu 24.04 are." >&2
      echo "Install the equivalents of these, GCC $gcc_version and Python $python_version, then use Meson (see CONTRIBUTING.md):" >&2
      printf '%s\n' "$wanted" | sed 's/^/  /' >&2
      return 1
      ;;
  esac
  missing=$(printf '%s\n' "$wanted" | missing_packages)
  [ -n "$missing" ] || return 0

  echo "To be installed with apt-get:"
  printf '%s\n' "$missing" | sed 's/^\([^ ]*\) /  \1: /'
  if printf '%s\n' "$missing" | grep -q '^libboost1.81-dev ' &&
    dpkg-query -W -f='${Status}' libboost1.74-dev 2>/dev/null | grep -q '^install ok'; then
    echo "libboost1.74-dev is installed and cannot stay beside libboost1.81-dev." >&2
    echo "If nothing else here needs it: apt-get remove libboost1.74-dev, then run this again." >&2
    return 1
  fi
  if [ "$(id -u)" -ne 0 ]; then
    if ! command -v sudo >/dev/null; then
      echo "That needs root and there is no sudo. Run this again as root." >&2
      return 1
    fi
    as_root=(sudo)
  fi
  as_root+=(env DEBIAN_FRONTEND=noninteractive)
  names=$(printf '%s\n' "$missing" | cut -d' ' -f1)
  # One broken source fails the update, even if none of these packages comes from it.
  "${as_root[@]}" apt-get update -q || echo "apt-get update failed; trying the existing package lists." >&2
  # shellcheck disable=SC2086  # one argument per name
  "${as_root[@]}" apt-get install -y -q --no-remove --no-install-recommends $names
}

# The options with which every script configures a build, so that each reuses the others' objects.
# Warnings are errors only with Debian 12's libraries and the default compiler, which CI checks.
# shellcheck disable=SC2034
from_nothing=(-Dunity=on -Dunity_size=40)
if [ "$(system_name)" = debian-12 ] && [ -z "${CXX:-}${CXXFLAGS:-}" ]; then
  from_nothing+=(-Dwerror=true)
fi

# With these and -ffile-prefix-map (meson.build), ccache finds what a clone in another folder compiled.
CCACHE_BASEDIR=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
export CCACHE_BASEDIR CCACHE_NOHASHDIR=1
# ccache splits this setting at spaces and expands variables in it. A prefix of the user's, such as distcc, stays.
if [[ $CCACHE_BASEDIR != *[[:space:]$]* && -z $(ccache --get-config prefix_command 2>/dev/null) ]]; then
  export CCACHE_PREFIX=$CCACHE_BASEDIR/scripts/with_tcmalloc
fi

# shellcheck source=scripts/toolchain.sh
. "$(dirname "${BASH_SOURCE[0]}")/toolchain.sh"

# Compilers that may run at once: one per core, and for each 2 GB of memory, at least one.
default_jobs() {
  local cores memory
  cores=$(nproc)
  memory=$(awk '/^MemTotal:/ { print int($2 / 2000000) }' /proc/meminfo)
  [ "$memory" -ge 1 ] || memory=1
  [ "$cores" -le "$memory" ] && echo "$cores" || echo "$memory"
}
