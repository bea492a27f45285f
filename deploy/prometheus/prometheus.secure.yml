# Prometheus for the cluster of deploy/compose.secure.yaml. Its user needs Describe on the cluster.
# Elsewhere the targets and the two paths differ: see docs/security.md.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - rules/*.yml

scrape_configs:
  - job_name: ottla
    # With `ottla broker --processes`, list only each machine's first broker. It reports the others,
    # with their own `instance` labels.
    params: { scope: [machine] }
    honor_labels: true
    scheme: https
    tls_config: { ca_file: /run/ottla/ca.crt }
    basic_auth: { username: prometheus, password_file: /run/ottla/password }
    static_configs:
      - targets: ["broker-1:9292", "broker-2:9292", "broker-3:9292"]
        labels:
          cluster: ottla
    metric_relabel_configs:
      # Only one broker reports each partition (its leader), group (its coordinator) and topic. The
      # series must stay the same when that broker changes. kafka_exporter's dashboards also expect
      # these series under one instance.
      - source_labels: [__name__, cluster]
        regex: (?:kafka_topic_.+|kafka_consumergroup_.+|ottla_consumergroup_(?:state|generation));(.+)
        target_label: instance
        replacement: $1
  - job_name: ottla-monitor
    static_configs:
      - targets: ["monitor:9592"]
        labels:
          cluster: ottla
  - job_name: ottla-connect
    static_configs:
      # List each `ottla connect` here, such as "connect:9692".
      - targets: []
        labels:
          cluster: ottla
