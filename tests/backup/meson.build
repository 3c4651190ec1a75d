suites += {'backup': [
  files(
    'aws_config_test.cpp',
    'chain_test.cpp',
    'format_test.cpp',
    'history_test.cpp',
    'indexes_test.cpp',
    'lock_test.cpp',
    'mishap_test.cpp',
    'operations_test.cpp',
    'passes_test.cpp',
    'regions_test.cpp',
    'tables_test.cpp',
    'restore_locks_test.cpp',
    'retention_test.cpp',
    's3_test.cpp',
    'safe_restore_test.cpp',
    'typed_buckets_test.cpp',
  ), [backup]]}
