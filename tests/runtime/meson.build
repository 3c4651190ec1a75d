runtime_tests = files('frame_test.cpp', 'hello_test.cpp', 'log_tail_test.cpp', 'time_text_test.cpp', 'trace_test.cpp', 'url_test.cpp',
  'on_lane_test.cpp', 'read_pool_test.cpp', 'semaphore_test.cpp', 'waiting_test.cpp', 'idle_timeout_test.cpp', 'worker_test.cpp',
  'header_text_test.cpp', 'fair_queue_test.cpp')
# The ways of waiting need a runtime to wait on: the simulator's, which is deterministic.
suites += {'runtime': [runtime_tests, [runtime, sim]]}
