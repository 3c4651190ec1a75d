suites += {'backup': [files('format_test.cpp', 'lock_test.cpp', 'operations_test.cpp', 's3_test.cpp'), [backup]]}
