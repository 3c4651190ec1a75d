# The state machine of strong buckets, over a fake host.
suites += {'strong': [
  files(
    'documents_test.cpp',
    'encoding_test.cpp',
    'evaluate_test.cpp',
    'event_fanout_test.cpp',
    'expiry_test.cpp',
    'fake_bucket.cpp',
    'fake_term.cpp',
    'holds_test.cpp',
    'items_test.cpp',
    'indexed_bucket.cpp',
    'indexes_test.cpp',
    'leases_test.cpp',
    'lists_test.cpp',
    'protocol_faults_test.cpp',
    'protocol_test.cpp',
    'ranges_test.cpp',
    'split_faults_test.cpp',
    'split_test.cpp',
    'tables_test.cpp',
    'unique_test.cpp',
  ), [strong]]}
