# Boost's templates stay header-only; its ordinary functions are compiled here, once.
runtime_library = static_library('runtime', 'asio_impl.cpp', 'clock.cpp', 'frame.cpp', 'hello.cpp', 'idle_timeout.cpp', 'http.cpp',
  'log_tail.cpp', 'nursery.cpp', 'time_text.cpp', 'timestamp.cpp', 'trace.cpp', 'tracer.cpp', 'backup_records.cpp', 'peers.cpp',
  'deadline.cpp', 'read_pool.cpp', 'steps.cpp', 'semaphore.cpp', 'when_all.cpp', 'post.cpp', 'reply.cpp', 'mailbox.cpp', 'http_fields.cpp',
  'region_link.cpp', 'frame_compression.cpp', 'bulk_call.cpp', 'link_window.cpp', 'backup_changes.cpp',
  'worker.cpp', 'worker_registry.cpp', 'worker_status.cpp', 'loop_queue.cpp',
  link_with: runtime_url, dependencies: [base, threads, lz4], override_options: no_unity.get('runtime', []))
hot_libraries += runtime_library
runtime = declare_dependency(link_with: runtime_library, dependencies: [base, threads])

# A precompiled header for each tier. Meson's own would be compiled once per library. As the source of a
# library, this one gets the same arguments as the units that use it.
precompiled = {}
precompiled_source = 'precompiled.cpp'
run_command('../scripts/remove_stale_pch', meson.project_build_root(), compiler.cmd_array(), get_option('cpp_args'),
  check: true)
foreach tier, options : tier_options
  header = declare_dependency()
  if compiler.get_id() == 'gcc' and get_option('b_pch')
    name = 'precompiled_' + tier
    compiled = static_library(name, precompiled_source, cpp_args: '-xc++-header', pic: true, include_directories: here,
      dependencies: [boost, threads], override_options: options + ['unity=off'], build_by_default: false)
    # With it, the optimizer of g++ reports false overflows in std::string. The stage `plain` keeps these warnings.
    quiet = tier == 'hot' ? ['-Wno-array-bounds', '-Wno-stringop-overflow', '-Wno-stringop-overread'] : []
    header = declare_dependency(
      sources: [import('fs').copyfile(precompiled_source, name + '.hpp'),
        custom_target(input: compiled.extract_objects(precompiled_source), output: name + '.hpp.gch',
          command: ['cp', '@INPUT@', '@OUTPUT@'])],
      # The header is found through the include path, where ccache does not look. So ccache hashes its text,
      # and not the compiled form, which differs from one build to the next.
      compile_args: ['-fPIC', '-fpch-deps', '-include', name + '.hpp', quiet], dependencies: [boost, threads])
  endif
  precompiled += {tier: header}
endforeach
