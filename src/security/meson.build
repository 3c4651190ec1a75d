security = declare_dependency(
  link_with: static_library('security',
    'access_control.cpp',
    'access_keeper.cpp',
    'audit_log.cpp',
    'audit_trail.cpp',
    'authenticator.cpp',
    'grant_set.cpp',
    'rate_limiter.cpp',
    'token.cpp',
    dependencies: [cluster, fmt, libcrypto], override_options: no_unity.get('security', [])),
  dependencies: cluster)
