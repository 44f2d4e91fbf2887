# Strom's configuration: one `key: value` per line. `strom config` prints every option with its default.

data.dir: /var/lib/strom

# Clients and lake engines open KV snapshots and lake files by path. By default these are in /var/lib/strom/remote.data,
# which only the group strom can reach. Add their users to that group, or name another directory or an S3 bucket.
# remote.data.dir: /srv/strom-remote

# Anyone who can connect has full access. Before you bind another address, turn on logins, ACLs and TLS: see
# docs/operations/security.md in share/doc/strom.
bind.listeners: FLUSS://localhost:9123

# Also serve Kafka clients, on localhost:9092 unless bind.listeners has a listener named KAFKA. See docs/reference/kafka.md.
# kafka.enabled: true

# Also let PostgreSQL clients and BI tools read. See docs/reference/postgres.md.
# strom.postgres.listen: localhost:5433

# The web console, the JSON API, /metrics and /health.
strom.http.listen: localhost:9249

# Fsync each write before acknowledging it, so that it also survives a power loss.
# strom.log.sync-before-ack: true
