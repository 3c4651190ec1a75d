# One libFuzzer target per input that strangers write, or a failing disk.
fuzz_targets = {
  'access': [api],
  'dynamodb': [api],
  'engine_block': [engine],
  'engine_encryption': [engine, sim],
  'engine_log': [engine, sim],
  'engine_manifest': [engine, sim],
  'engine_table': [engine, sim],
  'engine_value': [engine, sim],
  'frame': [net],
  'http_codec': [net],
  'import': [import_formats, json],
  'index': [kv],
  'liveness': [cluster],
  'record': [kv],
  'strong_messages': [strong],
  'tls': [net],
  'strong_request': [api],
  'backup': [backup],
}

# The short form, in every build: all targets in one test.
fuzz_layers = [engine, sim, net, json, api, import_formats, cluster, strong, backup]
fuzz_uses = fuzz_layers
foreach name : fuzz_targets.keys()
  fuzz_uses += declare_dependency(link_with: static_library('fuzz_' + name, name + '_fuzz.cpp', include_directories: here,
    dependencies: [precompiled['cold'], fuzz_layers], override_options: tier_options['cold'],
    cpp_args: '-DLLVMFuzzerTestOneInput=fuzz_' + name))
endforeach
suites += {'fuzz': [files('engine_corpus.cpp', 'short_test.cpp'), fuzz_uses]}

# The long form. Configure with CXX=clang++, -Dfuzz=true -Db_lundef=false -Db_sanitize=address,undefined and
# -Dcpp_args=-fsanitize=fuzzer-no-link (the layers under test report what they cover), as `scripts/torture fuzz` does, which also runs them.
if get_option('fuzz')
  foreach name, uses : fuzz_targets
    executable(name + '_fuzz', name + '_fuzz.cpp', include_directories: here, dependencies: uses,
      cpp_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
  endforeach
  executable('engine_seeds', 'engine_corpus.cpp', 'engine_seeds.cpp', include_directories: here, dependencies: [engine, sim, backup, api])
endif
