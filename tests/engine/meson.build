engine_tests = files(
  # Front.
  'byte_flip_test.cpp',
  'checkpoint_test.cpp',
  'concurrency_test.cpp',
  'crash_sweep_test.cpp',
  'current_state_test.cpp',
  'db_compaction_test.cpp',
  'db_test.cpp',
  'directory_test.cpp',
  'fault_paths_test.cpp',
  'fault_sweep_test.cpp',
  'memtable_test.cpp',
  'metamorphic_test.cpp',
  'model_test.cpp',
  'page_pool_test.cpp',
  'range_model_test.cpp',
  'range_sweep_test.cpp',
  'ranges_test.cpp',
  'recovery_test.cpp',
  'scrub_test.cpp',
  'wal_test.cpp',
)
engine_tests += files(
  # Back.
  'block_cache_test.cpp',
  'block_test.cpp',
  'compaction_hooks_test.cpp',
  'compaction_parts_test.cpp',
  'compaction_picker_test.cpp',
  'compaction_simulation_test.cpp',
  'compaction_test.cpp',
  'filter_test.cpp',
  'merging_iterator_test.cpp',
  'table_damage_test.cpp',
  'table_format_test.cpp',
  'table_test.cpp',
  'version_test.cpp',
)
golden_root = declare_dependency(link_with: static_library('golden_root',
  configure_file(input: 'golden_root.cpp.in', output: 'golden_root.cpp',
    configuration: {'golden': meson.project_source_root() / 'tests/golden'}),
  include_directories: here))
engine_tests += files(
  # Offline.
  'golden_test.cpp',
  'inspect_test.cpp',
  'repair_test.cpp',
  'replaced_test.cpp',
  'survey_test.cpp',
)
engine_tests += files('maintenance_test.cpp', 'encryption_test.cpp', 'compaction_scale_test.cpp')
engine_tests += files('partition_test.cpp', 'range_purge_test.cpp', 'value_files_test.cpp')
engine_tests += files('bulk_load_test.cpp', 'cold_reads_test.cpp')
engine_tests += files('value_collection_test.cpp', 'value_dictionary_test.cpp')
if engine_tests.length() > 0
  suites += {'engine': [engine_tests, [engine, sim, threads, golden_root]]}
endif
