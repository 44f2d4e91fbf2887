// The options of listeners, clients and security. The rows have the form of those in options.inc.

// Network.
STROM_OPTION(kBindListeners, "bind.listeners", Listeners, "FLUSS://localhost:9123", kServer, {},
             "Named listeners on which the server accepts connections. Port 0 selects a free port.")
STROM_OPTION(
    kAdvertisedListeners, "advertised.listeners", Listeners, "", kServer, {},
    "Listener addresses published to clients. A listener that is not named here advertises its bind address.")
STROM_OPTION(kInternalListenerName, "internal.listener.name", std::string, "FLUSS", kServer, {},
             "Name of the listener used for traffic between servers.")
STROM_OPTION(kMaxRequestSize, "netty.server.max-request-size", MemorySize, "100mb", kServer, at_least(1024),
             "Maximum size of a request. The server closes a connection that sends a larger one.")
STROM_OPTION(kMaxQueuedRequests, "netty.server.max-queued-requests", int32_t, "500", kServer, at_least(1),
             "Maximum number of in-flight requests per connection. At the limit the server stops reading "
             "from the connection.")
STROM_OPTION(kConnectionMaxIdleTime, "netty.connection.max-idle-time", Duration, "10 min", kServer,
             at_least(1), "Idle timeout after which the server closes a connection.")

// Kafka clients.
STROM_OPTION(
    kKafkaEnabled, "kafka.enabled", bool, "false", kServer, {},
    "Whether tablet servers serve Kafka clients. If bind.listeners has no Kafka listener, they listen on "
    "localhost:9092.")
STROM_OPTION(kKafkaListenerNames, "kafka.listener.names", std::string, "KAFKA", kServer, {},
             "Comma-separated list of the listeners that speak the Kafka protocol if kafka.enabled is true.")
STROM_OPTION(kKafkaDatabase, "kafka.database", std::string, "kafka", kServer, {},
             "Database that holds the tables of Kafka topics. It must be the same on all servers.")
STROM_OPTION(
    kKafkaAutoCreateTopics, "strom.kafka.auto-create-topics", bool, "true", kTablet, {},
    "Whether a Kafka client's first use of a topic creates it, with default.bucket.number partitions.")
STROM_OPTION(
    kKafkaTopicDefaults, "strom.kafka.topic-defaults", std::string, "", kTablet, {},
    "Comma-separated list of Kafka topic settings that a new topic gets unless its creator sets them, "
    "such as `retention.ms=-1,cleanup.policy=compact,delete`.")

// Consumer groups.
STROM_OPTION(
    kGroupBuckets, "strom.group.buckets", int32_t, "4", kTablet, between(1, 256),
    "Number of buckets of the table that stores consumer groups. It applies when the first group is used.")
STROM_OPTION(kGroupOffsetRetention, "strom.group.offset-retention", Duration, "7 d", kTablet, at_least(1000),
             "Time without a member or a commit after which a consumer group and its offsets are deleted.")
STROM_OPTION(kGroupInitialRebalanceDelay, "strom.group.initial-rebalance-delay", Duration, "3 s", kTablet,
             between(0, 3600000),
             "Time for which the first rebalance of an empty consumer group waits for further members.")
STROM_OPTION(kGroupMinSessionTimeout, "strom.group.min-session-timeout", Duration, "6 s", kTablet,
             at_least(1), "Smallest session.timeout.ms that a member of a consumer group may use.")
STROM_OPTION(kGroupMaxSessionTimeout, "strom.group.max-session-timeout", Duration, "30 min", kTablet,
             at_least(1), "Largest session.timeout.ms that a member of a consumer group may use.")
STROM_OPTION(kGroupConsumerSessionTimeout, "strom.group.consumer-session-timeout", Duration, "45 s", kTablet,
             between(100, 3600000),
             "Time without a heartbeat after which a member with group.protocol=consumer is removed from its "
             "group.")
STROM_OPTION(kGroupConsumerHeartbeatInterval, "strom.group.consumer-heartbeat-interval", Duration, "5 s",
             kTablet, between(10, 3600000),
             "Time between the heartbeats of a member with group.protocol=consumer. At most a third of its "
             "session timeout is used.")
STROM_OPTION(kGroupMaxMembers, "strom.group.max-members", int32_t, "2000", kTablet, between(1, 10000),
             "Maximum number of members of one consumer group.")
STROM_OPTION(kGroupMemoryPerBucket, "strom.group.memory-per-bucket", MemorySize, "64mb", kTablet,
             at_least(65536),
             "Maximum memory for the consumer groups of one bucket. At the limit, new groups, members and "
             "offsets are refused.")
STROM_OPTION(kTransactionBuckets, "strom.transaction.buckets", int32_t, "4", kTablet, between(1, 256),
             "Number of buckets of the table that stores Kafka's transactional IDs. It applies when the "
             "first one is used.")
STROM_OPTION(kTransactionIdRetention, "strom.transaction.id-retention", Duration, "7 d", kTablet,
             at_least(1000),
             "Time without a transaction after which a transactional ID is deleted. It applies when the "
             "first one is used.")
STROM_OPTION(kTransactionMaxTimeout, "strom.transaction.max-timeout", Duration, "1 h", kTablet,
             between(1, 2147483647), "Largest transaction.timeout.ms that a Kafka producer may use.")
STROM_OPTION(kTransactionHangingAfter, "strom.transaction.hanging-after", Duration, "1 min", kTablet,
             at_least(100),
             "Age of an open Kafka transaction at which a partition's leader asks the coordinators about it, "
             "and aborts it if none lists it.")

// TLS.
STROM_OPTION(kSslEnabledListeners, "security.ssl.enabled.listeners", std::string, "", kServer, {},
             "Comma-separated list of the listeners that use TLS. Servers connect to each other with TLS if "
             "it includes the internal listener.")
STROM_OPTION(kSslCertificatePath, "security.ssl.certificate.path", std::string, "", kServer, {},
             "PEM file with the server's certificate, followed by its intermediate CAs.")
STROM_OPTION(kSslKeyPath, "security.ssl.key.path", std::string, "", kServer, {},
             "PEM file with the server's private key. Defaults to the certificate file.")
STROM_OPTION(kSslKeyPassword, "security.ssl.key.password", std::string, "", kServer, {},
             "Password of the server's private key, if it is encrypted.")
STROM_OPTION(kSslCaPath, "security.ssl.ca.path", std::string, "", kServer, {},
             "PEM file with the CAs that issue the certificates of clients and of other servers.")
STROM_OPTION(kSslClientAuthListeners, "security.ssl.client-auth.listeners", std::string, "", kServer, {},
             "Comma-separated list of TLS listeners that require a client certificate in addition to the "
             "login of their security protocol.")
STROM_OPTION(kSslEnabledProtocols, "security.ssl.enabled.protocols", std::string, "TLSv1.2,TLSv1.3", kServer,
             {}, "Comma-separated list of the accepted TLS versions: TLSv1.2, TLSv1.3.")
STROM_OPTION(kSslCipherSuites, "security.ssl.cipher.suites", std::string, "", kServer, {},
             "Comma-separated list of the accepted cipher suites by IANA name, in order of preference. "
             "Defaults to AES-GCM and ChaCha20-Poly1305 with forward secrecy.")
STROM_OPTION(
    kSslReloadInterval, "security.ssl.reload.interval", Duration, "10 s", kServer, at_least(0),
    "Interval at which the certificate, key and CA files are checked for changes; 0 disables reloading.")
STROM_OPTION(kSslHandshakeTimeout, "security.ssl.handshake.timeout", Duration, "10 s", kServer, at_least(1),
             "Time that a client has to complete the TLS handshake.")

// Connections to other servers.
STROM_OPTION(kClientSecurityProtocol, "client.security.protocol", std::string, "", kServer,
             one_of("plaintext|sasl|mtls"),
             "How this server logs in to the internal listener of other servers. Defaults to SASL if a user "
             "name is set.")
STROM_OPTION(kClientSaslMechanism, "client.security.sasl.mechanism", std::string, "PLAIN", kServer, {},
             "SASL mechanism for the login to other servers: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512.")
STROM_OPTION(kClientSaslUsername, "client.security.sasl.username", std::string, "", kServer, {},
             "User name for the SASL login to other servers.")
STROM_OPTION(kClientSaslPassword, "client.security.sasl.password", std::string, "", kServer, {},
             "Password for the SASL login to other servers.")
STROM_OPTION(kClientSaslJaasConfig, "client.security.sasl.jaas.config", std::string, "", kServer, {},
             "JAAS entry with the options username and password, as an alternative to "
             "client.security.sasl.username and client.security.sasl.password.")
STROM_OPTION(kClientSslCaPath, "client.security.ssl.ca.path", std::string, "", kServer, {},
             "PEM file with the CAs that issue the certificates of other servers. Defaults to "
             "security.ssl.ca.path or, without it, to the certificates in security.ssl.certificate.path.")
STROM_OPTION(kClientSslCertificatePath, "client.security.ssl.certificate.path", std::string, "", kServer, {},
             "PEM file with the client certificate for connections to other servers. Defaults to the "
             "server's own certificate and key.")
STROM_OPTION(kClientSslKeyPath, "client.security.ssl.key.path", std::string, "", kServer, {},
             "PEM file with the private key of client.security.ssl.certificate.path. Defaults to that file.")
STROM_OPTION(kClientSslKeyPassword, "client.security.ssl.key.password", std::string, "", kServer, {},
             "Password of the private key of client.security.ssl.certificate.path, if it is encrypted.")

// Authentication, authorization, audit and quotas.
STROM_OPTION(kSecurityProtocolMap, "security.protocol.map", std::string, "", kServer, {},
             "Comma-separated list of LISTENER:PROTOCOL, where the protocol is PLAINTEXT (no login), SASL or "
             "mTLS (login by client certificate). A listener that is not named uses PLAINTEXT.")
STROM_OPTION(kSaslMechanisms, "security.sasl.enabled.mechanisms", std::string,
             "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", kServer, {},
             "Comma-separated list of the mechanisms that SASL listeners accept.")
STROM_OPTION(kSaslCredentials, "security.sasl.plain.credentials", std::string, "", kServer, {},
             "Comma-separated list of user:password, in addition to the users of `strom user`.")
STROM_OPTION(kSaslJaasConfig, "security.sasl.plain.jaas.config", std::string, "", kServer, {},
             "JAAS entry of a PlainLoginModule whose user_NAME options define users. "
             "security.sasl.listener.name.LISTENER.plain.jaas.config replaces it for one listener.")
STROM_OPTION(kAuthorizerEnabled, "authorizer.enabled", bool, "false", kServer, {},
             "Whether requests are checked against ACLs. What no ACL allows is denied.")
STROM_OPTION(kRemovalNeedsDrop, "strom.security.removal-needs-drop", bool, "false", kCoordinator, {},
             "Whether dropping or purging a partition, and deleting rows of a log table, need DROP on the "
             "table in addition to WRITE.")
STROM_OPTION(kSuperUsers, "super.users", std::string, "", kServer, {},
             "Semicolon-separated list of principals that are exempt from ACLs, such as User:root;User:ops.")
STROM_OPTION(kPrincipalIgnoreCase, "security.acl.principal.ignore-case", bool, "false", kServer, {},
             "Whether ACLs and super.users match principals regardless of ASCII case.")
STROM_OPTION(
    kInternalPrincipals, "strom.internal.principals", std::string, "", kServer, {},
    "Semicolon-separated list of the principals that count as servers on the internal listener. On a "
    "SASL listener it defaults to the user of client.security.sasl.*.")
STROM_OPTION(kAdminPasswordFile, "strom.security.admin.password-file", std::string, "", kServer, {},
             "File with the password of the super user `admin`. If the file does not exist, `strom server` "
             "creates it with a random password.")
STROM_OPTION(kLoginTimeout, "strom.security.login.timeout", Duration, "10 s", kServer, at_least(1),
             "Time that a connection to a SASL listener has to log in.")
STROM_OPTION(kLoginMaxPending, "strom.security.login.max-pending", int32_t, "1024", kServer, at_least(1),
             "Maximum number of connections that have not logged in yet. At the limit, a new connection "
             "replaces the oldest one from the address that has the most.")
STROM_OPTION(kLoginMaxFailures, "strom.security.login.max-failures", int32_t, "10", kServer, at_least(0),
             "Number of failed logins after which a user is locked out from one address for the rest of the "
             "failure window. Ten times as many lock out the whole address; 0 disables both limits.")
STROM_OPTION(kLoginFailureWindow, "strom.security.login.failure-window", Duration, "1 min", kServer,
             at_least(1), "Period, starting with the first failed login, in which failures are counted.")
STROM_OPTION(
    kAuditEnabled, "strom.audit.enabled", bool, "false", kServer, {},
    "Whether denials, failed logins, DDL and changes of users and ACLs are logged. If not set, it is "
    "true when a listener requires a login, the authorizer is enabled or strom.audit.file is set.")
STROM_OPTION(kAuditFile, "strom.audit.file", std::string, "", kServer, {},
             "File to which audit events are appended, one JSON object per line. If not set, they go to the "
             "server log.")
STROM_OPTION(kQuotaWriteRate, "strom.quota.write-rate", std::string, "", kServer, {},
             "Bytes per second that each principal may write to one server, such as 10mb, or a "
             "comma-separated list of USER:RATE in which * is the default. Unlimited if not set.")
STROM_OPTION(kQuotaReadRate, "strom.quota.read-rate", std::string, "", kServer, {},
             "Bytes per second that each principal may read from one server, in the syntax of "
             "strom.quota.write-rate. Unlimited if not set.")
