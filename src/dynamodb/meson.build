dynamodb_sources = files(
  'json.cpp',
)

dynamodb_library = static_library('dynamodb', dynamodb_sources, dependencies: [kv, fmt],
  override_options: no_unity.get('dynamodb', []))
dynamodb = declare_dependency(link_with: dynamodb_library, dependencies: [kv])
