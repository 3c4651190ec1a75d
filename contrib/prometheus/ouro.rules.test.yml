# promtool test rules contrib/prometheus/ouro.rules.test.yml
rule_files: [ouro.rules.yml]
evaluation_interval: 30s

tests:
  - name: a dead node alerts after a minute, missing replicas after fifteen
    interval: 30s
    input_series:
      - {series: 'up{job="ouro",instance="n1"}', values: "1x60"}
      - {series: 'up{job="ouro",instance="n2"}', values: "1 1 0x58"}
      - {series: 'ouro_cluster_arcs{job="ouro",instance="n1",state="quorum"}', values: "0 0 256x58"}
    alert_rule_test:
      - {eval_time: 90s, alertname: OuroNodeDown}
      - eval_time: 3m
        alertname: OuroNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: ouro, instance: n2}
            exp_annotations:
              summary: n2 cannot be scraped
              fix: Run ouro cluster status. Restart the node, or replace it with ouro cluster replace
      - {eval_time: 10m, alertname: OuroArcsDegraded}
      - eval_time: 20m
        alertname: OuroArcsDegraded
        exp_alerts:
          - exp_labels: {severity: warning, job: ouro}
            exp_annotations:
              summary: "256 arcs (partitions) have been under-replicated for 15 minutes; another failure may make them unavailable"
              fix: Restart the node that is down, or replace it with ouro cluster replace

  - name: clock skew names the skewed node, not its observers
    interval: 1m
    input_series:
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n1",peer="n2"}', values: "-2x20"}
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n1",peer="n3"}', values: "0.1x20"}
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n2",peer="n1"}', values: "2x20"}
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n2",peer="n3"}', values: "2.1x20"}
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n3",peer="n1"}', values: "-0.1x20"}
      - {series: 'ouro_clock_skew_seconds{job="ouro",instance="n3",peer="n2"}', values: "-2.1x20"}
    alert_rule_test:
      - eval_time: 10m
        alertname: OuroClockSkew
        exp_alerts:
          - exp_labels: {severity: warning, job: ouro, peer: n2}
            exp_annotations:
              summary: "The clock of n2 is 2s off, which affects last-writer-wins and TTLs"
              fix: Synchronize the clock, for example with timedatectl set-ntp true

  - name: failed requests alert above one percent
    interval: 1m
    input_series:
      - {series: 'ouro_http_requests_total{job="ouro",instance="n1",status="2xx"}', values: "0+950x20"}
      - {series: 'ouro_http_requests_total{job="ouro",instance="n1",status="5xx"}', values: "0+50x20"}
    alert_rule_test:
      - eval_time: 15m
        alertname: OuroRequestsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: ouro}
            exp_annotations:
              summary: "5% of requests fail with a 5xx status"
              fix: "Run ouro doctor. The failed requests are in the node logs"

  - name: arcs without a majority are critical immediately
    interval: 30s
    input_series:
      - {series: 'ouro_cluster_arcs{job="ouro",instance="n1",state="unavailable"}', values: "0 3x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: OuroArcsUnavailable
        exp_alerts:
          - exp_labels: {severity: critical, job: ouro}
            exp_annotations:
              summary: "3 arcs (partitions) have lost a majority of their replicas; quorum reads and writes can fail"
              fix: Run ouro cluster status to find the nodes that are down or behind

  - name: a filling disk alerts before it is full
    interval: 10m
    input_series:
      - {series: 'ouro_disk_free_bytes{job="ouro",instance="n1"}', values: "1000-10x30"}
      - {series: 'ouro_disk_size_bytes{job="ouro",instance="n1"}', values: "2000x30"}
    alert_rule_test:
      - eval_time: 4h
        alertname: OuroDiskWillFill
        exp_alerts:
          - exp_labels: {severity: warning, job: ouro, instance: n1}
            exp_annotations:
              summary: The disk of n1 is predicted to be full within a day
              fix: Free disk space, add a node, or lower this node's share with ouro cluster weight
      - {eval_time: 4h, alertname: OuroDiskLow}

  - name: a rolling upgrade alerts only if it stalls
    interval: 4m
    input_series:
      - {series: 'ouro_build_info{job="ouro",instance="n1",version="1"}', values: "1x500"}
      - {series: 'ouro_build_info{job="ouro",instance="n2",version="2"}', values: "1x500"}
    alert_rule_test:
      - {eval_time: 12h, alertname: OuroVersionsDiffer}
      - eval_time: 30h
        alertname: OuroVersionsDiffer
        exp_alerts:
          - exp_labels: {severity: info, job: ouro}
            exp_annotations:
              summary: Nodes have been running different versions for a day
              fix: Complete the upgrade on all nodes
