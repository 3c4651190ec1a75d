strong_units = {
  # Hosting: Raft groups, their storage, routing and administration.
  'strong_host': files(
    'host/host.cpp',
    'host/leader_term.cpp',
    'host/replica.cpp',
    'host/replica_set.cpp',
    'host/replica_store.cpp',
    'host/shard_format.cpp',
    'host/shard_leader.cpp',
    'host/shard_members.cpp',
    'host/shard_rows.cpp',
    'host/shard_sizes.cpp',
    'host/shard_wire.cpp',
    'host/snapshot_receiver.cpp',
    'host/snapshot_sender.cpp',
    'routing/shard_admin.cpp',
    'routing/shard_census.cpp',
    'routing/shard_endpoint.cpp',
    'routing/shard_router.cpp',
  ),
  # The state machine and the service above it.
  'strong_machine': files(
    'request.cpp',
    'leader/calls.cpp',
    'leader/coordinator.cpp',
    'leader/delivery.cpp',
    'leader/effects.cpp',
    'leader/event_server.cpp',
    'leader/hold_queue.cpp',
    'leader/journal.cpp',
    'leader/key_reader.cpp',
    'leader/leader_machine.cpp',
    'leader/lease_server.cpp',
    'leader/participant.cpp',
    'leader/read_coordinator.cpp',
    'leader/read_server.cpp',
    'leader/stored_state.cpp',
    'leader/sweeper.cpp',
    'model/commit.cpp',
    'model/cursors.cpp',
    'model/encoding.cpp',
    'model/evaluate.cpp',
    'model/event_fanout.cpp',
    'model/holds.cpp',
    'model/leases.cpp',
    'model/locks.cpp',
    'model/plan.cpp',
    'model/rows.cpp',
    'service/feed_fetch.cpp',
    'service/listing.cpp',
    'service/routing_service.cpp',
    'service/shard_client.cpp',
    'service/shard_feed.cpp',
    'service/subscription.cpp',
  ),
}

strong_libraries = []
foreach name, sources : strong_units
  strong_libraries += static_library(name, sources, dependencies: [cluster, kv, fmt],
    override_options: no_unity.get(name, []))
endforeach
strong = declare_dependency(link_with: strong_libraries, dependencies: [cluster, kv])
