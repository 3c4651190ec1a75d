# A project of its own, to copy. It finds Ouro with pkg-config, or else in subprojects/ouro.
project('ouro-examples', 'cpp', default_options: ['cpp_std=c++23', 'warning_level=3'])

ouro_client = dependency('ouro-client', fallback: 'ouro')
foreach name : ['cart', 'leader', 'transfer']
  executable(name, name + '.cpp', dependencies: ouro_client)
endforeach

executable('embedded', 'embedded.cpp', dependencies: dependency('ouro-engine', fallback: 'ouro'))
