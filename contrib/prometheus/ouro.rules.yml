# Alerts for an Ouro cluster. Every metric here is in docs/operating/metrics.md (scripts/check_metrics.py looks).
# Try them: promtool test rules contrib/prometheus/ouro.rules.test.yml
groups:
  - name: ouro-availability
    rules:
      - alert: OuroNodeDown
        expr: up{job="ouro"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          fix: "ouro cluster status; start the node again, or ouro cluster replace"
      - alert: OuroArcsUnavailable
        expr: max by (job) (ouro_cluster_arcs{state="unavailable"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} arcs have no majority of their replicas: reads and writes there fail"
          fix: "ouro cluster status"
      - alert: OuroArcsDegraded
        expr: max by (job) (ouro_cluster_arcs{state="quorum"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} arcs have missed a replica for 15 minutes: one more loss may stop them"
          fix: "ouro cluster replace"
      - alert: OuroEpochsDiffer
        expr: max by (job) (ouro_ring_epoch) - min by (job) (ouro_ring_epoch) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "nodes have not agreed on the ring for a minute"
          fix: "ouro cluster status"
      - alert: OuroIndeterminateWrites
        expr: sum by (job) (rate(ouro_indeterminate_total[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} writes a second end without anybody knowing whether they happened"
          fix: "ouro cluster status; look for slow disks and lost connections"
      - alert: OuroClockSkew
        # Whoever is off itself sees all others off: all must say it of one.
        expr: min by (job, peer) (abs(ouro_clock_skew_seconds)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.peer }} is {{ $value | humanizeDuration }} off: last write wins and expiry go by it"
          fix: "timedatectl set-ntp true"
      - alert: OuroRequestsFail
        expr: |
          sum by (job) (rate(ouro_http_requests_total{status="5xx"}[5m]))
            / sum by (job) (rate(ouro_http_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all requests are answered 5xx"
          fix: "ouro doctor; the nodes' logs name the requests"
      - alert: OuroVersionsDiffer
        expr: count by (job) (count by (job, version) (ouro_build_info)) > 1
        for: 24h
        labels: {severity: info}
        annotations:
          summary: "an upgrade has not been finished for a day"
          fix: "install the same version on all nodes"

  - name: ouro-hints
    rules:
      - alert: OuroHintsOld
        expr: ouro_hints_oldest_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has kept writes for an absent node for more than an hour"
          fix: "ouro hints list"
      - alert: OuroHintsDropped
        expr: sum by (job, instance) (increase(ouro_hints_dropped_total{reason="full"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gave up writes that it kept for an absent node"
          fix: "anti-entropy brings them once the node is back: ouro repair status"

  - name: ouro-storage
    rules:
      - alert: OuroDiskLow
        expr: ouro_disk_free_bytes / ouro_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          fix: "add a node, or ouro cluster weight"
      - alert: OuroDiskWillFill
        expr: predict_linear(ouro_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day"
          fix: "add a node, or ouro cluster weight"
      - alert: OuroStorageDamaged
        expr: increase(ouro_storage_damages_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found damaged data on its disk"
          fix: "ouro engine verify; replace the disk"
      - alert: OuroStorageRefusesWrites
        expr: ouro_storage_pressure_ratio >= 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the {{ $labels.db }} engine of {{ $labels.instance }} takes no writes"
          fix: "look into the node's log for why"
      - alert: OuroSlowWrites
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le)
            (rate(ouro_operation_duration_seconds_bucket{op="put",stage="storage"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "one in a hundred writes takes {{ $value | humanizeDuration }} on the disk of {{ $labels.instance }}"
          fix: "look at the disk's latency"
