# What compose.secure.yaml adds to cluster.yaml. The passwords are in secrets/secrets.yaml.
security.protocol.map: INTERNAL:SASL,CLIENT:SASL
authorizer.enabled: true
super.users: User:admin

# CLIENT is published only on the Docker host's loopback address, and has no TLS, so that Fluss's clients work without a proxy.
security.ssl.enabled.listeners: INTERNAL
security.ssl.certificate.path: /run/secrets/tls.crt
security.ssl.key.path: /run/secrets/tls.key
security.ssl.ca.path: /run/secrets/ca.crt
