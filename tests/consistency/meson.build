# The history checkers, and the workloads that feed them from the simulator and from real processes.
history_checkers = static_library('history_checkers', 'linearizability.cpp', 'serializability.cpp',
  include_directories: here, override_options: tier_options['cold'])

campaign = declare_dependency(
  link_with: static_library('campaign', 'append_workload.cpp', 'bank_workload.cpp', 'campaign.cpp',
    'cycle_workload.cpp', 'document_workload.cpp', 'index_workload.cpp', 'job_workload.cpp',
    'lease_workload.cpp', 'lock_workload.cpp', 'range_workload.cpp', 'register_workload.cpp',
    'resident_workload.cpp', 'rest_client.cpp', 'rotating_index.cpp', 'ttl_workload.cpp',
    'stream_mirror.cpp',
    'sdk_client.cpp', 'table_counter_workload.cpp', 'table_index_workload.cpp', 'table_lifecycle_workload.cpp',
    'feed_mirror.cpp', 'page_workload.cpp', 'unique_workload.cpp', 'watch_workload.cpp',
    link_with: history_checkers, include_directories: here, dependencies: [precompiled['cold'], runtime, json],
    override_options: tier_options['cold']),
  dependencies: runtime)

suites += {'consistency': [files('linearizability_test.cpp', 'serializability_test.cpp'),
  [base, declare_dependency(link_with: history_checkers)]]}
