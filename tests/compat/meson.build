# Compatibility with releases 0.1.0 and 0.2.0. upgrade_test.py and stored_test.py need their
# binaries as well, so they are a stage of their own: scripts/test --stage upgrade.
foreach name : ['backup', 'golden', 'interface', 'level', 'requests']
  test('compat_' + name + '_test', find_program('python3'),
    args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()],
    depends: ouro, suite: 'compat', timeout: 600)
endforeach

test('compat_public_api', executable('public_api', 'public_api.cpp', include_directories: here,
    dependencies: [client, engine, ring], override_options: ['optimization=0']),
  suite: 'compat')

# Runs against a server, so clients_test.py starts it.
public_api_0_2_0 = executable('public_api_0_2_0', 'public_api_0_2_0.cpp',
  dependencies: [ouro_client_dep, ouro_engine_dep], override_options: ['optimization=0'])
test('compat_clients_test', find_program('python3'),
  args: ['-B', files('clients_test.py')],
  env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_PUBLIC_API_0_2_0=' + public_api_0_2_0.full_path()],
  depends: [ouro, public_api_0_2_0], suite: 'compat', timeout: 600)
