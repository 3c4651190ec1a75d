net_tests = files('control_loop_test.cpp', 'farewell_test.cpp', 'http_client_test.cpp', 'http_codec_test.cpp', 'http_limits_test.cpp',
  'http_server_test.cpp', 'http_stream_test.cpp', 'idle_links_test.cpp')
net_tests += files('io_world_test.cpp', 'peer_membership_test.cpp', 'peer_budget_test.cpp', 'peer_transport_test.cpp', 'peer_wire_test.cpp',
  'pending_calls_test.cpp', 'posix_file_system_test.cpp', 'process_resources_test.cpp', 'send_queue_test.cpp',
  'thread_lane_test.cpp', 'timer_queue_test.cpp')
net_tests += files('crash_report_test.cpp', 'host_resolver_test.cpp', 'http_admission_test.cpp', 'machine_limits_test.cpp', 'writeback_test.cpp')
net_tests += files('http_tls_test.cpp', 'peer_regions_test.cpp', 'peer_tls_test.cpp', 'secret_file_test.cpp', 'tls_session_test.cpp')

if net_tests.length() > 0
  suites += {'net': [net_tests, [net]]}
endif
