suites += {'client': [files('http_session_test.cpp', 'load_test.cpp', 'pager_test.cpp', 'workload_test.cpp'), [client]]}
