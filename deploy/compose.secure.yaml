# Adds logins, ACLs and TLS to compose.yaml:
#   deploy/make_secrets deploy/secrets localhost coordinator tablet-0 tablet-1 tablet-2
#   docker compose --file deploy/compose.yaml --file deploy/compose.secure.yaml up
x-secured: &secured
  entrypoint:
    - sh
    - -c
    - chmod o= /var/lib/strom && exec strom "$$@" --config=/etc/strom/secure.yaml --config=/run/secrets/secrets.yaml
    - strom
  configs:
    - { source: secure, target: /etc/strom/secure.yaml }
  secrets: [secrets.yaml, tls.crt, tls.key, ca.crt]

services:
  coordinator: *secured
  tablet-0: *secured
  tablet-1: *secured
  tablet-2: *secured

  # ACLs do not protect files, so only the group 9123 may read them on the host.
  remote-directory:
    environment: { MODE: "750" }

  prometheus:
    command: [--config.file=/etc/prometheus/prometheus.secure.yml, --storage.tsdb.path=/prometheus]
    secrets: [prometheus.password, ca.crt]

configs:
  secure: { file: secure.yaml }

secrets:
  secrets.yaml: { file: secrets/secrets.yaml }
  tls.crt: { file: secrets/tls.crt }
  tls.key: { file: secrets/tls.key }
  ca.crt: { file: secrets/ca.crt }
  prometheus.password: { file: secrets/prometheus.password }
