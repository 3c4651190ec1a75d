hash_avx2 = static_library('hash_avx2', 'hash_avx2.cpp', include_directories: here, dependencies: xxhash,
  cpp_args: host_machine.cpu_family() == 'x86_64' ? ['-mavx2'] : [], override_options: ['unity=off'],
  build_by_default: false)

base_library = static_library('base',
  'base64.cpp', 'check.cpp', 'coding.cpp', 'file_system.cpp', 'hash.cpp', 'pages.cpp',
  'published.cpp', 'random.cpp', 'result.cpp', 'aead.cpp', 'keyring.cpp', 'sha256.cpp', 'sigv4.cpp', 'suggest.cpp', 'text.cpp',
  'decimal.cpp', 'json_numbers.cpp', 'query_totals.cpp', 'feature.cpp',
  include_directories: here, dependencies: [boost, xxhash, libcrypto], kwargs: private_archive,
  link_whole: hash_avx2, override_options: no_unity.get('base', []))
hot_libraries += base_library
base = declare_dependency(link_with: base_library, include_directories: here, dependencies: boost)
