# The suites of a test that needs the machine to itself: scripts/test compiles nothing beside it.
exclusive = ['integration', 'exclusive']

# The steps of a user on real processes; each file starts clusters of its own on free ports.
foreach name : ['access', 'backup', 'buckets', 'command', 'config', 'contract', 'crash', 'encryption', 'engine', 'founding', 'hostile', 'http_client', 'interchange', 'many', 'metrics', 'notify', 'online_backup', 'process', 'proxy', 'readme', 'recover', 'refusal', 'repair', 'rolling', 'scenarios',
    'storage', 'store', 'secure_cluster', 'secure_rollout', 'tls', 'told', 'topology', 'trace', 'types', 'watch', 'watch_command']
  test(name + '_test', find_program('python3'),
    args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()],
    # Its plan is computed at the lowest priority, and times out beside tests that keep all cores busy.
    is_parallel: name != 'contract',
    depends: ouro, suite: name == 'contract' ? exclusive : 'integration', timeout: 600)
endforeach

# JWTs, names in client certificates, revocations and renewed token files.
test('identity_test', find_program('python3'), args: ['-B', files('identity_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

test('jwt_providers_test', find_program('python3'), args: ['-B', files('jwt_providers_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

test('audit_test', find_program('python3'), args: ['-B', files('audit_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

# Clients that are not Ouro's own: fetch, requests and browsers.
foreach name : ['browser_requests', 'ordinary_clients']
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
endforeach

# Awkward names in output, logs and printed commands.
test('text_test', find_program('python3'), args: ['-B', files('text_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

# The ouro command on documents, counters and sets.
test('types_cli_test', find_program('python3'), args: ['-B', files('types_cli_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

foreach name : ['autopilot', 'delete_prefix', 'dynamodb', 'dynamodb_access', 'dynamodb_balancer', 'dynamodb_tables', 'holders', 'hung_node', 'tenants', 'workers']
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
endforeach

# Watches with values, and Ouro-TTL: keep.
test('values_test', find_program('python3'), args: ['-B', files('values_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

# Backup destinations: S3 and STS as mocks on loopback, and directories.
foreach name : ['backup_destination', 's3_mock']
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
endforeach

# What monitoring shows of clients' operations.
test('operations_test', find_program('python3'), args: ['-B', files('operations_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

test('bounds_test', find_program('python3'), args: ['-B', files('bounds_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
test('dashboard_data_test', find_program('python3'), args: ['-B', files('dashboard_data_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

test('types_backup_test', find_program('python3'), args: ['-B', files('types_backup_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
test('last_backup_test', find_program('python3'), args: ['-B', files('last_backup_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)

test('disk_recovery_test', find_program('python3'), args: ['-B', files('disk_recovery_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
foreach name : ['backup_clock', 'backup_rate_limit', 'disk_usage', 'value_files', 'doctor', 'documents', 'key_report', 'key_update']
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
endforeach

# Indexes and queries, the Python client's JSON operations, and the shop that uses both.
foreach name : ['indexes', 'python_documents', 'python_queries', 'shop', 'strong_indexes', 'strong_queries']
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()], depends: ouro, suite: 'integration', timeout: 600)
endforeach

# Strong buckets.
process_campaign = executable('process_campaign', 'process_campaign.cpp', include_directories: here,
  dependencies: [campaign, net], override_options: ['optimization=0'])
foreach name : ['consistency', 'lock', 'strong_api', 'strong_backup', 'strong_disk', 'strong_growth', 'strong_split_watch',
                'strong_features']
  test(name + '_test', find_program('python3'),
    args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_CAMPAIGN=' + process_campaign.full_path()],
    depends: [ouro, process_campaign], suite: 'integration', timeout: 600)
endforeach

# Delayed and cut links. It has deadlines of seconds, so it runs alone.
test('network_test', find_program('python3'), args: ['-B', files('network_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], is_parallel: false,
  depends: ouro, suite: exclusive, timeout: 600)

# Several regions, with a delayed link that is cut. Up to seven nodes, so it runs alone.
test('regions_test', find_program('python3'), args: ['-B', files('regions_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path()], is_parallel: false,
  depends: ouro, suite: exclusive, timeout: 600)

# Every change of a cluster while clients write: nothing may be lost, or fail for good.
test('churn_test', find_program('python3'),
  args: ['-B', files('../../bench/churn.py'), '--quick'],
  env: ['OURO_BINARY=' + ouro.full_path()],
  depends: ouro, suite: 'integration', timeout: 600)

# The engine alone, killed on the real disk.
engine_writer = executable('engine_writer', 'engine_writer.cpp', include_directories: here,
  dependencies: [engine, net])
test('kill_test', find_program('python3'), args: ['-B', files('kill_test.py')],
  env: ['OURO_ENGINE_WRITER=' + engine_writer.full_path()],
  depends: engine_writer, suite: 'integration', timeout: 600)

# The client libraries. client_packaging_test.py is slow, and is the stage `clients` of scripts/test.
routing_driver = executable('routing_driver', 'routing_driver.cpp', dependencies: ouro_client_dep)
sdk_cases = executable('sdk_cases', 'sdk_cases.cpp', 'sdk_failover_cases.cpp', 'sdk_feature_cases.cpp',
  'sdk_token_cases.cpp', 'sdk_application_cases.cpp', 'sdk_type_cases.cpp', 'sdk_connection_cases.cpp',
  'sdk_session_cases.cpp', 'sdk_routing_cases.cpp',
  link_with: catch_main,
  dependencies: [catch2, ouro_client_dep], override_options: ['optimization=0'])
foreach name : ['cpp_client', 'python_client', 'python_token', 'python_asyncio', 'python_application', 'python_http',
    'python_connections', 'python_recipes', 'python_sessions', 'python_types', 'openapi_examples'] + (get_option('b_sanitize') == 'none' ? ['examples'] : [])
  test(name + '_test', find_program('python3'), args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_SDK_CASES=' + sdk_cases.full_path(),
      'OURO_BUILD=' + meson.project_build_root()],
    depends: [ouro, sdk_cases, engine_library], suite: 'integration', timeout: 600)
endforeach

test('routing_test', find_program('python3'), args: ['-B', files('routing_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_ROUTING_DRIVER=' + routing_driver.full_path()],
  depends: [ouro, routing_driver], suite: 'integration', timeout: 600)

# Everything that the tests above run or install.
alias_target('integration_programs', ouro, process_campaign, engine_writer, sdk_cases, routing_driver, engine_library)
