# The hosting of strong buckets: everything beneath their state machine.
suites += {'shards': [
  files(
    'catch_up_test.cpp',
    'census_test.cpp',
    'change_log_test.cpp',
    'corruption_test.cpp',
    'members_test.cpp',
    'replica_store_test.cpp',
    'shard_wire_test.cpp',
    'shard_cluster.cpp',
    'lifecycle_test.cpp',
    'faults_test.cpp',
    'first_copy_test.cpp',
    'doubling_test.cpp',
    'moves_test.cpp',
    'retention_test.cpp',
    'operations_test.cpp',
    'slot_loader_test.cpp',
    'waiters_test.cpp',
    'watches_test.cpp',
    'full_link_test.cpp',
    'link_window_test.cpp',
  ), [sim_cluster, strong, json]]}
