# Secondary indexes: their pure code, and whole clusters in the simulator.
suites += {'index_model': [files('aggregation_test.cpp', 'filter_test.cpp', 'plan_test.cpp', 'rows_test.cpp',
  'term_test.cpp'), [kv, golden_root]]}
suites += {'indexes': [files('index_sim_test.cpp', 'query_test.cpp', 'slow_minority_test.cpp',
  'table_pages_test.cpp', '../node/operator.cpp'),
  [sim_cluster, sim_clients, json]]}
