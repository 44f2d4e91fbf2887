# A cluster of three tablet servers on one machine, with Prometheus and Grafana: docker compose --file deploy/compose.yaml up
# Fluss clients connect to localhost:9123, Kafka clients to localhost:9092, and PostgreSQL clients to localhost:5433.
# The console is at http://localhost:9249, and Grafana at http://localhost:3000.
name: strom

# Clients open KV snapshots and lake files by the path that the servers report, so the host has them at the same path.
x-remote: &remote /var/lib/strom-remote:/var/lib/strom-remote

x-store: &store store:/etc/strom-store:ro

x-strom: &strom
  image: strom
  pull_policy: never
  configs:
    - { source: cluster, target: /etc/strom/cluster.yaml }
  depends_on:
    metadata-0: { condition: service_started }
    metadata-1: { condition: service_started }
    metadata-2: { condition: service_started }
    zookeeper: { condition: service_started }
    remote-directory: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 2m
  ulimits:
    nofile: 524288

# The containers of the store that the cluster does not use only sleep.
x-metadata: &metadata
  image: strom
  pull_policy: never
  init: true
  entrypoint:
    - sh
    - -c
    - |
      grep -q '^strom.etcd.members' /etc/strom-store/store.yaml || exec sleep infinity
      exec strom metadata serve --config=/etc/strom-store/store.yaml --config=/etc/strom/cluster.yaml
  configs:
    - { source: cluster, target: /etc/strom/cluster.yaml }
  depends_on:
    choose-store: { condition: service_completed_successfully }
  healthcheck: { disable: true }
  restart: unless-stopped

services:
  # A new cluster gets etcd, and one with data in ZooKeeper's volume keeps ZooKeeper.
  choose-store:
    image: strom
    pull_policy: never
    user: "0"
    entrypoint: [sh, /deploy/choose_store, /etc/strom-store, /zookeeper]
    healthcheck: { disable: true }
    volumes:
      - ./choose_store:/deploy/choose_store:ro
      - ./make_secrets:/deploy/make_secrets:ro
      - store:/etc/strom-store
      - zookeeper-data:/zookeeper:ro

  metadata-0:
    <<: *metadata
    hostname: metadata-0
    volumes: [metadata-0:/var/lib/strom, *store]

  metadata-1:
    <<: *metadata
    hostname: metadata-1
    volumes: [metadata-1:/var/lib/strom, *store]

  metadata-2:
    <<: *metadata
    hostname: metadata-2
    volumes: [metadata-2:/var/lib/strom, *store]

  zookeeper:
    image: zookeeper:3.9
    init: true
    entrypoint:
      - sh
      - -c
      - |
        grep -q '^zookeeper.address' /etc/strom-store/store.yaml || exec sleep infinity
        exec /docker-entrypoint.sh zkServer.sh start-foreground
    depends_on:
      choose-store: { condition: service_completed_successfully }
    restart: unless-stopped
    volumes: [zookeeper-data:/data, zookeeper-log:/datalog, *store]

  # Gives the directory to the servers' user, and once copies the files of earlier releases from the volume `remote`.
  remote-directory:
    image: debian:12-slim
    environment: { MODE: "755" }
    command:
      - sh
      - -ec
      - |
        [ -e /earlier/.copied ] || cp --archive /earlier/. /var/lib/strom-remote
        touch /earlier/.copied
        install --directory --mode "$$MODE" --owner 9123 --group 9123 /var/lib/strom-remote
    volumes: [remote:/earlier, *remote]

  coordinator:
    <<: *strom
    build: { context: .., dockerfile: deploy/Dockerfile, args: [STROM_COMMIT] }
    command:
      - coordinator
      - --config=/etc/strom-store/store.yaml
      - --config=/etc/strom/cluster.yaml
      - -Dadvertised.listeners=INTERNAL://coordinator:9122,CLIENT://localhost:9123
    ports: ["127.0.0.1:9123:9123", "127.0.0.1:9249:9249"]
    volumes: [coordinator:/var/lib/strom, *remote, *store]

  tablet-0:
    <<: *strom
    command:
      - tablet
      - --config=/etc/strom-store/store.yaml
      - --config=/etc/strom/cluster.yaml
      - -Dtablet-server.id=0
      - -Dadvertised.listeners=INTERNAL://tablet-0:9122,CLIENT://localhost:9124,KAFKA://localhost:9092
    ports: ["127.0.0.1:9124:9123", "127.0.0.1:9092:9092", "127.0.0.1:5433:5433"]
    volumes: [tablet-0:/var/lib/strom, *remote, *store]

  tablet-1:
    <<: *strom
    command:
      - tablet
      - --config=/etc/strom-store/store.yaml
      - --config=/etc/strom/cluster.yaml
      - -Dtablet-server.id=1
      - -Dadvertised.listeners=INTERNAL://tablet-1:9122,CLIENT://localhost:9125,KAFKA://localhost:9093
    ports: ["127.0.0.1:9125:9123", "127.0.0.1:9093:9092"]
    volumes: [tablet-1:/var/lib/strom, *remote, *store]

  tablet-2:
    <<: *strom
    command:
      - tablet
      - --config=/etc/strom-store/store.yaml
      - --config=/etc/strom/cluster.yaml
      - -Dtablet-server.id=2
      - -Dadvertised.listeners=INTERNAL://tablet-2:9122,CLIENT://localhost:9126,KAFKA://localhost:9094
    ports: ["127.0.0.1:9126:9123", "127.0.0.1:9094:9092"]
    volumes: [tablet-2:/var/lib/strom, *remote, *store]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes: [./prometheus:/etc/prometheus:ro, prometheus:/prometheus]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/strom.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/strom.json:/var/lib/grafana/dashboards/strom.json:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/strom.yaml:ro
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro

configs:
  cluster:
    file: cluster.yaml

volumes:
  coordinator:
  metadata-0:
  metadata-1:
  metadata-2:
  prometheus:
  remote:
  store:
  tablet-0:
  tablet-1:
  tablet-2:
  zookeeper-data:
  zookeeper-log:
