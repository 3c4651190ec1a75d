suites += {'base': [files('base64_test.cpp', 'coding_test.cpp', 'hash_test.cpp', 'histogram_test.cpp',
  'pages_test.cpp', 'decimal_test.cpp', 'feature_test.cpp',
  'published_test.cpp', 'quorum_counts_test.cpp', 'random_test.cpp', 'keyring_test.cpp', 'sha256_test.cpp', 'text_test.cpp'), [base, threads]]}
