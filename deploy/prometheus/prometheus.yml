# Scrapes the cluster of compose.yaml. The alerts and the dashboard expect one job per cluster, with "strom" in its name.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: strom
    static_configs:
      - targets: [coordinator:9249, tablet-0:9249, tablet-1:9249, tablet-2:9249]
