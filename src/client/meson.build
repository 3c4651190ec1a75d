client = declare_dependency(
  link_with: static_library('client', 'client.cpp', 'endpoint.cpp', 'load/http_session.cpp',
    'load/load.cpp', 'load/workload.cpp', dependencies: [net, json]),
  dependencies: net)
