// STROM_OPTION(constant, key, type, default as text, scope, constraint, description)
// Included by options.cc. An option is here when code reads it; docs/reference/config.md and the sample
// configuration are made from these rows (./dev gen). The scope is who reads it in a cluster of several
// processes: `strom server` plays all roles and reads them all. options_connections.inc has the first rows,
// and options_stores.inc the last.

STROM_OPTION(kDefaults, "strom.defaults", std::string, "", kServer, one_of("0.5"),
             "Release whose recommended defaults apply. If not set, options keep the defaults that scripts "
             "for earlier releases rely on. An option that is set explicitly takes precedence.")

// Data.
STROM_OPTION(kDataDir, "data.dir", std::string, "./strom-data", kTablet, {},
             "Local data directory. Only one process at a time can use it.")
STROM_OPTION(kDataDirs, "data.dirs", std::string, "", kTablet, {},
             "Comma-separated list of local data directories, one per disk, across which buckets are "
             "distributed. Takes precedence over data.dir.")
STROM_OPTION(kRemoteDataDir, "remote.data.dir", std::string, "", kServer, {},
             "Root directory of remote storage: a path, or the URI of a prefix in an object store, such as "
             "s3://bucket/prefix. Defaults to `remote.data` under data.dir.")
STROM_OPTION(
    kRemoteDataDirs, "remote.data.dirs", std::string, "", kServer, {},
    "Comma-separated list of remote storage roots. Each new table or partition is assigned one of them.")
STROM_OPTION(kRemoteDataDirsStrategy, "remote.data.dirs.strategy", std::string, "round_robin", kCoordinator,
             one_of("round_robin|weighted_round_robin"),
             "Strategy for assigning an entry of remote.data.dirs to a new table or partition.")
STROM_OPTION(kRemoteDataDirsWeights, "remote.data.dirs.weights", std::string, "", kCoordinator, {},
             "Comma-separated list of weights for weighted_round_robin, one per entry of remote.data.dirs.")
STROM_OPTION(kDiskWriteLimitRatio, "server.data-disk.write-limit-ratio", double, "0.85", kTablet,
             between(0, 1), "Disk usage ratio at which client writes are rejected with a retriable error.")
STROM_OPTION(
    kDiskWriteRecoverRatio, "server.data-disk.write-recover-ratio", double, "0.80", kTablet, between(0, 1),
    "Disk usage ratio at or below which writes resume. Must not exceed server.data-disk.write-limit-ratio.")
STROM_OPTION(kDiskCheckInterval, "server.data-disk.check-interval", Duration, "30 s", kTablet, at_least(1),
             "Interval between disk usage checks.")
STROM_OPTION(kIoPoolSize, "server.io-pool.size", int32_t, "10", kServer, between(1, 1024),
             "Number of threads for blocking I/O: uncached reads and directory operations.")
STROM_OPTION(kRemoteIoThreads, "strom.remote.io-threads", int32_t, "4", kServer, between(1, 1024),
             "Number of threads for the file I/O of remote storage, separate from server.io-pool.size.")

// S3.
STROM_OPTION(kS3Endpoint, "s3.endpoint", std::string, "", kServer, {},
             "URL of an S3-compatible store; https is assumed without a scheme. Defaults to "
             "AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon S3 in s3.region.")
STROM_OPTION(kS3Region, "s3.region", std::string, "", kServer, {},
             "Region of the bucket. Defaults to AWS_REGION, AWS_DEFAULT_REGION, or us-east-1.")
STROM_OPTION(kS3AccessKey, "s3.access-key", std::string, "", kServer, {},
             "Access key ID for S3. If not set, the standard AWS credential chain is used.")
STROM_OPTION(kS3SecretKey, "s3.secret-key", std::string, "", kServer, {},
             "Secret access key that belongs to s3.access-key.")
STROM_OPTION(kS3PathStyle, "s3.path-style-access", bool, "false", kServer, {},
             "Whether the bucket name is sent in the URL path instead of the host name. Always on for an "
             "endpoint that is an IP address or a host name without a dot.")
STROM_OPTION(kS3RoleArn, "s3.assumed.role.arn", std::string, "", kServer, {},
             "IAM role that the server assumes to issue read-only tokens to clients.")
STROM_OPTION(kS3StsEndpoint, "s3.assumed.role.sts.endpoint", std::string, "", kServer, {},
             "URL of the security token service (STS). Defaults to AWS_ENDPOINT_URL_STS, the endpoint of a "
             "store other than Amazon S3, or AWS STS in s3.region.")
STROM_OPTION(kS3SessionPolicies, "strom.s3.session-policies", bool, "true", kServer, {},
             "Whether the store's STS enforces session policies. If false and authorizer.enabled is true, "
             "only principals with READ on the cluster get S3 tokens.")
STROM_OPTION(kS3CaFile, "strom.s3.ca-file", std::string, "", kServer, {},
             "PEM file with the CA certificates that object stores and their token services are verified "
             "against. Defaults to AWS_CA_BUNDLE, or the system's certificates.")
STROM_OPTION(kS3MaxConnections, "strom.s3.max-connections", int32_t, "32", kServer, between(2, 1024),
             "Maximum number of concurrent requests to an object store. File transfers and read-ahead use at "
             "most three quarters of them, and fewer while the store throttles.")
STROM_OPTION(kS3ClientTokens, "strom.s3.client-tokens", bool, "true", kServer, {},
             "Whether clients get tokens for the object store. Set it to false for an S3-compatible store "
             "without a security token service.")
STROM_OPTION(kS3ReadOnlyClients, "strom.s3.read-only-clients", bool, "false", kServer, {},
             "Whether clients get no S3 token, rather than one with the server's own permissions, when the "
             "security token service issues no read-only one.")
STROM_OPTION(kS3RequestTimeout, "strom.s3.request-timeout", Duration, "30 s", kServer, between(1, 3600000),
             "Timeout for one attempt of a request to an object store or its token service.")

// Identity.
STROM_OPTION(kTabletServerId, "tablet-server.id", int32_t, "0", kTablet, at_least(0),
             "Server ID, which `strom tablet` requires. A data directory is permanently bound to one ID.")
STROM_OPTION(kTabletServerRack, "tablet-server.rack", std::string, "", kTablet, {},
             "Rack of this tablet server, for rack-aware replica placement.")

STROM_OPTION(kShutdownMaxRetries, "tablet-server.controlled-shutdown.max-retries", int32_t, "3", kTablet,
             at_least(0),
             "Maximum number of attempts to transfer bucket leadership during a graceful shutdown.")
STROM_OPTION(kShutdownRetryInterval, "tablet-server.controlled-shutdown.retry-interval", Duration, "1000 ms",
             kTablet, at_least(0),
             "Delay between attempts to transfer bucket leadership during a graceful shutdown.")

// Metadata of a cluster of several processes. `strom server` keeps its own.
STROM_OPTION(kEtcdEndpoints, "strom.etcd.endpoints", std::string, "", kServer, {},
             "Comma-separated client addresses of etcd's members (host:port). `strom coordinator` and `strom "
             "tablet` need this option or zookeeper.address; `strom server` uses an embedded metadata store.")
STROM_OPTION(kEtcdRoot, "strom.etcd.root", std::string, "/strom", kServer, {},
             "Prefix of the cluster's keys in etcd.")
STROM_OPTION(kEtcdSessionTimeout, "strom.etcd.session-timeout", Duration, "30 s", kServer,
             between(1, 86400000),
             "Lifetime of a server's lease in etcd, after which an unresponsive server is considered dead. "
             "It is rounded up to seconds, and etcd's minimum is usually 2 s.")
STROM_OPTION(kEtcdConnectionTimeout, "strom.etcd.connection-timeout", Duration, "15 s", kServer,
             between(1, 86400000),
             "Timeout of a metadata request while etcd is unreachable or has no quorum.")
STROM_OPTION(kEtcdHistory, "strom.etcd.history-retention", Duration, "10 min", kCoordinator,
             between(100, 604800000), "Age at which the coordinator compacts etcd's old revisions.")
STROM_OPTION(kEtcdCaPath, "strom.etcd.ssl.ca.path", std::string, "", kServer, {},
             "PEM file with the CA of etcd's members and clients. Setting it enables TLS for etcd.")
STROM_OPTION(kEtcdCertificatePath, "strom.etcd.ssl.certificate.path", std::string, "", kServer, {},
             "PEM file with the certificate that this machine presents as a client of etcd, and as a member.")
STROM_OPTION(kEtcdKeyPath, "strom.etcd.ssl.key.path", std::string, "", kServer, {},
             "PEM file with the unencrypted private key of strom.etcd.ssl.certificate.path.")
STROM_OPTION(kEtcdMembers, "strom.etcd.members", std::string, "", kServer, {},
             "For `strom metadata serve`: comma-separated members, each as "
             "NAME=HOST[:CLIENT_PORT[:PEER_PORT]]. The ports default to 2379 and 2380.")
STROM_OPTION(
    kEtcdName, "strom.etcd.name", std::string, "", kServer, {},
    "For `strom metadata serve`: this member's name in strom.etcd.members. Defaults to the host name.")
STROM_OPTION(kEtcdBindAddress, "strom.etcd.bind-address", std::string, "", kServer, {},
             "For `strom metadata serve`: the IP address on which the member listens. Defaults to that of "
             "its host in strom.etcd.members.")
STROM_OPTION(kEtcdDataDir, "strom.etcd.data.dir", std::string, "", kServer, {},
             "For `strom metadata serve`: the member's data directory.")
STROM_OPTION(kEtcdQuota, "strom.etcd.quota", MemorySize, "2gb", kServer, at_least(1048576),
             "For `strom metadata serve`: the database size at which etcd refuses writes.")
STROM_OPTION(kEtcdExecutable, "strom.etcd.executable", std::string, "", kServer, {},
             "Path of etcd. Defaults to `strom-etcd` in the directory of `strom`, then `etcd` on PATH.")
STROM_OPTION(kZooKeeperAddress, "zookeeper.address", std::string, "", kServer, {},
             "Comma-separated list of ZooKeeper servers (host:port), for a cluster that keeps its metadata "
             "there instead of in etcd.")
STROM_OPTION(kZooKeeperRoot, "zookeeper.path.root", std::string, "/fluss", kServer, {},
             "Root znode of the cluster's metadata.")
STROM_OPTION(kZooKeeperSessionTimeout, "zookeeper.client.session-timeout", Duration, "60 s", kServer,
             between(1, 2147483647),
             "ZooKeeper session timeout, after which an unresponsive server is considered dead. ZooKeeper "
             "caps it, by default at 40 s.")
STROM_OPTION(
    kFastFailover, "strom.fast-failover.enabled", bool, "true", kCoordinator, {},
    "Whether a tablet server or coordinator that refuses connections is considered crashed and fails "
    "over at once. If false, failover waits for the metadata store's session timeout.")
STROM_OPTION(kZooKeeperConnectionTimeout, "zookeeper.client.connection-timeout", Duration, "15 s", kServer,
             at_least(1), "Timeout of a metadata request while ZooKeeper is unreachable.")
STROM_OPTION(kZooKeeperUser, "strom.zookeeper.digest.username", std::string, "strom", kServer, {},
             "User name for ZooKeeper's digest authentication.")
STROM_OPTION(kZooKeeperPassword, "strom.zookeeper.digest.password", std::string, "", kServer, {},
             "Password for ZooKeeper's digest authentication. If not set, the server does not authenticate "
             "and its znodes are open to all ZooKeeper clients.")
STROM_OPTION(kZooKeeperPreviousPassword, "strom.zookeeper.digest.previous-password", std::string, "", kServer,
             {}, "Second ZooKeeper password, with which the server also authenticates during a rotation.")
STROM_OPTION(kZooKeeperSetAcl, "strom.zookeeper.set-acl", bool, "true", kServer, {},
             "Whether a server with a ZooKeeper password restricts new znodes to its own identity. Set it to "
             "false while some servers still run without the password.")

// Tables.
STROM_OPTION(kDefaultBucketNumber, "default.bucket.number", int32_t, "1", kCoordinator, at_least(1),
             "Default number of buckets of a new table.")
STROM_OPTION(kDefaultReplicationFactor, "default.replication.factor", int32_t, "1", kCoordinator, at_least(1),
             "Default replication factor of a new table.")
STROM_OPTION(kMaxPartitionNum, "max.partition.num", int32_t, "1000", kCoordinator, at_least(0),
             "Maximum number of partitions per table.")
STROM_OPTION(kMaxBucketNum, "max.bucket.num", int32_t, "4096", kCoordinator, at_least(1),
             "Maximum number of buckets per table or partition.")
STROM_OPTION(kAllowCreateLogTables, "allow.create.log.tables", bool, "true", kCoordinator, {},
             "Whether log tables may be created.")
STROM_OPTION(kAllowCreateKvTables, "allow.create.kv.tables", bool, "true", kCoordinator, {},
             "Whether primary-key tables may be created.")
STROM_OPTION(kKvSnapshotsRetained, "kv.snapshot.num-retained", int32_t, "2", kCoordinator, at_least(1),
             "Number of KV snapshots retained per bucket, in addition to leased snapshots.")
STROM_OPTION(kKvSnapshotLeaseCheckInterval, "kv.snapshot.lease.expiration-check-interval", Duration, "10 min",
             kCoordinator, at_least(1), "Interval between checks for expired KV snapshot leases.")
STROM_OPTION(kProducerOffsetsTtl, "coordinator.producer-offsets.ttl", Duration, "24 h", kCoordinator,
             at_least(1), "TTL of registered producer offsets, unless the producer specifies one.")
STROM_OPTION(kProducerOffsetsCleanupInterval, "coordinator.producer-offsets.cleanup-interval", Duration,
             "1 h", kCoordinator, at_least(1), "Interval between checks for expired producer offsets.")
STROM_OPTION(
    kAutoPartitionCheckInterval, "auto-partition.check.interval", Duration, "10 min", kCoordinator,
    at_least(1),
    "Interval between auto-partitioning runs, which create upcoming partitions and drop expired ones.")

// Lake tables. Catalog options (`datalake.FORMAT.*`) are passed through: docs/reference/lakehouse.md.
STROM_OPTION(kDatalakeFormat, "datalake.format", std::string, "", kServer,
             one_of("paimon|iceberg|lance|hudi"),
             "Lake format of new tables, which also determines their key encoding and bucketing. If not set, "
             "tables that need a format get Paimon.")
STROM_OPTION(
    kLakeFormatForBucketKeys, "strom.lake.format-for-bucket-keys", bool, "false", kCoordinator, {},
    "Whether Strom's tools also record a lake format for a new log table with a bucket key, which "
    "rules out Lance, and for a table bucketed by part of its primary key, which Java clients before "
    "0.9 then cannot write or look up.")
STROM_OPTION(kDatalakeEnabled, "datalake.enabled", bool, "true", kCoordinator, {},
             "Whether tables may set table.datalake.enabled. A cluster also needs datalake.format.")
STROM_OPTION(
    kLakeTiering, "strom.lake.tiering", std::string, "", kCoordinator, one_of("builtin|external"),
    "`builtin`: the coordinator runs a tiering worker, and only Strom workers get tables. `external`: "
    "any `strom tier` worker or Flink tiering job does. Defaults to builtin for `strom server` and to "
    "external in a cluster.")
STROM_OPTION(kLakeMemory, "strom.lake.memory", MemorySize, "256mb", kCoordinator, at_least(16777216),
             "Memory budget of a tiering worker for buffered rows.")
STROM_OPTION(kLakeThreads, "strom.lake.threads", int32_t, "0", kCoordinator, between(0, 1024),
             "Number of buckets that a tiering worker writes in parallel; 0 selects it from the CPU cores.")
STROM_OPTION(kLakeCatalogTimeout, "strom.lake.catalog-timeout", Duration, "25 s", kCoordinator,
             between(1, 3600000), "Timeout for creating or altering a table in the lake catalog.")
STROM_OPTION(kLakeVerify, "strom.lake.verify", bool, "true", kCoordinator, {},
             "Whether rows leave a lake table's log only after the coordinator has verified that the lake "
             "has them. Turn it off only for a catalog that Strom cannot read.")
STROM_OPTION(kLakeWorkerTimeout, "strom.lake.worker-timeout", Duration, "15 s", kCoordinator,
             between(100, 3600000),
             "Time without a heartbeat after which a Strom tiering worker loses its table. The Flink tiering "
             "job has 2 minutes.")
STROM_OPTION(kLakeExecutable, "strom.lake.executable", std::string, "", kServer, {},
             "Path of `strom-lake`. Defaults to the directory of `strom`, then PATH.")
STROM_OPTION(
    kLakeCacheDir, "strom.lake.cache.dir", std::string, "", kServer, {},
    "Directory for the cached files of a lake in an object store, and for the key index. Defaults to "
    "$STROM_LAKE_CACHE_DIR, then to the user's cache directory, or to the temporary directory if "
    "that is not writable.")
STROM_OPTION(
    kLakeCacheIndexSize, "strom.lake.cache.index-size", MemorySize, "1tb", kServer, {},
    "Maximum disk space of the index from primary keys to lake rows, which also takes at most a "
    "quarter of the free space; 0 turns the index off. If only strom.lake.cache.size is set, that is "
    "the default.")
STROM_OPTION(kLakeCacheSize, "strom.lake.cache.size", MemorySize, "2gb", kServer, {},
             "Maximum disk space of the lake cache; 0 turns the cache off.")
STROM_OPTION(
    kLakeCacheTtl, "strom.lake.cache.ttl", Duration, "1 d", kServer, at_least(1),
    "Time after which cached lake files are deleted, even if they are in use, and an unused key index.")
STROM_OPTION(kLakeLookupProcesses, "strom.lake.lookup.processes", int32_t, "2", kTablet, between(1, 64),
             "Maximum number of strom-lake child processes that look up keys of historical partitions.")
STROM_OPTION(kLakeLookupTimeout, "strom.lake.lookup.timeout", Duration, "20 s", kTablet, between(1, 3600000),
             "Timeout for looking up the keys of one request in the lake, including the wait for a process.")
STROM_OPTION(
    kLakeHistoricalMemory, "strom.lake.historical-memory", MemorySize, "64mb", kTablet, at_least(1024),
    "Memory per shard for changes to historical partitions that are not tiered yet. While it is full, "
    "such writes are throttled.")

// Log.
STROM_OPTION(kLogSegmentFileSize, "log.segment.file-size", MemorySize, "1024m", kTablet,
             between(1, 2147483647), "Maximum size of a log segment before the log rolls to a new one.")
STROM_OPTION(kLogIndexFileSize, "log.index.file-size", MemorySize, "10m", kTablet, between(16, 2147483647),
             "Maximum size of each index file of a log segment. A full index rolls the segment.")
STROM_OPTION(kLogIndexIntervalSize, "log.index.interval-size", MemorySize, "4k", kTablet, at_least(0),
             "Number of log bytes between two index entries.")
STROM_OPTION(kLogFlushIntervalMessages, "log.flush.interval-messages", int64_t, "9223372036854775807",
             kTablet, at_least(1),
             "Number of rows after which a log is fsynced. By default the row count never triggers an fsync.")
STROM_OPTION(kLogFlushOffsetCheckpointInterval, "log.flush.offset.checkpoint-interval", Duration, "60 s",
             kTablet, at_least(1),
             "Interval at which logs are fsynced and their recovery points are checkpointed.")
STROM_OPTION(kLogRetentionCheckInterval, "log.retention.check-interval", Duration, "5 min", kTablet,
             at_least(1), "Interval between checks for log segments that have exceeded their table's TTL.")
STROM_OPTION(kLogRetentionRollActiveSegment, "log.retention.roll-active-segment.enabled", bool, "false",
             kTablet, {},
             "Whether an expired active segment is rolled even in a table from before release 0.5. Other "
             "tables roll their segments by age, unless this is explicitly set to false.")
STROM_OPTION(
    kRemoteLogTaskInterval, "remote.log.task-interval-duration", Duration, "1 min", kTablet, at_least(0),
    "Interval between uploads of closed log segments to remote.data.dir; 0 disables uploads. Nothing "
    "but compacted Kafka topics is uploaded unless remote.data.dir is set.")
STROM_OPTION(kRemoteLogMaxUploadSegments, "remote.log.task-max-upload-segments", int32_t, "5", kTablet,
             at_least(1), "Maximum number of segments that a bucket uploads per manifest commit.")
STROM_OPTION(
    kRemoteReadThrough, "strom.remote.read-through", std::string, "auto", kTablet, one_of("auto|true|false"),
    "Whether the server reads remote log segments for clients, which otherwise download them. `auto` "
    "is true if remote.data.dir is a file path, and while clients get no S3 token.")
STROM_OPTION(
    kRemoteMergeSize, "strom.remote.merge-size", MemorySize, "16mb", kTablet, between(0, 64 << 20),
    "Maximum size of a merged remote log segment, unless log.segment.file-size is lower. Segments below an "
    "eighth of it are merged, and clients read them through the server; 0b disables merging.")
STROM_OPTION(kRemoteCacheSize, "strom.remote.cache-size", MemorySize, "64mb", kTablet, at_least(0),
             "Memory for cached blocks and indexes of remote log segments, divided among the shards.")
STROM_OPTION(kCompactionMapSize, "strom.log.compaction.map-size", MemorySize, "32mb", kTablet, at_least(1024),
             "Memory for the keys of one compaction round of a Kafka topic, at 30 bytes per key. A "
             "partition with more new keys takes several rounds.")
STROM_OPTION(kHighWatermarkCheckpointInterval, "log.replica.high-watermark.checkpoint-interval", Duration,
             "5 s", kTablet, at_least(1), "Interval between high watermark checkpoints.")
STROM_OPTION(kMinInSyncReplicas, "log.replica.min-in-sync-replicas-number", int32_t, "1", kServer,
             at_least(1), "Minimum number of in-sync replicas (ISR) required for a write with acks=all.")
STROM_OPTION(kMaxLagTime, "log.replica.max-lag-time", Duration, "30 s", kTablet, at_least(1),
             "Maximum time a follower can lag behind its leader before it is removed from the ISR.")
STROM_OPTION(kReplicaFetchMaxBytes, "log.replica.fetch.max-bytes", MemorySize, "16mb", kTablet,
             between(1, 1073741824),
             "Maximum size of a replica fetch response. A single batch can exceed it.")
STROM_OPTION(kReplicaFetchMaxBucketBytes, "log.replica.fetch.max-bytes-for-bucket", MemorySize, "1mb",
             kTablet, between(1, 1073741824),
             "Maximum size per bucket in a replica fetch response. A single batch can exceed it.")
STROM_OPTION(kReplicaFetchMinBytes, "log.replica.fetch.min-bytes", MemorySize, "1b", kTablet,
             between(1, 1073741824),
             "Minimum size of a replica fetch response. The leader waits up to "
             "log.replica.fetch.wait-max-time for this much data.")
STROM_OPTION(kReplicaFetchMaxWait, "log.replica.fetch.wait-max-time", Duration, "500 ms", kTablet,
             at_least(1),
             "Maximum time a replica fetch waits for data. Keep it well below log.replica.max-lag-time.")
STROM_OPTION(kReplicaFetchBackoff, "log.replica.fetch.backoff-interval", Duration, "1 s", kTablet,
             at_least(1), "Maximum backoff of a follower after a failed replica fetch.")

// Scans of primary-key tables.
STROM_OPTION(kScannerTtl, "kv.scanner.ttl", Duration, "10 min", kTablet, at_least(1),
             "Idle timeout after which the server closes a KV scanner.")
STROM_OPTION(kScannerExpirationInterval, "kv.scanner.expiration-interval", Duration, "30 s", kTablet,
             at_least(1), "Interval between checks for idle KV scanners.")
STROM_OPTION(kMaxScannersPerBucket, "kv.scanner.max-per-bucket", int32_t, "8", kTablet, at_least(1),
             "Maximum number of open KV scanners per bucket.")
STROM_OPTION(kMaxScannersPerServer, "kv.scanner.max-per-server", int32_t, "200", kTablet, at_least(1),
             "Maximum number of open KV scanners per server.")
STROM_OPTION(
    kMaxScannerBatchSize, "kv.scanner.max-batch-size", MemorySize, "10mb", kTablet, between(1, 1073741824),
    "Maximum size of a KV scan response, regardless of the size requested. A single row can exceed it.")

// Primary-key tables.
STROM_OPTION(kKvSnapshotInterval, "kv.snapshot.interval", Duration, "10 min", kTablet, at_least(0),
             "Interval between KV snapshots of each changed bucket; 0 disables snapshots. If it is not set "
             "and backups are on, a large store with few changes waits for up to a day.")

// Idempotent writers.
STROM_OPTION(kWriterIdExpirationTime, "server.writer-id.expiration-time", Duration, "7 d", kTablet,
             at_least(1), "Idle time after which the ID of an idempotent writer expires.")
STROM_OPTION(kWriterIdExpirationCheckInterval, "server.writer-id.expiration-check-interval", Duration,
             "10 min", kTablet, at_least(1), "Interval between checks for expired writer IDs.")
STROM_OPTION(kMaxWriters, "strom.log.max-writer-ids", int32_t, "10000", kTablet, between(1, 50000),
             "Number of idempotent writers or Kafka producers above which a bucket evicts the longest idle. "
             "Writers of the last 5 minutes stay, up to five times this number.")
STROM_OPTION(kMaxIdempotencyKeys, "strom.log.max-idempotency-keys", int32_t, "1000000", kTablet,
             between(1, 4000000),
             "Number of batches with an Idempotency-Key that a bucket accepts within 24 hours. Above it, "
             "requests with a new key are refused.")

// State of primary-key tables. RocksDB's other options have no effect: docs/reference/compat.md.
STROM_OPTION(kKvBlockCacheSize, "kv.rocksdb.shared-block-cache.size", MemorySize, "256mb", kTablet,
             at_least(1048576),
             "Size of the block cache shared by all KV stores, including index and filter blocks.")
STROM_OPTION(kKvSharedWriteBufferSize, "kv.rocksdb.shared-write-buffer.size", MemorySize, "256mb", kTablet,
             at_least(1048576),
             "Total memtable size across all KV stores. At the limit the largest memtables are flushed.")
STROM_OPTION(kKvWriteBufferSize, "kv.rocksdb.writebuffer.size", MemorySize, "64mb", kTablet,
             between(65536, 1073741824), "Size at which a KV store's memtable is flushed to an SST file.")
STROM_OPTION(kKvWriteBufferCount, "kv.rocksdb.writebuffer.count", int32_t, "4", kTablet, between(2, 64),
             "Maximum number of memtables per KV store. Writes stall when all are full.")
STROM_OPTION(kKvRateLimit, "kv.rocksdb.shared-rate-limiter.bytes-per-sec", MemorySize, "9223372036854775807b",
             kTablet, at_least(1),
             "Rate limit for flushes and compactions across all KV stores, in bytes per second.")
STROM_OPTION(kKvBlockSize, "kv.rocksdb.block.blocksize", MemorySize, "4kb", kTablet, between(1024, 16777216),
             "Size of an SST block, the unit that an uncached lookup reads.")
STROM_OPTION(kKvUseBloomFilter, "kv.rocksdb.use-bloom-filter", bool, "true", kTablet, {},
             "Whether SST files have Bloom filters, which avoid reads for absent keys.")
STROM_OPTION(kKvBloomBitsPerKey, "kv.rocksdb.bloom-filter.bits-per-key", double, "10.0", kTablet,
             between(1, 100), "Bloom filter bits per key. More bits lower the false-positive rate.")
STROM_OPTION(kKvTableFileSize, "kv.rocksdb.compaction.level.target-file-size-base", MemorySize, "32mb",
             kTablet, between(1048576, 2147483647), "Target size of the SST files that compaction writes.")
STROM_OPTION(kKvFirstLevelSize, "kv.rocksdb.compaction.level.max-size-level-base", MemorySize, "384mb",
             kTablet, at_least(1048576),
             "Maximum size of a KV store's base level. Each further level is ten times larger.")
STROM_OPTION(kKvSlowdownTrigger, "kv.backpressure.l0-slowdown-trigger", int32_t, "8", kTablet,
             between(1, 1000),
             "Number of L0 SST files in a bucket's KV store at which write backpressure starts.")
STROM_OPTION(
    kKvRowCacheSize, "strom.kv.row-cache.size", MemorySize, "256mb", kTablet, at_least(1048576),
    "Size of the row cache shared by all KV stores, which serves recently used rows without RocksDB.")
STROM_OPTION(kKvStandby, "strom.kv.standby.enabled", bool, "true", kTablet, {},
             "Whether standby replicas on this server keep a KV store up to date, for tables with "
             "table.kv.standby-replica.enabled. If false, a new leader rebuilds its store during failover.")
STROM_OPTION(kKvThreads, "strom.kv.threads", int32_t, "0", kTablet, between(0, 1024),
             "Number of KV flush threads, and of compaction threads; 0 means one per available CPU core.")

// Ingest and the schema registry.
STROM_OPTION(kIngestMemory, "strom.ingest.memory", MemorySize, "32mb", kCoordinator, at_least(1048576),
             "Memory budget of an ingest pipeline for rows that are not yet acknowledged. Its topics share "
             "as much again for fetched records.")
STROM_OPTION(
    kIngestCheckpointInterval, "strom.ingest.checkpoint-interval", Duration, "10 s", kCoordinator,
    between(10, 3600000),
    "Interval between a pipeline's checkpoints. A source must keep its log from the last checkpoint on.")
STROM_OPTION(kIngestWorkerTimeout, "strom.ingest.worker-timeout", Duration, "30 s", kCoordinator,
             between(100, 3600000), "Time without a heartbeat after which an ingest worker is replaced.")
STROM_OPTION(kIngestMaxLag, "strom.ingest.max-lag", Duration, "5 min", kCoordinator, at_least(1),
             "Lag of a pipeline above which the cluster's health is yellow.")
STROM_OPTION(kIngestPromoteQuietPeriod, "strom.ingest.promote.quiet-period", Duration, "10 s", kCoordinator,
             between(10, 3600000),
             "Time for which the end offsets of a mirror's source must not change before a promotion.")
STROM_OPTION(kIngestAutoBuckets, "strom.ingest.auto-buckets", bool, "false", kCoordinator, {},
             "Whether a new database pipeline without --buckets gets --buckets auto.")
STROM_OPTION(kIngestReadOnlyTargets, "strom.ingest.read-only-targets", bool, "false", kCoordinator, {},
             "Whether a new database pipeline without --client-writes gets --client-writes refuse.")
STROM_OPTION(kIngestSourceTypes, "strom.ingest.source-types", bool, "false", kCoordinator, {},
             "Whether a new database pipeline without --types gets --types source.")
STROM_OPTION(kIngestSecretsDir, "strom.ingest.secrets.dir", std::string, "", kCoordinator, {},
             "If set, a pipeline may name only password and certificate files below this directory.")
STROM_OPTION(kRegistryUrl, "strom.registry.url", std::string, "", kServer, {},
             "URL of an existing schema registry for pipelines. If not set, they use the built-in one.")
STROM_OPTION(kRegistryCredentialsPath, "strom.registry.credentials.path", std::string, "", kServer, {},
             "File with USER:PASSWORD for the registry at strom.registry.url.")
STROM_OPTION(kRegistryCaPath, "strom.registry.ssl.ca.path", std::string, "", kServer, {},
             "PEM file with the CA of the registry at strom.registry.url. Defaults to the system's CAs.")
STROM_OPTION(kRegistryListen, "strom.registry.listen", OptionalHostPort, "", kServer, {},
             "Address at which this server serves the built-in schema registry. If not set, it does not.")

// Strom's own.
STROM_OPTION(kHttpListen, "strom.http.listen", OptionalHostPort, "", kServer, {},
             "Address of the HTTP listener for the web console, the JSON API, metrics and health checks. If "
             "not set, `strom server` uses localhost:9249 when that port is free, and `strom coordinator` "
             "and `strom tablet` have no listener. An empty value disables HTTP.")
STROM_OPTION(
    kHttpAllowedHosts, "strom.http.allowed-hosts", std::string, "", kServer, {},
    "Comma-separated list of further host names under which the console and the API are served, or "
    "* for all. IP addresses, localhost and the hosts of this server's listeners are always allowed.")
STROM_OPTION(kHttpApiEnabled, "strom.http.api.enabled", bool, "true", kServer, {},
             "Whether the HTTP listener serves the console and the JSON API. If false, it serves only "
             "/metrics, /health and /ready.")
STROM_OPTION(kHttpTls, "strom.http.tls", std::string, "auto", kServer, one_of("auto|true|false"),
             "Whether the HTTP listener uses TLS, with the certificate in security.ssl.certificate.path. "
             "`auto` is true if any other listener uses TLS.")
STROM_OPTION(kHttpPublicMetrics, "strom.http.metrics.public", bool, "false", kServer, {},
             "Whether a secured server serves /metrics without a login. Metrics contain table names.")
STROM_OPTION(kHttpMaxConnections, "strom.http.max-connections", int32_t, "128", kServer, between(1, 10000),
             "Maximum number of open HTTP connections. At the limit, a new connection replaces the one that "
             "has waited longest for a request.")
STROM_OPTION(kHttpIoTimeout, "strom.http.io-timeout", Duration, "30 s", kServer, at_least(1),
             "Time that an HTTP client has to send a whole request, or 256 KiB of an upload, and to read a "
             "whole response.")
STROM_OPTION(kHttpWrites, "strom.http.writes", bool, "false", kServer, {},
             "Whether the HTTP API and the console may write and delete rows, and change tables and the "
             "cluster, as far as the user's ACLs allow. SQL statements need strom.http.sql.write instead.")
STROM_OPTION(kHttpWritesMaxBodySize, "strom.http.writes.max-body-size", MemorySize, "1gb", kServer,
             at_least(1), "Maximum size of the body of an HTTP request that writes or deletes rows.")
STROM_OPTION(
    kHttpWritesMaxConcurrent, "strom.http.writes.max-concurrent", int32_t, "4", kServer, between(1, 64),
    "Maximum number of HTTP requests with a large, compressed or binary body that write or delete rows "
    "at the same time.")
STROM_OPTION(kHttpSqlEnabled, "strom.http.sql.enabled", bool, "true", kServer, {},
             "Whether the HTTP API runs SQL queries, in strom-lake child processes.")
STROM_OPTION(kHttpSqlWrite, "strom.http.sql.write", bool, "false", kServer, {},
             "Whether SQL statements of the HTTP API and the console may create, change and drop tables, as "
             "far as the user's ACLs allow.")
STROM_OPTION(kHttpSqlTimeout, "strom.http.sql.timeout", Duration, "30 s", kServer, at_least(1),
             "Time after which a SQL query of the HTTP API is cancelled.")
STROM_OPTION(
    kHttpSqlDownloadTimeout, "strom.http.sql.download-timeout", Duration, "1 h", kServer, at_least(1),
    "Time after which a SQL query of /api/v2 is cancelled while it streams its result. Until its first "
    "rows, strom.http.sql.timeout applies.")
STROM_OPTION(kHttpSqlMaxRows, "strom.http.sql.max-rows", int32_t, "1000", kServer, between(1, 100000),
             "Maximum number of rows that a SQL query of /api/v1 and the console returns.")
STROM_OPTION(kHttpSqlMaxConcurrent, "strom.http.sql.max-concurrent", int32_t, "2", kServer, between(1, 64),
             "Maximum number of SQL queries of the HTTP API that run at the same time. Further queries wait "
             "in the queue of strom.sql.queue.size.")
STROM_OPTION(kSqlMaxWorkers, "strom.sql.max-workers", int32_t, "0", kServer, between(0, 64),
             "Maximum number of running query workers, which run the SQL of the HTTP API and the PostgreSQL "
             "port and share a quarter of the memory. 0 is one worker per 5 GiB of memory, up to 8, but at "
             "least strom.http.sql.max-concurrent. Two small spare workers run catalog queries beyond it.")
STROM_OPTION(kSqlMaxIdleWorkers, "strom.sql.max-idle-workers", int32_t, "0", kServer, between(0, 256),
             "Maximum number of query workers that are kept without a statement. Each serves one user. 0 is "
             "one per 512 MiB of memory, up to 32, but at least the maximum number of running workers.")
STROM_OPTION(kSqlWorkerIdleTimeout, "strom.sql.worker-idle-timeout", Duration, "1 min", kServer, at_least(1),
             "Time after which a query worker without a statement exits.")
STROM_OPTION(kSqlQueueSize, "strom.sql.queue.size", int32_t, "256", kServer, between(0, 10000),
             "Maximum number of SQL statements that wait for a query worker. With 0, a statement fails at "
             "once if no worker is free.")
STROM_OPTION(kSqlQueueTimeout, "strom.sql.queue.timeout", Duration, "1 min", kServer, at_least(1),
             "Time after which a SQL statement that waits for a query worker fails.")
STROM_OPTION(kSqlSpillSize, "strom.sql.spill-size", MemorySize, "16gb", kServer, {},
             "Maximum temporary disk space of one SQL statement whose sorts, joins or groups exceed its "
             "memory; 0 makes such a statement fail. A nearly full disk lowers it.")
STROM_OPTION(kSqlSpoolSize, "strom.sql.spool-size", MemorySize, "1gb", kServer, {},
             "Maximum total size of the temporary files that hold the unread SQL results of slow clients, so "
             "that their query workers can serve other statements.")
STROM_OPTION(kPostgresListen, "strom.postgres.listen", OptionalHostPort, "", kServer, {},
             "Address of the read-only PostgreSQL port, such as localhost:5433. If not set, the server has "
             "no such port.")
STROM_OPTION(kPostgresTls, "strom.postgres.tls", std::string, "auto", kServer, one_of("auto|true|false"),
             "Whether the PostgreSQL port requires TLS, with the certificate in "
             "security.ssl.certificate.path. `auto` is true if any other listener uses TLS.")
STROM_OPTION(kPostgresMaxConnections, "strom.postgres.max-connections", int32_t, "2000", kServer,
             between(1, 100000), "Maximum number of sessions on the PostgreSQL port.")
STROM_OPTION(kPostgresLoginTimeout, "strom.postgres.login-timeout", Duration, "10 s", kServer, at_least(1),
             "Time that a client of the PostgreSQL port has for its TLS handshake and login.")
STROM_OPTION(
    kPostgresIoTimeout, "strom.postgres.io-timeout", Duration, "30 s", kServer, at_least(1),
    "Time that a client of the PostgreSQL port has to finish a message that it has begun, and to "
    "read what follows a statement. While a result streams, strom.postgres.statement-timeout applies.")
STROM_OPTION(kPostgresIdleTimeout, "strom.postgres.idle-timeout", Duration, "8 h", kServer, at_least(1),
             "Time after which the PostgreSQL port closes a session that has sent nothing.")
STROM_OPTION(kPostgresStatementTimeout, "strom.postgres.statement-timeout", Duration, "5 min", kServer,
             at_least(1),
             "Time after which a statement on the PostgreSQL port is cancelled, including the pauses between "
             "its fetches. A session may set a shorter statement_timeout.")
STROM_OPTION(kPostgresSqlEnabled, "strom.postgres.sql.enabled", bool, "true", kServer, {},
             "Whether the PostgreSQL port runs general queries in query workers. If false, it answers only "
             "queries by key.")
STROM_OPTION(kPostgresMaxMessageSize, "strom.postgres.max-message-size", MemorySize, "4mb", kServer,
             between(1024, 1 << 30),
             "Maximum size of a message to the PostgreSQL port, such as a query or its parameters.")
STROM_OPTION(kPostgresMemory, "strom.postgres.memory", MemorySize, "256mb", kServer, at_least(1 << 20),
             "Memory for the large messages, prepared statements and portals of all sessions on the "
             "PostgreSQL port. One session may use a quarter of it.")
STROM_OPTION(kMetricsMaxTables, "strom.metrics.max-tables", int32_t, "500", kServer, between(0, 100000),
             "Maximum number of tables for which a server exports per-table metrics. The oldest tables are "
             "exported first; 0 disables these metrics.")
STROM_OPTION(kMetricsMaxBuckets, "strom.metrics.max-buckets", int32_t, "1000", kTablet, between(0, 100000),
             "Maximum number of leader replicas for which a tablet server exports per-bucket metrics. Above "
             "the limit, every table gets an equal share; 0 disables these metrics.")
STROM_OPTION(kMetricsMaxGroups, "strom.metrics.max-groups", int32_t, "1000", kTablet, between(0, 100000),
             "Maximum number of consumer groups for which a tablet server exports per-group metrics; 0 "
             "disables these metrics.")
STROM_OPTION(kLoggingLevel, "strom.logging.level", std::string, "info", kServer,
             one_of("debug|info|warn|error"),
             "Minimum severity of the log lines that the server writes to standard error.")
STROM_OPTION(
    kShards, "strom.shards", int32_t, "0", kServer, between(0, 1024),
    "Number of shards (threads that own buckets and connections); 0 means one per available CPU core.")
STROM_OPTION(kRequestMemory, "strom.memory.requests", MemorySize, "256mb", kServer, at_least(1048576),
             "Memory budget for in-flight write requests. When it is exhausted, the server stops reading "
             "from connections.")
STROM_OPTION(kControlMemory, "strom.memory.control-reserve", MemorySize, "16mb", kServer, at_least(0),
             "Memory reserved for requests other than writes, in addition to strom.memory.requests, so that "
             "pending writes cannot starve them.")
STROM_OPTION(kAnswerMemory, "strom.memory.answers", MemorySize, "256mb", kServer, at_least(1048576),
             "Memory budget for responses that are being built or sent.")
STROM_OPTION(kFetchSessionMemory, "strom.memory.fetch-sessions", MemorySize, "64mb", kTablet, at_least(0),
             "Memory budget for the fetch sessions of followers and clients, about 400 bytes per bucket and "
             "session. A reader without a session names all its buckets in every fetch; 0 disables sessions.")
STROM_OPTION(kTransferMemory, "strom.memory.transfers", MemorySize, "128mb", kServer, at_least(1048576),
             "Memory budget for bytes in flight to and from remote storage: uploads, downloads and "
             "read-ahead. Idle buffers are released after a few seconds.")
STROM_OPTION(kSyncBeforeAck, "strom.log.sync-before-ack", bool, "false", kTablet, {},
             "Whether writes are fsynced before they are acknowledged. Concurrent appends share one fsync "
             "(group commit).")
STROM_OPTION(kLogWriters, "strom.log.writers", int32_t, "0", kTablet, between(0, 1024),
             "Number of threads that write the logs of one data directory; 0 means one per two shards.")
STROM_OPTION(kLogSyncThreads, "strom.log.sync-threads", int32_t, "32", kTablet, between(0, 1024),
             "Number of additional threads per data directory that fsync the files of a group commit "
             "concurrently. They exist only with strom.log.sync-before-ack.")
STROM_OPTION(kOrphansKeepTime, "strom.orphans.keep-time", Duration, "7 d", kServer, at_least(0),
             "Retention time for the logs, KV stores and KV snapshots that recovery sets aside.")
STROM_OPTION(kScrubInterval, "strom.scrub.interval", Duration, "7 d", kTablet, at_least(0),
             "Interval at which logs, KV stores and snapshots are checked for corruption; 0 disables it.")
STROM_OPTION(kScrubRate, "strom.scrub.rate", MemorySize, "10mb", kTablet, at_least(1024),
             "Read rate limit of scrubbing, in bytes per second.")
STROM_OPTION(kTestClockFile, "strom.test.clock-file", std::string, "", kServer, {},
             "For tests: file from which the server reads the current time.")
STROM_OPTION(kTestControlPort, "strom.test.control-port", int32_t, "0", kServer, between(0, 65535),
             "For tests: loopback port for inspecting replicas; 0 disables it.")
STROM_OPTION(kTestSkipFenceWait, "strom.test.skip-fence-wait", bool, "false", kServer, {},
             "For tests: a restore does not wait until running servers have noticed its fence.")
STROM_OPTION(kStallTimeout, "strom.stall.timeout", Duration, "30 s", kServer, between(0, 86400000),
             "Time for which a tablet server or coordinator may make no progress before a healthy one takes "
             "over its work; 0s disables this. If not set, it is the metadata store's session timeout.")
STROM_OPTION(kPreferredLeaderDelay, "strom.preferred-leader.delay", Duration, "5 min", kCoordinator,
             at_least(0),
             "Time for which a bucket's preferred replica must be in sync before leadership returns to it; 0 "
             "disables the return.")
STROM_OPTION(kBackupDir, "strom.backup.dir", std::string, "", kServer, {},
             "Directory for the metadata checkpoints of online backups: a path or s3://bucket/prefix outside "
             "remote.data.dir, the same on all servers. Empty disables backups.")
STROM_OPTION(kBackupInterval, "strom.backup.interval", Duration, "1 min", kServer, at_least(10),
             "Interval between metadata checkpoints. Remote files are deleted up to two intervals late.")
STROM_OPTION(kBackupMaxLag, "strom.backup.max-lag", Duration, "5 min", kServer, at_least(10),
             "Interval at which active log segments are rolled and uploaded, which advances the recovery "
             "point of the backup.")
STROM_OPTION(kBackupCopyDir, "strom.backup.copy.dir", std::string, "", kServer, {},
             "Directory to which the coordinator copies the backup: a path or s3://bucket/prefix outside "
             "strom.backup.dir, the remote directories and the warehouse. Empty disables scheduled copies.")
STROM_OPTION(kBackupCopyInterval, "strom.backup.copy.interval", Duration, "1 h", kCoordinator, at_least(10),
             "Interval between scheduled copies of the backup.")
STROM_OPTION(kBackupCopyKeepTime, "strom.backup.copy.keep-time", Duration, "7 d", kCoordinator, at_least(0),
             "Time for which a scheduled copy's checkpoint is kept. The newest checkpoint never expires.")
STROM_OPTION(kBackupCopyHoldTimeout, "strom.backup.copy.hold-timeout", Duration, "1 min", kCoordinator,
             at_least(100),
             "Time after which remote files are deleted again if a running copy stops responding.")

// Dropped tables.
STROM_OPTION(kDropKeepTime, "strom.drop.keep-time", Duration, "1 d", kCoordinator, at_least(0),
             "Time for which a table or partition that was dropped with the command line, SQL or HTTP can be "
             "brought back; 0s deletes its data at once.")
STROM_OPTION(kDropKeepAll, "strom.drop.keep-all", bool, "false", kCoordinator, {},
             "Whether tables, partitions and topics that Fluss and Kafka clients drop are also kept for "
             "strom.drop.keep-time.")

// Diskless tables.
STROM_OPTION(
    kWalFlushInterval, "strom.wal.flush-interval", Duration, "250 ms", kTablet, between(1, 10000),
    "Shortest interval between two write-ahead objects of diskless tables, unless 8 MiB are waiting. A "
    "shorter one lowers the latency of writes and costs more requests.")
STROM_OPTION(
    kWalConsolidationInterval, "strom.wal.consolidation-interval", Duration, "15 min", kServer,
    between(100, 86400000),
    "Age at which the rows in the write-ahead log are uploaded as remote log segments. A shorter one "
    "speeds up failovers and costs more requests.")
STROM_OPTION(
    kWalMaxBacklog, "strom.wal.max-backlog", MemorySize, "4gb", kTablet, at_least(1024),
    "Intended maximum size of a server's write-ahead log. Its rows are uploaded as remote log segments "
    "whenever half of this has been written.")
