suites += {'security': [files(
    'audit_log_test.cpp',
    'grant_set_test.cpp',
    'jwt_test.cpp',
    'name_map_test.cpp',
    'rate_limiter_test.cpp',
    'token_test.cpp',
  ), [security, sim, libcrypto]]}
