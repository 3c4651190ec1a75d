# Boost's templates stay header-only; its ordinary functions are compiled here, once.
runtime = declare_dependency(
  link_with: static_library('runtime', 'asio_impl.cpp', 'clock.cpp', 'frame.cpp', 'hello.cpp', 'idle_timeout.cpp', 'http.cpp',
    'log_tail.cpp', 'nursery.cpp', 'time_text.cpp', 'trace.cpp', 'tracer.cpp', 'backup_records.cpp', 'peers.cpp',
    'deadline.cpp', 'semaphore.cpp', 'when_all.cpp', 'post.cpp', 'reply.cpp', 'mailbox.cpp', 'http_fields.cpp',
    'region_link.cpp', 'frame_compression.cpp', 'bulk_call.cpp',
    'worker.cpp', 'worker_registry.cpp', 'worker_status.cpp',
    link_with: runtime_url, dependencies: [base, threads, lz4], override_options: no_unity.get('runtime', [])),
  dependencies: [base, threads])

# One precompiled header for all optimized libraries that depend on `precompiled`. Meson makes one per
# target, which gains nothing with one unit per library, so they share that of an empty library.
precompiled = declare_dependency()
if get_option('b_pch') and compiler.get_id() == 'gcc'
  pch_owner = static_library('pch', configure_file(output: 'empty.cpp', configuration: {}),
    cpp_pch: 'pch/precompiled.hh', dependencies: [boost, threads])
  # g++ uses precompiled.hh.gch in place of the header beside it, if the options agree.
  pch_header = custom_target(input: ['pch/precompiled.hh', pch_owner], output: 'precompiled.hh',
    command: ['sh', '-c', 'ln -sf libpch.a.p/precompiled.hh.gch "$1.gch" && cp "$0" "$1"', '@INPUT0@', '@OUTPUT@'])
  precompiled = declare_dependency(sources: pch_header,
    compile_args: ['-fpch-preprocess', '-fpch-deps', '-Wno-error=invalid-pch', '-include', 'runtime/precompiled.hh'])
endif
