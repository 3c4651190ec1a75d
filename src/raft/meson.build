raft_sources = files(
  'core.cpp',
  'election.cpp',
  'follower.cpp',
  'forgotten.cpp',
  'format.cpp',
  'group.cpp',
  'log.cpp',
  'membership.cpp',
  'progress.cpp',
  'quorum.cpp',
  'read_queue.cpp',
  'reads.cpp',
  'recovery.cpp',
  'replication.cpp',
  'storage.cpp',
  'types.cpp',
  'wire.cpp',
)

raft_library = static_library('raft', raft_sources, dependencies: [precompiled['hot'], engine, runtime],
  override_options: no_unity.get('raft', []))
hot_libraries += raft_library
raft = declare_dependency(link_with: raft_library, dependencies: [engine, runtime])
