node_units = {
  'node_requests': files(
    'clock_monitor.cpp',
    'dispatcher.cpp',
    'shard.cpp',
  ),
  'node_control': files(
    'administration.cpp',
    'clock_log.cpp',
    'control.cpp',
    'data_documents.cpp',
    'join.cpp',
    'memory_plan.cpp',
    'node.cpp',
    'node_access.cpp',
    'peer_key_registry.cpp',
    'recovery.cpp',
    'repaired_meta.cpp',
    'request_log.cpp',
    'scrub.cpp',
    'self_check.cpp',
    'standing_faults.cpp',
    'storage.cpp',
    'bootstrap/bootstrapper.cpp',
    'bootstrap/founding_record.cpp',
    'bootstrap/founding_rules.cpp',
    'bootstrap/founding_voter.cpp',
    'bootstrap/identity_monitor.cpp',
    'bootstrap/identity_rules.cpp',
    'bootstrap/probe.cpp',
    'bootstrap/prober.cpp',
    'strong/disk_trust.cpp',
    'strong/shard_faults.cpp',
    'strong/startup_wait.cpp',
    'strong/strong_database.cpp',
    'strong/strong_loops.cpp',
    'strong/strong_supervisor.cpp',
    'upkeep/corruption_repair.cpp',
    'upkeep/encryption_manager.cpp',
    'upkeep/key_rotation.cpp',
    'upkeep/reclaim_policy.cpp',
    'upkeep/space_reclaimer.cpp',
    'upkeep/startup_repair.cpp',
    'upkeep/storage_supervisor.cpp',
  ),
}

node_libraries = []
foreach name, sources : node_units
  node_libraries += static_library(name, sources, dependencies: [api, kv, cluster, json, spdlog],
    override_options: (name == 'node_requests' ? [] : light_optimization) + no_unity.get(name, []))
endforeach
node = declare_dependency(link_with: node_libraries, dependencies: [api, kv, cluster])
