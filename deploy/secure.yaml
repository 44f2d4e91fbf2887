# What compose.secure.yaml adds to cluster.yaml. The passwords are in secrets/secrets.yaml.
security.protocol.map: INTERNAL:SASL,CLIENT:SASL,KAFKA:SASL
authorizer.enabled: true
super.users: User:admin

# CLIENT and KAFKA are published only on the Docker host's loopback address. They have no TLS, which Fluss's clients lack.
security.ssl.enabled.listeners: INTERNAL
security.ssl.certificate.path: /run/secrets/tls.crt
security.ssl.key.path: /run/secrets/tls.key
security.ssl.ca.path: /run/secrets/ca.crt
