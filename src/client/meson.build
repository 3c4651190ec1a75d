client = declare_dependency(
  link_with: static_library('client', 'client.cpp', 'endpoint.cpp', 'load/http_session.cpp',
    'load/load.cpp', 'load/workload.cpp', 'load/tls_channel.cpp',
    dependencies: [net, json, libcrypto, libssl], override_options: no_unity.get('client', [])),
  dependencies: net)
