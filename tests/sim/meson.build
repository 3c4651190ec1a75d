suites += {'sim': [files('budget_test.cpp', 'cluster_test.cpp', 'file_system_contract_test.cpp', 'file_system_test.cpp', 'kill_test.cpp', 'lane_test.cpp', 'network_test.cpp',
  'peers_test.cpp', 'reachability_test.cpp', 'scheduler_test.cpp'), [sim]]}
