catch2 = dependency('catch2-with-main', 'catch2')
catch_main = static_library('catch_main', 'support/catch_main.cpp', dependencies: catch2)

# Each folder adds its suites: name: [sources, what it may link]. A unit test links its own layer and
# none above it.
suites = {}
subdir('base')
subdir('ring')
subdir('runtime')
subdir('engine')
subdir('net')
subdir('sim')
subdir('kv')
subdir('api')
subdir('raft')
subdir('cluster')
subdir('node')
subdir('many')
subdir('scenarios')
subdir('client')
subdir('cli')
subdir('fuzz')

foreach name, suite : suites
  # The layers under test are optimised; the tests themselves need not be.
  test(name, executable(name + '_test', suite[0], link_with: catch_main, include_directories: here,
      dependencies: [catch2, suite[1]], override_options: ['optimization=1']),
    suite: name, timeout: 300)
endforeach

subdir('compat')
subdir('integration')
subdir('lint')
