net_sources = files('os/fault_guard.cpp', 'os/io_clock.cpp', 'disk/mapped_tail.cpp', 'disk/posix_file.cpp', 'disk/posix_file_system.cpp', 'os/process_resources.cpp', 'os/signals.cpp',
  'os/system_random.cpp', 'os/thread_lane.cpp',
  # The peer transport: pure parts, then those with sockets.
  'peer/frame_reader.cpp', 'peer/pending_calls.cpp', 'peer/send_queue.cpp',
  'peer/peer_connection.cpp', 'peer/peer_introduction.cpp', 'peer/peer_link.cpp', 'peer/peer_server.cpp', 'peer/peer_transport.cpp',
  'io_loop.cpp', 'io_world.cpp')
net_sources += files('http/beast_impl.cpp', 'http/http_body.cpp', 'http/http_client.cpp', 'http/http_codec.cpp',
  'http/http_connection.cpp', 'http/http_response.cpp', 'http/http_server.cpp')
net_sources += files('http/http_connection_limits.cpp', 'os/file_limit.cpp', 'os/machine_limits.cpp', 'peer/host_resolver.cpp',
  'peer/host_addresses.cpp', 'os/secret_file.cpp')
net_sources += files('tls/certificate_authority.cpp', 'tls/openssl.cpp', 'tls/san_pattern.cpp', 'tls/stream.cpp', 'tls/tls_context.cpp',
  'tls/tls_session.cpp', 'http/http_handshakes.cpp')

net = declare_dependency(
  link_with: static_library('net', net_sources, dependencies: [runtime, curl, libssl, libcrypto]),
  dependencies: runtime)
