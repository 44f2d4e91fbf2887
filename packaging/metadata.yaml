# The defaults of strom-metadata.service. Override them in /etc/strom/server.yaml.
strom.etcd.data.dir: /var/lib/strom-metadata
