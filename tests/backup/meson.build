suites += {'backup': [files('chain_test.cpp', 'format_test.cpp', 'history_test.cpp', 'lock_test.cpp',
  'retention_test.cpp', 'safe_restore_test.cpp',
  'operations_test.cpp', 's3_test.cpp'), [backup]]}
