apiVersion: 1
providers:
  - name: strom
    type: file
    options:
      path: /var/lib/grafana/dashboards
