# The tests of other suites that decode bytes from clients and peers, as one program that is small
# enough to run under the address sanitizer by default. The suite fuzz covers the engine's files.
# Tests that need the route table run under the sanitizer with the suite api, in the stage `address`.
#
# In such a build both suites link `decoders` instead of the upper layers, which take several times
# as long to compile. If either reports an undefined reference, add the source that defines it.
if get_option('b_sanitize').contains('address')
  decoder_units = {
    'api_decoders': [
      'api/access/access_request_json', 'api/keys/from_json', 'api/data/kv_fields',
      'api/data/kv_terms', 'api/keys/preconditions', 'api/http/content_coding', 'api/http/content_coding_stream',
      'api/http/json', 'api/http/json_reader', 'api/http/json_text', 'api/http/negotiation', 'api/http/problem',
      'api/http/respond', 'api/http/text', 'api/http/unsent', 'api/http/value_meta', 'api/strong/conditions',
      'api/strong/request_json', 'api/strong/response_json', 'api/http/json_body', 'api/http/meta_json',
      'api/http/region_names', 'api/http/aws_response', 'api/keys/key_options', 'api/keys/key_request',
      'api/keys/txn_json'],
    'dynamodb_api_decoders': [
      'api/dynamodb/capacity', 'api/dynamodb/api_error', 'api/dynamodb/item_request', 'api/dynamodb/item_response',
      'api/dynamodb/item_txn', 'api/dynamodb/page_builder', 'api/dynamodb/page_request', 'api/dynamodb/parameters',
      'api/dynamodb/tables/schema_parameters', 'api/dynamodb/tables/table_json', 'api/dynamodb/tables/table_requests',
      'api/strong/failure_problem'],
    'security_decoders': ['security/jose_json', 'security/name_map', 'security/public_key', 'security/token'],
    'file_decoders': [
      'backup/format/envelope', 'backup/format/manifest', 'backup/operations/restore_plan',
      'backup/format/patch', 'backup/operations/bucket_regions',
      'backup/store/s3_xml', 'cli/interchange/batch_operation', 'cli/interchange/csv_records',
      'cli/interchange/csv_scanner', 'cli/interchange/json_records', 'cli/interchange/json_scanner',
      'cli/interchange/record_builder', 'cli/interchange/record_input', 'cli/interchange/text_input',
      'cli/interchange/column_types'],
    'strong_decoders': [
      'strong/model/index/index_rows', 'strong/model/index/where', 'strong/model/index/claims', 'strong/model/index/index_changes',
      'strong/model/index/json_schema', 'strong/model/index/shard_index', 'strong/model/index/table_schema',
      'strong/model/commit', 'strong/model/cursors', 'strong/model/encoding', 'strong/model/evaluate',
      'strong/model/json_edit', 'strong/model/leases', 'strong/model/locks', 'strong/model/plan',
      'strong/model/layout', 'strong/model/numbers', 'strong/model/rows', 'strong/growth_status', 'strong/request', 'strong/model/items'],
    'kv_decoders': [
      'kv/feed/cursor_arcs', 'kv/feed/feed_cursor', 'kv/feed/feed_messages', 'kv/hints/hint', 'kv/hints/hint_wire',
      'kv/model/context', 'kv/model/dot', 'kv/model/dot_set', 'kv/model/dot_set_coding', 'kv/model/failure',
      'kv/model/object', 'kv/model/passed', 'kv/model/record', 'kv/model/retries', 'kv/model/shown',
      'kv/model/storage_key', 'kv/scan/cursor_seal', 'kv/scan/list_cursor', 'kv/scan/page_wire', 'kv/wire/bundle',
      'kv/model/archive_row', 'kv/wire/transfer_wire', 'kv/wire/wire', 'kv/wire/wire_parts', 'kv/model/partial_record',
      'kv/model/index/filter', 'kv/model/index/index_schema', 'kv/model/index/path',
      'kv/model/index/query', 'kv/model/index/term', 'kv/model/index/aggregation', 'kv/model/index/case_folding',
      'kv/model/index/query_plan', 'kv/model/index/tuples',
      'kv/model/merge', 'kv/model/sessions', 'kv/model/stamp', 'kv/model/types/counter', 'kv/model/types/document',
      'kv/model/types/member_key', 'kv/model/types/rendered', 'kv/model/types/share',
      'kv/model/types/typed_write', 'kv/model/archived_request', 'kv/model/types/document_history',
      'kv/model/types/document_fields', 'kv/model/types/replaced_fields', 'kv/model/corrections'],
  }
  decoder_libraries = [static_library('dynamodb_decoders', dynamodb_sources, dependencies: [cluster, fmt])]
  foreach unit, names : decoder_units
    sources = []
    foreach name : names
      sources += files('../../src' / name + '.cpp')
    endforeach
    # The decoders of src/kv share file-local names.
    decoder_libraries += static_library(unit, sources, override_options: unit == 'kv_decoders' ? ['unity=off'] : [],
      dependencies: [cluster, json, fmt, libcrypto, zlib, zstd, expat, icu])
  endforeach
  decoders = declare_dependency(link_with: decoder_libraries, dependencies: [cluster, own_json])

  parser_tests = files('../cluster/state_fixture.cpp')
  foreach name : [
      'api/batch_reader', 'api/content_coding_stream', 'api/json_text', 'api/kv_fields', 'api/kv_terms',
      'api/preconditions', 'api/strong_requests', 'api/text',
      'cluster/cluster_wire', 'cluster/metadata_codec', 'cluster/swim_coding',
      'kv/bundle', 'kv/context', 'kv/dot_set', 'kv/feed/feed_cursor', 'kv/feed/feed_messages', 'kv/hint',
      'kv/record', 'kv/scan/list_cursor', 'kv/scan/page_wire', 'kv/storage_key', 'kv/transfer_wire',
      'kv/types/counter', 'kv/types/document', 'kv/wire', 'raft/format']
    parser_tests += files('..' / name + '_test.cpp')
  endforeach
  suites += {'parsers': [parser_tests, [decoders, sim, json]]}
endif
