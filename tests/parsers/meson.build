# The tests of other suites that decode bytes from clients and peers, as one program for the address sanitizer.
# The suite fuzz covers the engine's files, and the suite api what needs the route table.
if get_option('b_sanitize').contains('address')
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
  suites += {'parsers': [parser_tests, [api, cluster, sim, json]]}
endif
