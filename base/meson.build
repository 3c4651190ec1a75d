base = declare_dependency(
  link_with: static_library('base',
    'base64.cpp', 'byte_semaphore.cpp', 'check.cpp', 'coding.cpp', 'file_system.cpp', 'hash.cpp', 'lane_pool.cpp', 'pages.cpp',
    'published.cpp', 'random.cpp', 'result.cpp', 'aead.cpp', 'keyring.cpp',
    include_directories: here, dependencies: [boost, xxhash, libcrypto], kwargs: private_archive,
    override_options: no_unity.get('base', [])),
  include_directories: here,
  dependencies: boost)
