# Boost's templates stay header-only; its ordinary functions are compiled here, once.
runtime = declare_dependency(
  link_with: static_library('runtime', 'asio_impl.cpp', 'clock.cpp', 'frame.cpp', 'hello.cpp', 'idle_timeout.cpp', 'http.cpp',
    'log_tail.cpp', 'nursery.cpp', 'time_text.cpp', 'timestamp.cpp', 'trace.cpp', 'tracer.cpp', 'backup_records.cpp', 'peers.cpp',
    'deadline.cpp', 'semaphore.cpp', 'when_all.cpp', 'post.cpp', 'reply.cpp', 'mailbox.cpp', 'http_fields.cpp',
    'region_link.cpp', 'frame_compression.cpp', 'bulk_call.cpp', 'backup_changes.cpp',
    'worker.cpp', 'worker_registry.cpp', 'worker_status.cpp',
    link_with: runtime_url, dependencies: [base, threads, lz4], override_options: no_unity.get('runtime', [])),
  dependencies: [base, threads])
