# Compatibility with the releases. upgrade_test.py needs the previous release's binary as well, so it is a stage of its
# own: scripts/test --stage upgrade.
compat_environment = ['OURO_BINARY=' + ouro.full_path(), 'OURO_RECORD=']
last_release = 'Cluster080'
test('compat_golden_core_test', python, args: ['-B', files('golden_test.py'), last_release],
  env: compat_environment, depends: ouro, suite: ['compat', 'core'], timeout: 600)
foreach name : ['backup', 'golden', 'interface', 'replay', 'start', 'stored']
  test('compat_' + name + '_test', python,
    args: ['-B', files(name + '_test.py')] + (name == 'golden' ? ['--except', last_release] : []),
    env: compat_environment, priority: priorities.get('compat_' + name, 0),
    depends: ouro, suite: 'compat', timeout: 1800)
endforeach

# It runs against a server, so clients_test.py starts it.
public_api = executable('public_api',
  files('public_api/engine.cpp', 'public_api/eventual.cpp', 'public_api/files.cpp', 'public_api/low_level.cpp',
    'public_api/main.cpp', 'public_api/queries.cpp', 'public_api/strong.cpp'),
  dependencies: [ouro_client_dep, ouro_engine_dep], override_options: ['optimization=0'])
test('compat_clients_test', python,
  args: ['-B', files('clients_test.py')], env: compat_environment + ['OURO_PUBLIC_API=' + public_api.full_path()],
  depends: [ouro, public_api], suite: 'compat', timeout: 600)
alias_target('compat_programs', ouro, public_api)
