sim = declare_dependency(
  link_with: static_library('sim',
    'clock.cpp', 'crash_image.cpp', 'disk.cpp', 'file_system.cpp', 'file_system_control.cpp',
    'link_faults.cpp', 'reachability.cpp',
    'machine.cpp', 'nemesis.cpp', 'network.cpp', 'network_faults.cpp', 'scheduler.cpp',
    'sim_frame.cpp', 'sim_introduction.cpp', 'sim_lane.cpp', 'sim_peers.cpp', 'sim_server.cpp',
    'sim_world.cpp', 'clock_faults.cpp', 'run.cpp',
    dependencies: [precompiled['hot'], runtime], override_options: no_unity.get('sim', [])),
  dependencies: runtime)
