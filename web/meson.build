# The dashboard as a C++ file for src/api. The committed bundle, dist/index.html, needs no Node to build.
webui = get_option('webui')
if webui == 'auto'
  webui = import('fs').exists('dist/index.html') ? 'prebuilt' : 'build'
endif

webui_page = []
if webui == 'prebuilt'
  webui_page = files('dist/index.html')
elif webui == 'build'
  webui_page = custom_target('webui', output: 'index.html', build_always_stale: true, console: true,
    command: [find_program('npm'), '--prefix', meson.current_source_dir(), 'run', 'build', '--',
      '--outDir', meson.current_build_dir()])
endif

webui_source = custom_target('webui_source', input: webui_page, output: 'dashboard_page.cpp',
  command: [python, files('embed.py'), '@OUTPUT@', '@INPUT@'],
  depend_files: files('embed.py'))
