# The configuration that the servers of compose.yaml share. choose_store adds the address of the metadata store.
strom.etcd.session-timeout: 10 s
zookeeper.client.session-timeout: 10 s
data.dir: /var/lib/strom
remote.data.dir: /var/lib/strom-remote
default.replication.factor: 3
log.replica.min-in-sync-replicas-number: 2

# Containers use INTERNAL, and clients on the Docker host use CLIENT or KAFKA.
bind.listeners: INTERNAL://0.0.0.0:9122,CLIENT://0.0.0.0:9123,KAFKA://0.0.0.0:9092
kafka.enabled: true
internal.listener.name: INTERNAL
strom.http.listen: 0.0.0.0:9249
strom.postgres.listen: 0.0.0.0:5433

datalake.format: paimon
strom.lake.tiering: builtin
