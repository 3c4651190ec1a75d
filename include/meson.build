# The two libraries for other programs: installed with pkg-config files, or used as a subproject.
installs = not meson.is_subproject()
public = include_directories('.')

# The parts of runtime/ and net/ that the libraries contain. Those layers link the same objects.
shared_part = {'include_directories': here, 'build_by_default': false}
# Meson 1.0 expects one object too many in link_whole if unity_size divides the number of sources.
one_unit = ['unity_size=40']
runtime_url = static_library('runtime_url', '../runtime/url.cpp', '../runtime/header_text.cpp',
  dependencies: boost, kwargs: shared_part, override_options: ['unity=off'])
net_client = static_library('net_client',
  files('../net/http/http_client.cpp', '../net/os/secret_file.cpp', '../net/os/system_random.cpp'),
  dependencies: [boost, curl], kwargs: shared_part, override_options: no_unity.get('net_client', one_unit))
net_disk = static_library('net_disk',
  files('../net/disk/mapped_tail.cpp', '../net/disk/posix_file.cpp', '../net/disk/posix_file_system.cpp',
    '../net/disk/directory_pins.cpp', '../net/os/fault_guard.cpp', '../net/os/thread_lane.cpp'),
  dependencies: [boost, threads], kwargs: shared_part, override_options: no_unity.get('net_disk', one_unit))

client_library = static_library('ouro-client',
  files('../src/client/client.cpp', '../src/client/endpoint.cpp', '../src/client/sdk/json_codec.cpp',
        '../src/client/sdk/query_codec.cpp',
    '../src/client/sdk/outcome.cpp', '../src/client/sdk/retry.cpp', '../src/client/sdk/batch.cpp',
    '../src/client/sdk/bucket.cpp', '../src/client/sdk/client.cpp', '../src/client/sdk/lease.cpp',
    '../src/client/sdk/lock.cpp', '../src/client/sdk/node_pool.cpp', '../src/client/sdk/scan.cpp',
    '../src/client/sdk/target.cpp', '../src/client/sdk/transport.cpp', '../src/client/sdk/watch.cpp',
    '../src/client/sdk/expiry.cpp', '../src/client/sdk/token_source.cpp', '../src/client/sdk/hedged_call.cpp',
    '../src/client/sdk/session_source.cpp', '../src/client/sdk/write_session.cpp',
    '../src/client/sdk/creation.cpp', '../src/client/sdk/lease_keeper.cpp', '../src/client/sdk/members.cpp',
    '../src/client/sdk/sets.cpp', '../src/client/sdk/limiter.cpp', '../src/client/sdk/failover.cpp',
    '../src/client/sdk/query.cpp', '../src/client/sdk/pager.cpp', '../src/client/sdk/discovery.cpp',
    '../src/client/sdk/router.cpp', '../src/client/sdk/routing_table.cpp', '../src/client/sdk/cluster_identity.cpp'),
  link_whole: [runtime_url, net_client], dependencies: [base, curl, json, threads],
  # Cold in `ouro`, but on the request path of its users' programs.
  override_options: (get_option('optimization') in ['2', '3'] ? ['optimization=1'] : []) + no_unity.get('ouro-client', []),
  build_by_default: installs, install: installs, install_tag: 'devel')
ouro_client_dep = declare_dependency(link_with: client_library, include_directories: [public, here],
  dependencies: [boost, threads])

engine_library = static_library('ouro-engine', link_whole: net_disk,
  dependencies: [engine, threads], build_by_default: installs, install: installs, install_tag: 'devel')
ouro_engine_dep = declare_dependency(link_with: engine_library, include_directories: [public, here],
  dependencies: [boost, threads])

meson.override_dependency('ouro-client', ouro_client_dep)
meson.override_dependency('ouro-engine', ouro_engine_dep)

if not installs
  subdir_done()
endif

foreach folder, headers : {
    '': ['ouro/client.hpp', 'ouro/engine.hpp'],
    'sdk': ['ouro/sdk/bucket.hpp', 'ouro/sdk/client.hpp', 'ouro/sdk/lock.hpp', 'ouro/sdk/operation.hpp',
      'ouro/sdk/lease.hpp', 'ouro/sdk/log.hpp', 'ouro/sdk/outcome.hpp', 'ouro/sdk/scan.hpp', 'ouro/sdk/value.hpp', 'ouro/sdk/watch.hpp',
      'ouro/sdk/iterator.hpp', 'ouro/sdk/members.hpp', 'ouro/sdk/query.hpp', 'ouro/sdk/pager.hpp'],
    'base': ['../base/check.hpp', '../base/file_system.hpp', '../base/lane.hpp', '../base/result.hpp',
      '../base/shared_bytes.hpp', '../base/byte_slice.hpp'],
    'client': ['../src/client/client.hpp', '../src/client/credentials.hpp', '../src/client/endpoint.hpp'],
    'engine': ['../engine/batch.hpp', '../engine/db.hpp', '../engine/entry.hpp', '../engine/iterator.hpp',
      '../engine/maintenance.hpp', '../engine/options.hpp', '../engine/value_files.hpp'],
    'net/disk': ['../net/disk/posix_file_system.hpp'],
    'net/http': ['../net/http/http_client.hpp'],
    'net/os': ['../net/os/thread_lane.hpp']}
  install_headers(headers, subdir: 'ouro' / folder)
endforeach

# The libraries are static, so what they link is public.
pkgconfig = import('pkgconfig')
pkgconfig.generate(name: 'ouro-client', description: 'The client of the Ouro key-value store', subdirs: ['.', 'ouro'],
  libraries: ['-L${libdir}', '-L${libdir}/ouro', '-louro-client', '-lbase', '-pthread'],
  requires: ['libcurl', 'libcrypto', 'libxxhash'])
pkgconfig.generate(name: 'ouro-engine', description: 'The storage engine of the Ouro key-value store', subdirs: ['.', 'ouro'],
  libraries: ['-L${libdir}', '-L${libdir}/ouro', '-louro-engine', '-lengine', '-lbase', '-pthread'],
  requires: ['liblz4', 'libcrypto', 'libxxhash'])
