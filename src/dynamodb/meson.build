dynamodb_sources = files(
  'condition.cpp',
  'encoding.cpp',
  'expressions.cpp',
  'json.cpp',
  'key_condition.cpp',
  'keys.cpp',
  'number.cpp',
  'parser/condition_grammar.cpp',
  'parser/legacy.cpp',
  'parser/placeholders.cpp',
  'parser/projection_grammar.cpp',
  'parser/reserved_words.cpp',
  'parser/scanner.cpp',
  'parser/update_grammar.cpp',
  'path.cpp',
  'stored.cpp',
  'update.cpp',
  'value.cpp',
  'wire.cpp',
)

dynamodb_library = static_library('dynamodb', dynamodb_sources, dependencies: [precompiled['hot'], cluster, kv, fmt],
  override_options: no_unity.get('dynamodb', []))
hot_libraries += dynamodb_library
dynamodb = declare_dependency(link_with: dynamodb_library, dependencies: [cluster, kv])
