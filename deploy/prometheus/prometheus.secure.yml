# prometheus.yml for a secured cluster. The user needs: strom acl grant --principal prometheus --operation describe --cluster
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: strom
    scheme: https
    tls_config:
      ca_file: /run/secrets/ca.crt
    basic_auth:
      username: prometheus
      password_file: /run/secrets/prometheus.password
    static_configs:
      - targets: [coordinator:9249, tablet-0:9249, tablet-1:9249, tablet-2:9249]
