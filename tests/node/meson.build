# The simulated cluster and its workload, shared with the suites many and scenarios.
sim_cluster = declare_dependency(
  link_with: static_library('sim_cluster', 'sim_cluster.cpp', 'workload.cpp',
    'clock_witness.cpp', 'timed_operations.cpp',
    'directory_faults.cpp', 'write_ledger.cpp',
    dependencies: [node, sim, catch2, spdlog], override_options: light_optimization),
  dependencies: [node, sim])

suites += {'node': [
  files(
    'batch_test.cpp',
    'bucket_change_test.cpp',
    'change_sim_test.cpp',
    'change_steps_test.cpp',
    'change_test.cpp',
    'cluster_sim_test.cpp',
    'cluster_test.cpp',
    'hint_test.cpp',
    'key_report_test.cpp',
    'list_test.cpp',
    'readiness_test.cpp',
    'registration_test.cpp',
    'observe_test.cpp',
    'operator.cpp',
    'overload_test.cpp',
    'recovery_test.cpp',
    'repaired_meta_test.cpp',
    'repair_test.cpp',
    'scale_test.cpp',
    'scrub_test.cpp',
    'trace_test.cpp',
    'write_terms_test.cpp',
    'clock_log_test.cpp',
    'clock_sim_test.cpp',
    'resource_faults_test.cpp',
    'storage_upkeep_test.cpp',
    'directory_sim_test.cpp',
    'founding_test.cpp',
    'restore_faults.cpp',
    'restore_sim_test.cpp',
    'restore_test.cpp',
<<<<<<< HEAD
    'backup_read_test.cpp',
=======
    'access_sim_test.cpp',
>>>>>>> main
  ), [sim_cluster, json]]}
