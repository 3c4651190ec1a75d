# The load generator, and the client library, which include/meson.build defines.
client = declare_dependency(
  link_with: static_library('client', 'load/http_session.cpp', 'load/load.cpp', 'load/workload.cpp', 'load/tls_channel.cpp',
    'load/value_text.cpp',
    dependencies: [net, json, libcrypto, libssl], override_options: no_unity.get('client', [])),
  dependencies: [ouro_client_dep, net])
