# The load generator, and the client library, which include/meson.build defines.
load_library = static_library('client', 'load/http_session.cpp', 'load/load.cpp', 'load/workload.cpp', 'load/tls_channel.cpp',
  'load/value_text.cpp',
  dependencies: [precompiled['hot'], net, json, libcrypto, libssl], override_options: no_unity.get('client', []))
hot_libraries += load_library
client = declare_dependency(link_with: load_library, dependencies: [ouro_client_dep, net])
