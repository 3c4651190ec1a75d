json_library = static_library('json', files('json_string.cpp', 'json_tree.cpp', 'json_value.cpp'),
  dependencies: [precompiled['hot'], base], override_options: no_unity.get('json', []))
hot_libraries += json_library
# `json` is the third-party library.
own_json = declare_dependency(link_with: json_library, dependencies: [base])
