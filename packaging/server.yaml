# Strom's configuration: one `key: value` per line. `strom config` prints every option with its default.

data.dir: /var/lib/strom

# Strom has no authentication yet. Bind another address only on a trusted network.
bind.listeners: FLUSS://localhost:9123

# /metrics and /health
strom.http.listen: localhost:9249

# Fsync each write before acknowledging it, so that it also survives a power loss.
# strom.log.sync-before-ack: true
