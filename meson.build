project('ouro', 'cpp',
  version: '0.9.0',
  license: 'Apache-2.0',
  meson_version: '>=1.13',
  # Assertions of libraries are off; Ouro's own (base/check.hpp) are always on.
  default_options: ['cpp_std=c++23', 'warning_level=3', 'optimization=2',
    'debug=false', 'b_ndebug=true', 'b_pie=true', 'unity=on', 'unity_size=40'])

# Every translation unit must agree on these (one definition rule), so they are project-wide.
add_project_arguments(
  '-DBOOST_ASIO_SEPARATE_COMPILATION', '-DBOOST_BEAST_SEPARATE_COMPILATION',
  '-DBOOST_ASIO_NO_DEPRECATED', '-DBOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE=16',
  # Asio's search for a cached coroutine frame of the right size takes longer than the allocator.
  '-DBOOST_ASIO_DISABLE_AWAITABLE_FRAME_RECYCLING', language: 'cpp')

compiler = meson.get_compiler('cpp')
if not compiler.version().version_compare(compiler.get_id() == 'clang' ? '>=22' : '>=16')
  error('Ouro needs GCC 16 or clang 22, and this build has', compiler.get_id(), compiler.version() + '.',
    'Remove the build directory after you change the compiler.')
endif
add_project_arguments(compiler.get_supported_arguments(
  # -fno-semantic-interposition lets the libraries, which are position-independent, inline their own functions.
  '-fno-semantic-interposition', '-Wshadow=local', '-Wnon-virtual-dtor', '-Wold-style-cast',
  # g++ warns about Boost's and the library's own code under optimisation and sanitizers.
  '-Wno-maybe-uninitialized', '-Wno-restrict', '-Wno-interference-size', '-Wno-mismatched-new-delete'), language: 'cpp')

# A libstdc++ that was built for an old glibc, as conda-forge's is, times its waits by the wall clock. A step of that clock would prolong them.
if compiler.has_header_symbol('pthread.h', 'pthread_cond_clockwait')
  add_project_arguments('-D_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1', language: 'cpp')
endif

# Stack traces have function names. Line tables take time to compile, so only the sanitizers get them.
if get_option('b_sanitize') != 'none' and not get_option('debug')
  add_project_arguments('-g1', language: 'cpp')
endif

# The linker and the precompiled headers depend on the installed packages. Ninja reconfigures the build
# when a file that was passed to run_command() changes.
if not meson.is_subproject()
  run_command('true', '/var/lib/dpkg/status', check: true)
endif

# lld and mold link several times as fast as the default linker.
if compiler.get_linker_id() == 'ld.bfd' and not get_option('b_lto')
  foreach linker : ['lld', 'mold']
    # Meson caches the second check, even after the linker is removed.
    if find_program('ld.' + linker, required: false).found() and compiler.has_link_argument('-fuse-ld=' + linker)
      add_project_link_arguments('-fuse-ld=' + linker, language: 'cpp')
      break
    endif
  endforeach
endif

# g++ collects its garbage less often, which saves time and needs more memory (scripts/packages.sh).
if compiler.get_id() == 'gcc'
  add_project_arguments('--param=ggc-min-heapsize=786432', language: 'cpp')
endif

# No absolute paths in objects, so that ccache finds what a clone in another folder compiled.
add_project_arguments(compiler.get_supported_arguments('-ffile-prefix-map=' + meson.project_source_root() + '/='),
  language: 'cpp')

# Several sources in one translation unit (CONTRIBUTING.md): what they keep to themselves looks to
# g++ as if it came from a header.
if get_option('unity') != 'off'
  add_project_arguments(compiler.get_supported_arguments('-Wno-subobject-linkage'), language: 'cpp')
endif

# The dashboard is embedded as one string literal, which is longer than the standard's minimum limit.
if compiler.get_id() == 'clang'
  add_project_arguments('-Wno-overlength-strings', language: 'cpp')
endif

# Asio uses fences, which g++'s thread sanitizer does not see; it says so with a warning.
if get_option('b_sanitize').contains('thread')
  add_project_arguments(compiler.get_supported_arguments('-Wno-tsan'), language: 'cpp')
endif

# What the system does not have comes from subprojects/*.wrap, but for Boost, which has no wrap.
wrapped = ['default_library=static', 'warning_level=0', 'werror=false']
# Only glibc, OpenSSL and libcurl stay shared, so that one program runs on several distributions. Where
# the system has no static archive of a library, Meson takes the shared one. Sanitizers need shared runtimes.
linked_in = {'static': get_option('b_sanitize') == 'none' and not meson.is_subproject()}
boost = dependency('boost', version: '>=1.81', include_type: 'system', required: false)
# Meson finds Boost only beside one of its compiled libraries, and Ouro needs only the headers.
if not boost.found()
  if not compiler.compiles('#include <boost/version.hpp>\nstatic_assert(BOOST_VERSION >= 108100);', name: 'Boost 1.81')
    error('Ouro needs the headers of Boost 1.81 or later.')
  endif
  boost = declare_dependency(compile_args: '-DBOOST_ALL_NO_LIB')
endif
threads = dependency('threads')
xxhash = dependency('libxxhash', default_options: wrapped + ['cli=false'], kwargs: linked_in)
lz4 = dependency('liblz4', default_options: wrapped, kwargs: linked_in)
json = dependency('nlohmann_json', default_options: wrapped)
# No wrap: who builds without a package manager still wants its system's security updates.
libcrypto = dependency('libcrypto', version: '>=3.0')
curl = dependency('libcurl', version: '>=7.87')
here = include_directories('.', 'src')
# Hot code has the build's optimization level. Cold code has -Og, which compiles in half the time
# (docs/internals/building.md).
tier_options = {'hot': [], 'cold': get_option('optimization') in ['1', '2', '3'] ? ['optimization=g'] : []}
# The linker keeps the first copy of an inline function, so the program links these before all cold code.
hot_libraries = []
# For libraries with a few sources too many for one unit: a second would compile the same headers for little.
large_units = ['unity_size=@0@'.format(get_option('unity_size') * 4 / 3)]
# The options of libraries that are being edited, and so are compiled without unity (CONTRIBUTING.md).
no_unity = {}
foreach name : get_option('no_unity')
  no_unity += {name: ['unity=off']}
endforeach

# The archives below ouro-client and ouro-engine are installed with them, in a folder of their own.
private_archive = {'install': not meson.is_subproject(), 'install_dir': get_option('libdir') / 'ouro', 'install_tag': 'devel'}

# The layers, lowest first. A layer may link only what stands above it in this file.
subdir('base')
subdir('engine')
subdir('include')
if meson.is_subproject() or not get_option('server')
  subdir_done()
endif

# Only the server and the tests need these.
python = find_program('python3', version: '>=3.15')
protobuf = dependency('protobuf-lite', version: '>=3.21', default_options: wrapped)
cli11 = dependency('CLI11', default_options: wrapped)
toml = dependency('tomlplusplus', default_options: wrapped)
fmt = dependency('fmt', default_options: wrapped)
spdlog = dependency('spdlog', default_options: wrapped)
zlib = dependency('zlib', default_options: wrapped, kwargs: linked_in)
zstd = dependency('libzstd', default_options: wrapped, kwargs: linked_in)
libssl = dependency('libssl', version: '>=3.0')
icu = dependency('icu-uc', version: '>=72', kwargs: linked_in)
expat = dependency('expat', version: '>=2.4', kwargs: linked_in)
# A quarter of the instructions of a PUT were glibc's malloc and free. Sanitizers bring their own.
allocator = dependency(get_option('b_sanitize') == 'none' ? 'libtcmalloc_minimal' : '', required: false, kwargs: linked_in)
# A shared C++ library would load a second copy of the C++ runtime.
static_runtime = linked_in['static'] and compiler.has_link_argument('-static-libstdc++')
foreach name : ['icuuc'] + (allocator.found() ? ['tcmalloc_minimal'] : [])
  static_runtime = static_runtime and compiler.find_library(name, static: true, required: false).found()
endforeach

subdir('src/libraries')
subdir('ring')
subdir('runtime')
subdir('net')
subdir('sim')
subdir('web')
subdir('src')

# The system's libcurl and OpenSSL must call the system's zlib and zstd, and not the copies in the program.
ouro_link_args = ['-Wl,--build-id', '-Wl,--exclude-libs=libz.a:libzstd.a:libexpat.a']
ouro_link_args += static_runtime ? ['-static-libstdc++', '-static-libgcc'] : []
ouro = executable('ouro', 'src/cli/main.cpp', link_whole: hot_libraries, link_args: ouro_link_args,
  dependencies: [allocator, cli, fmt], install: true)
# Manual pages and completion are made of the tree of commands; a test holds this list against it.
if meson.can_run_host_binaries() and get_option('b_sanitize') == 'none'
  plain = {'OURO_NODE': ''}  # which the pages would tell as the default
  manual = ['ouro.1']
  foreach command : ['add', 'api', 'auth', 'backup', 'bench', 'bucket', 'certificate', 'cluster', 'completion', 'config',
      'debug', 'del', 'demo', 'doctor', 'edit', 'encryption', 'engine', 'export', 'get', 'help', 'hints', 'import', 'index',
      'lease', 'lock', 'man', 'members', 'node', 'patch', 'put', 'query', 'repair', 'resolve', 'ring', 'role', 'scan', 'scrub', 'security', 'serve', 'token',
      'top', 'transfers', 'trigger', 'txn', 'update', 'user', 'version', 'watch']
    manual += 'ouro-' + command + '.1'
  endforeach
  custom_target('manual', output: manual, command: [ouro, 'man', '--into', '@OUTDIR@'], install: true,
    install_dir: get_option('mandir') / 'man1', env: plain)
  custom_target('ouro.toml.5', output: 'ouro.toml.5', command: [ouro, 'man', 'ouro.toml'], capture: true, install: true,
    install_dir: get_option('mandir') / 'man5')
  foreach shell, file : {'bash': ['ouro.bash', 'bash-completion/completions'], 'zsh': ['_ouro', 'zsh/site-functions'],
      'fish': ['ouro.fish', 'fish/vendor_completions.d']}
    custom_target(file[0], output: file[0], command: [ouro, 'completion', shell], capture: true, install: true,
      install_dir: get_option('datadir') / file[1], env: plain)
  endforeach
endif

subdir('deploy/systemd')
subdir('tests')
subdir('bench')
