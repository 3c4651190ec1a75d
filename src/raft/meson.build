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

raft = declare_dependency(
  link_with: static_library('raft', raft_sources, dependencies: [engine, runtime],
    override_options: no_unity.get('raft', [])),
  dependencies: [engine, runtime])
