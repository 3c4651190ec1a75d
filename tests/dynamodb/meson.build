# Values, keys and expressions of the DynamoDB API.
suites += {'dynamodb': [files('conditions_test.cpp', 'keys_test.cpp', 'parameters_test.cpp', 'updates_test.cpp',
  'values_test.cpp'), [dynamodb]]}
