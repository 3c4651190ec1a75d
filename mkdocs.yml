# The manual as a searchable site: mkdocs build --strict --site-dir DIR
site_name: Ouro
site_dir: build-manual
# Links name files, so the pages also open without a web server.
use_directory_urls: false
theme:
  name: mkdocs
  # The theme would load it from a CDN.
  highlightjs: false
extra_css: [site/extra.css]
hooks: [docs/site/hooks.py]
plugins:
  # Dots and slashes separate words too, so that a part of a route or file name is found.
  - search: {separator: '[\s\-/.,()]+', min_search_length: 2}

nav:
  - Home: README.md
  - Using:
      - using/tutorial.md
      - using/rest-api.md
      - using/clients.md
      - using/typescript.md
      - using/bucket-types.md
      - using/consistency.md
      - using/types.md
      - using/strong-buckets.md
      - using/dynamodb.md
      - using/buckets.md
      - using/scans.md
      - using/indexes.md
      - using/strong-indexes.md
      - using/watches.md
      - using/batches.md
      - using/command-line.md
      - using/import-export.md
      - using/errors.md
      - using/limits.md
      - using/coming-from.md
  - Operating:
      - operating/installation.md
      - operating/deployment.md
      - operating/containers.md
      - operating/configuration.md
      - operating/resources.md
      - operating/cluster.md
      - operating/autopilot.md
      - operating/regions.md
      - security.md
      - operating/access-control.md
      - operating/tenants.md
      - operating/identity.md
      - operating/encryption.md
      - operating/proxies.md
      - operating/cors.md
      - operating/restarts.md
      - operating/upgrading.md
      - operating/recovery.md
      - operating/clocks.md
      - operating/backup.md
      - operating/s3.md
      - operating/monitoring.md
      - operating/runbook.md
      - operating/metrics.md
      - operating/dashboard.md
      - operating/disks.md
      - operating/storage-tools.md
  - Internals:
      - internals/architecture.md
      - internals/source-layout.md
      - internals/names.md
      - internals/replication.md
      - internals/types.md
      - internals/rules.md
      - internals/strong-buckets.md
      - internals/shard-splits.md
      - internals/strong-indexes.md
      - internals/strong-model.md
      - internals/tables.md
      - internals/hinted-handoff.md
      - internals/anti-entropy.md
      - internals/flow-control.md
      - internals/topology.md
      - internals/autopilot.md
      - internals/transfers.md
      - internals/regions.md
      - internals/multi-key.md
      - internals/indexes.md
      - internals/ring.md
      - internals/liveness.md
      - internals/engine.md
      - internals/backups.md
      - internals/monitoring.md
      - internals/clients.md
      - Formats:
          - formats.md
          - formats/engine-files.md
          - formats/stored-rows.md
          - formats/peer-messages.md
          - formats/backups.md
      - internals/scenarios.md
      - decisions/README.md
  - Reference:
      - glossary.md
      - benchmarks.md
      - repository/CHANGELOG.md
