security_library = static_library('security',
  'access_control.cpp',
  'access_keeper.cpp',
  'audit_log.cpp',
  'audit_trail.cpp',
  'authenticator.cpp',
  'grant_set.cpp',
  'identity_trust.cpp',
  'jose_json.cpp',
  'jwks_cache.cpp',
  'jwks_keeper.cpp',
  'jwt_verifier.cpp',
  'name_map.cpp',
  'public_key.cpp',
  'rate_limiter.cpp',
  'token.cpp',
  dependencies: [precompiled['hot'], cluster, fmt, json, libcrypto], override_options: no_unity.get('security', []))
hot_libraries += security_library
security = declare_dependency(link_with: security_library, dependencies: cluster)
