# Compatibility with release 0.1.0. upgrade_test.py needs that release's binary as well, so it is
# a stage of its own: scripts/test --stage upgrade.
foreach name : ['golden', 'interface']
  test('compat_' + name + '_test', find_program('python3'),
    args: ['-B', files(name + '_test.py')],
    env: ['OURO_BINARY=' + ouro.full_path()],
    depends: ouro, suite: 'compat', timeout: 600)
endforeach

test('compat_public_api', executable('public_api', 'public_api.cpp', include_directories: here,
    dependencies: [client, engine, ring], override_options: ['optimization=0']),
  suite: 'compat')
