backup = declare_dependency(
  link_with: static_library('backup', 'format/envelope.cpp', 'format/manifest.cpp',
    'store/directory_store.cpp', 'store/s3_location.cpp', 'store/s3_store.cpp', 'store/s3_xml.cpp', 'store/sigv4.cpp',
    'store/aws_config.cpp', 'store/aws_profile.cpp', 'store/credential_cache.cpp', 'store/credential_source.cpp',
    'store/directory_name.cpp', 'store/s3_failure.cpp',
    'destination_lock.cpp', 'repository.cpp', 'operations/catalog.cpp', 'operations/create.cpp',
    'operations/parallel.cpp', 'operations/prune.cpp', 'operations/restore.cpp', 'operations/verify.cpp',
    'http_cluster.cpp', 'operations/restore_plan.cpp', 'format/patch.cpp', 'operations/restore_access.cpp',
    'operations/restore_target.cpp', 'operations/segment_writer.cpp', 'operations/journals.cpp',
    'operations/cluster_time.cpp', 'operations/restore_checks.cpp', 'operations/bucket_types.cpp',
    'operations/bucket_regions.cpp', 'operations/segment_plan.cpp',
    override_options: light_optimization + no_unity.get('backup', []),
    dependencies: [client, json, fmt, libcrypto, zstd, expat]),
  dependencies: client)
