client = declare_dependency(
  link_with: static_library('client', 'client.cpp', 'endpoint.cpp', 'load/http_session.cpp',
    'load/load.cpp', 'load/workload.cpp', 'load/tls_channel.cpp',
    dependencies: [net, json, libcrypto, dependency('libssl', version: '>=3.0')]),
  dependencies: net)
