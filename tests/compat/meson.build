# Compatibility with the releases. upgrade_test.py and stored_test.py need their
# binaries as well, so they are a stage of their own: scripts/test --stage upgrade.
last_release = 'Cluster070'
test('compat_golden_core_test', python, args: ['-B', files('golden_test.py'), last_release],
  env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_RECORD='], depends: ouro, suite: ['compat', 'core'], timeout: 600)
foreach name : ['backup', 'golden', 'interface', 'level', 'requests']
  test('compat_' + name + '_test', python,
    args: ['-B', files(name + '_test.py')] + (name == 'golden' ? ['--except', last_release] : []),
    env: ['OURO_BINARY=' + ouro.full_path(), 'OURO_RECORD='], priority: priorities.get('compat_' + name, 0),
    depends: ouro, suite: 'compat', timeout: 1800)
endforeach

public_api = executable('public_api', 'public_api.cpp', include_directories: here,
  dependencies: [client, engine, ring], override_options: ['optimization=0'])
test('compat_public_api', public_api, suite: 'compat')

# These run against a server, so clients_test.py starts them.
compat_programs = [ouro]
compat_environment = ['OURO_BINARY=' + ouro.full_path(), 'OURO_RECORD=']
foreach name : ['public_api_0_2_0', 'public_api_0_3_0', 'public_api_0_4_0', 'public_api_0_5_0', 'public_api_0_6_0',
    'public_api_0_7_0']
  compat_programs += executable(name, name + '.cpp',
    dependencies: [ouro_client_dep, ouro_engine_dep], override_options: ['optimization=0'])
  compat_environment += 'OURO_' + name.to_upper() + '=' + compat_programs[-1].full_path()
endforeach
test('compat_clients_test', python,
  args: ['-B', files('clients_test.py')], env: compat_environment,
  depends: compat_programs, suite: 'compat', timeout: 600)
alias_target('compat_programs', compat_programs, public_api)
