subdir('raft')

cluster = declare_dependency(
  link_with: static_library('cluster',
    'cluster/apply/apply.cpp',
    'cluster/apply/apply_boots.cpp',
    'cluster/apply/apply_buckets.cpp',
    'cluster/apply/apply_change.cpp',
    'cluster/apply/apply_members.cpp',
    'cluster/apply/apply_names.cpp',
    'cluster/apply/apply_staging.cpp',
    'cluster/state/arc_lists.cpp',
    'cluster/cluster_wire.cpp',
    'cluster/state/command_codec.cpp',
    'cluster/state/commands.cpp',
    'cluster/departures.cpp',
    'cluster/state/identity.cpp',
    'cluster/liveness.cpp',
    'cluster/state/next_owners.cpp',
    'cluster/state/plan_hash.cpp',
    'cluster/planning/plan_warnings.cpp',
    'cluster/state/quorum_needs.cpp',
    'cluster/replicated_metadata.cpp',
    'cluster/state/rules.cpp',
    'cluster/sightings.cpp',
    'cluster/state/state.cpp',
    'cluster/state/state_check.cpp',
    'cluster/state/state_codec.cpp',
    'cluster/state/state_view.cpp',
    'cluster/steward.cpp',
    'cluster/planning/steward_plan.cpp',
    'cluster/swim/coding.cpp',
    'cluster/swim/members.cpp',
    'cluster/swim/round_trips.cpp',
    'cluster/swim/rumours.cpp',
    'cluster/swim/suspicion.cpp',
    'cluster/swim/swim.cpp',
    'cluster/swim/swim_probe.cpp',
    'cluster/planning/topology_plan.cpp',
    'cluster/state/view.cpp',
    'cluster/planning/voters.cpp',
    'cluster/planning/what_if.cpp',
    'cluster/planning/bucket_quorums.cpp',
    'cluster/planning/transfer_time.cpp',
    'cluster/state/boot_numbers.cpp',
    'cluster/state/access_rules.cpp',
    'cluster/apply/apply_access.cpp',
    'cluster/apply/apply_strong.cpp',
    'cluster/state/shard_placement.cpp',
    dependencies: [raft, ring, engine, runtime]),
  dependencies: [raft, ring, engine, runtime])

subdir('kv')
subdir('strong')
subdir('security')
subdir('api')
subdir('client')
subdir('backup')
subdir('node')
subdir('cli')
