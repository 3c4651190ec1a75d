# Quick unit tests for the default run, of the layers whose own suites take too long to compile for it. They check
# rules that a few simulated or real clusters rarely depend on. Files of other folders also stay in their own suites.
suites += {'layers': [
  files(
    '../cluster/swim_rules_test.cpp',
    '../dynamodb/conditions_test.cpp',
    '../net/pending_calls_test.cpp',
    '../runtime/semaphore_test.cpp',
    '../strong/holds_test.cpp',
    'identity_rules_test.cpp',
    'json_string_test.cpp',
    'retry_test.cpp',
  ), [sim_cluster]]}
