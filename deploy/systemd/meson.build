# The systemd units, their user and their configuration files. scripts/package installs the same files.
config_dir = get_option('prefix') / get_option('sysconfdir')
foreach unit : ['ouro.service', 'ouro-backup.service', 'ouro-follower.service']
  configure_file(input: unit + '.in', output: unit,
    configuration: {'bindir': get_option('prefix') / get_option('bindir'), 'sysconfdir': config_dir},
    install_dir: 'lib/systemd/system', install_tag: 'runtime')
endforeach
install_data('ouro-backup.timer', install_dir: 'lib/systemd/system', install_tag: 'runtime')
install_data('ouro.sysusers', rename: 'ouro.conf', install_dir: 'lib/sysusers.d', install_tag: 'runtime')
foreach name : ['ouro.toml', 'backup.env']
  meson.add_install_script('install_config.sh', files(name), config_dir / 'ouro' / name, install_tag: 'runtime')
endforeach
