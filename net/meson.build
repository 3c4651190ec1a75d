net_units = {
  'net_peer': files(
    'io_loop.cpp',
    'io_world.cpp',
    'disk/network_share.cpp',
    'os/crash_report.cpp',
    'os/file_limit.cpp',
    'os/journal.cpp',
    'os/io_clock.cpp', 'os/timer_queue.cpp',
    'os/machine_limits.cpp', 'os/mounts.cpp',
    'os/process_resources.cpp',
    'os/signals.cpp',
    'os/this_process.cpp',
    'os/thread_limit.cpp',
    'peer/frame_reader.cpp',
    'peer/host_addresses.cpp',
    'peer/host_resolver.cpp',
    'peer/peer_connection.cpp',
    'peer/peer_introduction.cpp',
    'peer/peer_link.cpp',
    'peer/peer_server.cpp',
    'peer/peer_transport.cpp',
    'peer/pending_calls.cpp',
    'peer/send_queue.cpp',
    'os/port_check.cpp',
  ),
  'net_http': files(
    'http/beast_impl.cpp',
    'http/http_body.cpp',
    'http/http_codec.cpp',
    'http/http_connection.cpp',
    'http/http_connection_limits.cpp',
    'http/body_budget.cpp',
    'http/http_handshakes.cpp',
    'http/http_response.cpp',
    'http/http_server.cpp',
    'tls/authority_use.cpp',
    'tls/certificate_authority.cpp',
    'tls/certificate_coverage.cpp',
    'tls/openssl.cpp',
    'tls/san_pattern.cpp',
    'tls/stream.cpp',
    'tls/tls_context.cpp',
    'tls/tls_session.cpp',
  ),
}

net_libraries = [net_client, net_disk]  # from include/meson.build
foreach name, sources : net_units
  net_libraries += static_library(name, sources, dependencies: [precompiled['hot'], runtime, libssl, libcrypto],
    override_options: no_unity.get(name, []))
  hot_libraries += net_libraries[-1]
endforeach
hot_libraries += net_disk
net = declare_dependency(link_with: net_libraries, dependencies: runtime)
