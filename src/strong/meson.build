# Hosting: Raft groups, their storage, routing and administration.
strong_host_sources = files(
)

# The state machine and the service above it.
strong_machine_sources = files(
)

strong_libraries = []
foreach name, sources : {'strong_host': strong_host_sources, 'strong_machine': strong_machine_sources}
  if sources.length() > 0
    strong_libraries += static_library(name, sources, dependencies: [cluster, fmt])
  endif
endforeach
strong = declare_dependency(link_with: strong_libraries, dependencies: cluster)
