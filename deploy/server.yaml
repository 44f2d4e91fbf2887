# The container image's configuration: a standalone server for clients on the Docker host.
data.dir: /var/lib/strom
bind.listeners: FLUSS://0.0.0.0:9123
advertised.listeners: FLUSS://localhost:9123
strom.http.listen: 0.0.0.0:9249
strom.ingest.secrets.dir: /etc/strom/ingest
