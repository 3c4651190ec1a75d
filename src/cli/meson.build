subdir('interchange')

cli = declare_dependency(
  link_with: static_library('cli', 'commands/cluster_commands.cpp', 'cluster_log.cpp', 'commands/cluster_report.cpp', 'command_line.cpp', 'config.cpp', 'demo/demo.cpp',
    'demo/demo_control.cpp', 'demo/demo_load.cpp', 'demo/demo_plan.cpp', 'commands/engine_commands.cpp', 'commands/engine_dump.cpp',
    'commands/engine_repair.cpp', 'commands/engine_report.cpp', 'commands/key_commands.cpp', 'process.cpp', 'report.cpp',
    'commands/recover_command.cpp', 'commands/recover_report.cpp',
    'commands/ring_commands.cpp', 'serve.cpp', 'serve_config.cpp', 'suggest.cpp', 'demo/supervisor.cpp', 'log.cpp', 'progress.cpp', 'settings.cpp', 'tar.cpp',
    'async_output.cpp', 'data_directory.cpp', 'otlp_json.cpp', 'process_budget.cpp', 'reload.cpp', 'span_export.cpp',
    'commands/bench.cpp', 'commands/buckets.cpp', 'commands/command_doc.cpp', 'commands/command_set.cpp', 'commands/completion.cpp',
    'commands/config.cpp', 'commands/export_command.cpp', 'commands/doctor.cpp',
    'commands/edit.cpp', 'commands/inspection.cpp', 'commands/log_lines.cpp', 'commands/manual.cpp', 'commands/node_commands.cpp', 'commands/node_table.cpp',
    'commands/operations.cpp', 'commands/scans.cpp', 'commands/serve_flags.cpp', 'commands/shell.cpp', 'commands/top.cpp', 'commands/watch.cpp',
    'commands/used_buckets.cpp', 'commands/import_command.cpp', 'interchange/batch_client.cpp', 'interchange/files.cpp', 'interchange/importer.cpp',
    'commands/node_compact.cpp', 'terminal_text.cpp', 'connection.cpp',
    'commands/encryption_commands.cpp', 'master_keys.cpp', 'secret_command.cpp',
    'access_config.cpp',
    'tls/security_directory.cpp', 'tls/tls_service.cpp', 'tls/tls_settings.cpp', 'commands/security_commands.cpp',
    'demo/demo_security.cpp',
    'commands/strong_commands.cpp', 'lock/locked_run.cpp', 'lock/process_group.cpp', 'lock/retried_request.cpp',
    override_options: light_optimization,
    dependencies: [node, client, net, import_formats, json, cli11, toml, fmt, spdlog]),
  dependencies: [node, client, net, import_formats])
