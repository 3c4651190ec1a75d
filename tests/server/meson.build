suites += {'server': [
  files(
    'async_output_test.cpp',
    'config_test.cpp',
    'process_budget_test.cpp',
    'reload_test.cpp',
    'repeated_failure_test.cpp',
    'secret_command_test.cpp',
    'settings_test.cpp',
    'span_export_test.cpp',
    'tls_settings_test.cpp',
    'traces_test.cpp',
  ), [server, json]]}
