ring_sources = files(
  'ideal.cpp',
  'placement.cpp',
  'planner.cpp',
  'planner/bargain.cpp',
  'planner/draft.cpp',
  'planner/explain.cpp',
  'planner/min_cost_flow.cpp',
  'planner/move_bound.cpp',
  'planner/problem.cpp',
  'planner/search.cpp',
  'planner/seed.cpp',
  'planner/settle.cpp',
  'planner/walks.cpp',
  'preference_table.cpp',
  'ring.cpp',
  'token.cpp')
ring_library = static_library('ring', ring_sources, dependencies: base, override_options: no_unity.get('ring', []))
hot_libraries += ring_library
ring = declare_dependency(link_with: ring_library, dependencies: base)
