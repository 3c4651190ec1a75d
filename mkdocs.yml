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

# Internals, formats and decisions are built too, but stay out of the navigation and the search.
nav:
  - Home: README.md
  - Using:
      - Start:
          - using/tutorial.md
          - using/how-it-works.md
          - using/bucket-types.md
          - using/coming-from.md
      - Interfaces:
          - using/rest-api.md
          - using/command-line.md
          - using/clients.md
          - using/python.md
          - using/typescript.md
          - using/cpp.md
          - using/dynamodb.md
      - Eventual buckets:
          - using/consistency.md
          - using/types.md
      - Strong buckets:
          - using/strong-buckets.md
          - using/transactions.md
          - using/locks.md
      - Finding keys:
          - using/scans.md
          - using/indexes.md
          - using/strong-indexes.md
          - using/watches.md
      - Managing data:
          - using/buckets.md
          - using/batches.md
          - using/import-export.md
  - Operating:
      - Setting up:
          - operating/installation.md
          - operating/deployment.md
          - operating/containers.md
          - operating/bootstrap.md
          - operating/configuration.md
          - operating/resources.md
          - operating/proxies.md
          - operating/cors.md
      - Changing a cluster:
          - operating/cluster.md
          - operating/autopilot.md
          - operating/ring.md
          - operating/shards.md
          - operating/restarts.md
          - operating/upgrading.md
      - Regions:
          - operating/regions.md
          - operating/region-changes.md
          - operating/region-outages.md
      - Security:
          - security.md
          - operating/access-control.md
          - operating/identity.md
          - operating/encryption.md
          - operating/tenants.md
      - Backups:
          - operating/backup.md
          - operating/s3.md
          - operating/snapshots.md
      - Monitoring:
          - operating/monitoring.md
          - operating/metrics.md
          - operating/dashboard.md
          - operating/slow.md
      - Failures:
          - operating/recovery.md
          - operating/forced-recovery.md
          - operating/disks.md
          - operating/volumes.md
          - operating/corruption.md
          - operating/storage-tools.md
          - operating/clocks.md
  - Reference:
      - API:
          - reference/routes.md
          - reference/http.md
          - reference/operations.md
          - reference/errors.md
          - reference/limits.md
          - reference/buckets.md
          - reference/conversions.md
          - reference/guarantees.md
          - reference/types.md
          - reference/strong-buckets.md
          - reference/watches.md
          - reference/queries.md
          - reference/dynamodb.md
          - reference/dynamodb-streams.md
      - Clients:
          - reference/clients.md
          - reference/python.md
          - reference/typescript.md
          - reference/import-export.md
          - reference/triggers.md
      - Operations:
          - reference/runbook.md
          - reference/settings.md
          - reference/metrics.md
          - reference/monitoring.md
          - reference/topology.md
          - reference/access-control.md
          - reference/backup.md
          - reference/continuous-backup.md
          - reference/restore-sources.md
      - General:
          - glossary.md
          - benchmarks.md
          - benchmarks-ring.md
  - Releases:
      - repository/CHANGELOG.md
      - releases/0.9.0.md
      - releases/0.8.0.md
      - releases/0.7.0.md
      - releases/earlier.md
