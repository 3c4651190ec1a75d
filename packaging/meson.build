# The systemd unit, its user and its configuration file. scripts/package installs the same files.
config_dir = get_option('prefix') / get_option('sysconfdir')
configure_file(input: 'ouro.service.in', output: 'ouro.service',
  configuration: {'bindir': get_option('prefix') / get_option('bindir'), 'sysconfdir': config_dir},
  install_dir: 'lib/systemd/system', install_tag: 'runtime')
install_data('ouro.sysusers', rename: 'ouro.conf', install_dir: 'lib/sysusers.d', install_tag: 'runtime')
meson.add_install_script('install_config.sh', files('ouro.toml'), config_dir / 'ouro' / 'ouro.toml', install_tag: 'runtime')
