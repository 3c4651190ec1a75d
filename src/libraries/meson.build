# Debian has no static archives of fmt, spdlog and toml++. Their headers hold their implementations,
# which are compiled here, once, in place of the shared libraries.
headers_only = {'compile_args': true, 'includes': true}
compiled_in = {'build_by_default': false, 'pic': true}

# fmt.cpp lists the templates of these versions. A shared spdlog would bring a second copy of fmt.
if (fmt.type_name() == 'pkgconfig' and fmt.version().version_compare('<11') and
    spdlog.type_name() == 'pkgconfig' and spdlog.version().version_compare('<1.16'))
  fmt = fmt.partial_dependency(kwargs: headers_only)
  fmt = declare_dependency(dependencies: fmt,
    link_with: static_library('fmt', 'fmt.cpp', dependencies: fmt, kwargs: compiled_in, override_options: ['unity=off']))
  spdlog = [spdlog.partial_dependency(kwargs: headers_only), fmt, threads]
  spdlog = declare_dependency(dependencies: spdlog,
    link_with: static_library('spdlog', 'spdlog.cpp', dependencies: spdlog, kwargs: compiled_in,
      override_options: tier_options['cold'] + ['unity=off']))
else
  static_runtime = false
endif

if toml.type_name() == 'pkgconfig'
  toml = toml.partial_dependency(kwargs: headers_only)
  toml = declare_dependency(dependencies: toml,
    link_with: static_library('toml', 'toml.cpp', dependencies: toml, kwargs: compiled_in,
      override_options: tier_options['cold'] + ['unity=off']))
endif
