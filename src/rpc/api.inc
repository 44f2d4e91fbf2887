// STROM_API(enumerator, key, name in Fluss, min version, max version, served by, kind, required operation, on
// which resource, message name without Request). Included by api.cc. Versions are those
// that Strom implements, not all that a client may know. permission.h applies the operation and resource.
STROM_API(kApiVersions, 1000, "API_VERSIONS", 0, 0, kBoth, kHandshake, kNone, kNone, ApiVersions)
STROM_API(kCreateDatabase, 1001, "CREATE_DATABASE", 0, 0, kCoordinator, kAdmin, kCreate, kCluster,
          CreateDatabase)
STROM_API(kDropDatabase, 1002, "DROP_DATABASE", 0, 0, kCoordinator, kAdmin, kDrop, kDatabase, DropDatabase)
STROM_API(kListDatabases, 1003, "LIST_DATABASES", 0, 0, kBoth, kAdmin, kDescribe, kDatabase, ListDatabases)
STROM_API(kDatabaseExists, 1004, "DATABASE_EXISTS", 0, 0, kBoth, kAdmin, kDescribe, kDatabase, DatabaseExists)
STROM_API(kCreateTable, 1005, "CREATE_TABLE", 0, 0, kCoordinator, kAdmin, kCreate, kDatabase, CreateTable)
STROM_API(kDropTable, 1006, "DROP_TABLE", 0, 0, kCoordinator, kAdmin, kDrop, kTable, DropTable)
STROM_API(kGetTableInfo, 1007, "GET_TABLE_INFO", 0, 0, kBoth, kAdmin, kDescribe, kTable, GetTableInfo)
STROM_API(kListTables, 1008, "LIST_TABLES", 0, 0, kBoth, kAdmin, kDescribe, kTable, ListTables)
STROM_API(kListPartitionInfos, 1009, "LIST_PARTITION_INFOS", 0, 0, kBoth, kAdmin, kDescribe, kTable,
          ListPartitionInfos)
STROM_API(kTableExists, 1010, "TABLE_EXISTS", 0, 0, kBoth, kAdmin, kDescribe, kTable, TableExists)
STROM_API(kGetTableSchema, 1011, "GET_TABLE_SCHEMA", 0, 0, kBoth, kAdmin, kDescribe, kTable, GetTableSchema)
STROM_API(kGetMetadata, 1012, "GET_METADATA", 0, 0, kBoth, kAdmin, kDescribe, kTable, Metadata)
STROM_API(kUpdateMetadata, 1013, "UPDATE_METADATA", 0, 0, kTablet, kControl, kInternal, kCluster,
          UpdateMetadata)
STROM_API(kProduceLog, 1014, "PRODUCE_LOG", 0, 1, kTablet, kWrite, kWrite, kTable, ProduceLog)
STROM_API(kFetchLog, 1015, "FETCH_LOG", 0, 0, kTablet, kRead, kRead, kTable, FetchLog)
STROM_API(kPutKv, 1016, "PUT_KV", 0, 3, kTablet, kWrite, kWrite, kTable, PutKv)
STROM_API(kLookup, 1017, "LOOKUP", 0, 1, kTablet, kRead, kRead, kTable, Lookup)
STROM_API(kNotifyLeaderAndIsr, 1018, "NOTIFY_LEADER_AND_ISR", 0, 0, kTablet, kControl, kInternal, kCluster,
          NotifyLeaderAndIsr)
STROM_API(kStopReplica, 1019, "STOP_REPLICA", 0, 0, kTablet, kControl, kInternal, kCluster, StopReplica)
STROM_API(kAdjustIsr, 1020, "ADJUST_ISR", 0, 0, kCoordinator, kControl, kInternal, kCluster, AdjustIsr)
STROM_API(kListOffsets, 1021, "LIST_OFFSETS", 0, 0, kTablet, kRead, kDescribe, kTable, ListOffsets)
STROM_API(kCommitKvSnapshot, 1022, "COMMIT_KV_SNAPSHOT", 0, 0, kCoordinator, kControl, kInternal, kCluster,
          CommitKvSnapshot)
STROM_API(kGetLatestKvSnapshots, 1023, "GET_LATEST_KV_SNAPSHOTS", 0, 0, kBoth, kAdmin, kDescribe, kTable,
          GetLatestKvSnapshots)
STROM_API(kGetKvSnapshotMetadata, 1024, "GET_KV_SNAPSHOT_METADATA", 0, 1, kBoth, kAdmin, kDescribe, kTable,
          GetKvSnapshotMetadata)
STROM_API(kGetFileSystemSecurityToken, 1025, "GET_FILESYSTEM_SECURITY_TOKEN", 0, 0, kBoth, kAdmin, kRead,
          kTable, GetFileSystemSecurityToken)
STROM_API(kInitWriter, 1026, "INIT_WRITER", 0, 0, kTablet, kAdmin, kWrite, kTable, InitWriter)
STROM_API(kCommitRemoteLogManifest, 1027, "COMMIT_REMOTE_LOG_MANIFEST", 0, 0, kCoordinator, kControl,
          kInternal, kCluster, CommitRemoteLogManifest)
STROM_API(kNotifyRemoteLogOffsets, 1028, "NOTIFY_REMOTE_LOG_OFFSETS", 0, 0, kTablet, kControl, kInternal,
          kCluster, NotifyRemoteLogOffsets)
STROM_API(kNotifyKvSnapshotOffset, 1029, "NOTIFY_KV_SNAPSHOT_OFFSET", 0, 0, kTablet, kControl, kInternal,
          kCluster, NotifyKvSnapshotOffset)
STROM_API(kCommitLakeTableSnapshot, 1030, "COMMIT_LAKE_TABLE_SNAPSHOT", 0, 0, kCoordinator, kControl, kWrite,
          kTable, CommitLakeTableSnapshot)
STROM_API(kNotifyLakeTableOffset, 1031, "NOTIFY_LAKE_TABLE_OFFSET", 0, 0, kTablet, kControl, kInternal,
          kCluster, NotifyLakeTableOffset)
STROM_API(kGetLakeSnapshot, 1032, "GET_LAKE_SNAPSHOT", 0, 0, kBoth, kAdmin, kDescribe, kTable,
          GetLakeSnapshot)
STROM_API(kLimitScan, 1033, "LIMIT_SCAN", 0, 0, kTablet, kRead, kRead, kTable, LimitScan)
STROM_API(kPrefixLookup, 1034, "PREFIX_LOOKUP", 0, 1, kTablet, kRead, kRead, kTable, PrefixLookup)
STROM_API(kGetDatabaseInfo, 1035, "GET_DATABASE_INFO", 0, 0, kBoth, kAdmin, kDescribe, kDatabase,
          GetDatabaseInfo)
STROM_API(kCreatePartition, 1036, "CREATE_PARTITION", 0, 0, kCoordinator, kAdmin, kWrite, kTable,
          CreatePartition)
STROM_API(kDropPartition, 1037, "DROP_PARTITION", 0, 0, kCoordinator, kAdmin, kWrite, kTable, DropPartition)
STROM_API(kAuthenticate, 1038, "AUTHENTICATE", 0, 0, kBoth, kHandshake, kNone, kNone, Authenticate)
STROM_API(kCreateAcls, 1039, "CREATE_ACLS", 0, 0, kCoordinator, kAdmin, kAll, kAclTarget, CreateAcls)
STROM_API(kListAcls, 1040, "LIST_ACLS", 0, 0, kBoth, kAdmin, kDescribe, kAclTarget, ListAcls)
STROM_API(kDropAcls, 1041, "DROP_ACLS", 0, 0, kCoordinator, kAdmin, kAll, kAclTarget, DropAcls)
STROM_API(kLakeTieringHeartbeat, 1042, "LAKE_TIERING_HEARTBEAT", 0, 0, kCoordinator, kControl, kWrite,
          kCluster, LakeTieringHeartbeat)
STROM_API(kControlledShutdown, 1043, "CONTROLLED_SHUTDOWN", 0, 0, kCoordinator, kControl, kInternal, kCluster,
          ControlledShutdown)
STROM_API(kAlterTable, 1044, "ALTER_TABLE", 0, 1, kCoordinator, kAdmin, kAlter, kTable, AlterTable)
STROM_API(kDescribeClusterConfigs, 1045, "DESCRIBE_CLUSTER_CONFIGS", 0, 0, kBoth, kAdmin, kDescribe, kCluster,
          DescribeClusterConfigs)
STROM_API(kAlterClusterConfigs, 1046, "ALTER_CLUSTER_CONFIGS", 0, 0, kCoordinator, kAdmin, kAlter, kCluster,
          AlterClusterConfigs)
STROM_API(kAddServerTag, 1047, "ADD_SERVER_TAG", 0, 0, kCoordinator, kAdmin, kAlter, kCluster, AddServerTag)
STROM_API(kRemoveServerTag, 1048, "REMOVE_SERVER_TAG", 0, 0, kCoordinator, kAdmin, kAlter, kCluster,
          RemoveServerTag)
STROM_API(kRebalance, 1049, "REBALANCE", 0, 0, kCoordinator, kAdmin, kWrite, kCluster, Rebalance)
STROM_API(kListRebalanceProgress, 1050, "LIST_REBALANCE_PROGRESS", 0, 0, kCoordinator, kAdmin, kDescribe,
          kCluster, ListRebalanceProgress)
STROM_API(kCancelRebalance, 1051, "CANCEL_REBALANCE", 0, 0, kCoordinator, kAdmin, kWrite, kCluster,
          CancelRebalance)
STROM_API(kPrepareLakeTableSnapshot, 1052, "PREPARE_LAKE_TABLE_SNAPSHOT", 0, 0, kCoordinator, kControl,
          kWrite, kTable, PrepareLakeTableSnapshot)
STROM_API(kRegisterProducerOffsets, 1053, "REGISTER_PRODUCER_OFFSETS", 0, 0, kCoordinator, kAdmin, kWrite,
          kTable, RegisterProducerOffsets)
STROM_API(kGetProducerOffsets, 1054, "GET_PRODUCER_OFFSETS", 0, 0, kCoordinator, kAdmin, kRead, kTable,
          GetProducerOffsets)
STROM_API(kDeleteProducerOffsets, 1055, "DELETE_PRODUCER_OFFSETS", 0, 0, kCoordinator, kAdmin, kWrite, kTable,
          DeleteProducerOffsets)
STROM_API(kAcquireKvSnapshotLease, 1056, "ACQUIRE_KV_SNAPSHOT_LEASE", 0, 0, kCoordinator, kAdmin, kRead,
          kTable, AcquireKvSnapshotLease)
STROM_API(kReleaseKvSnapshotLease, 1057, "RELEASE_KV_SNAPSHOT_LEASE", 0, 0, kCoordinator, kAdmin, kRead,
          kTable, ReleaseKvSnapshotLease)
STROM_API(kDropKvSnapshotLease, 1058, "DROP_KV_SNAPSHOT_LEASE", 0, 0, kCoordinator, kAdmin, kRead, kTable,
          DropKvSnapshotLease)
STROM_API(kGetTableStats, 1059, "GET_TABLE_STATS", 0, 0, kTablet, kRead, kRead, kTable, GetTableStats)
STROM_API(kAlterDatabase, 1060, "ALTER_DATABASE", 0, 0, kCoordinator, kAdmin, kAlter, kDatabase,
          AlterDatabase)
STROM_API(kScanKv, 1061, "SCAN_KV", 0, 0, kTablet, kRead, kRead, kTable, ScanKv)
STROM_API(kGetClusterHealth, 1062, "GET_CLUSTER_HEALTH", 0, 0, kBoth, kAdmin, kDescribe, kCluster,
          GetClusterHealth)
STROM_API(kListRemoteLogManifests, 1063, "LIST_REMOTE_LOG_MANIFESTS", 0, 0, kCoordinator, kAdmin, kDescribe,
          kTable, ListRemoteLogManifests)
STROM_API(kListKvSnapshots, 1064, "LIST_KV_SNAPSHOTS", 0, 0, kCoordinator, kAdmin, kDescribe, kTable,
          ListKvSnapshots)
STROM_API(kAddServerTagByRack, 1065, "ADD_SERVER_TAG_BY_RACK", 0, 0, kCoordinator, kAdmin, kAlter, kCluster,
          AddServerTagByRack)
STROM_API(kRemoveServerTagByRack, 1066, "REMOVE_SERVER_TAG_BY_RACK", 0, 0, kCoordinator, kAdmin, kAlter,
          kCluster, RemoveServerTagByRack)
// Strom's own, between its servers and from its command line; numbered far above those of Fluss.
STROM_API(kReplicasFailed, 20001, "STROM_REPLICAS_FAILED", 0, 0, kCoordinator, kControl, kInternal, kCluster,
          ReplicasFailed)
STROM_API(kElectLeader, 20002, "STROM_ELECT_LEADER", 0, 0, kCoordinator, kAdmin, kAlter, kCluster,
          ElectLeader)
STROM_API(kGetClusterStatus, 20003, "STROM_GET_CLUSTER_STATUS", 0, 0, kBoth, kAdmin, kDescribe, kCluster,
          GetClusterStatus)
STROM_API(kGetServerStatus, 20004, "STROM_GET_SERVER_STATUS", 0, 0, kBoth, kAdmin, kDescribe, kCluster,
          GetServerStatus)
STROM_API(kGetTableStatus, 20005, "STROM_GET_TABLE_STATUS", 0, 0, kBoth, kAdmin, kDescribe, kTable,
          GetTableStatus)
STROM_API(kGetBucketStatus, 20006, "STROM_GET_BUCKET_STATUS", 0, 0, kBoth, kAdmin, kDescribe, kTable,
          GetBucketStatus)
STROM_API(kGetReplicaStatus, 20007, "STROM_GET_REPLICA_STATUS", 0, 0, kTablet, kAdmin, kDescribe, kTable,
          GetReplicaStatus)
STROM_API(kLakeStatus, 20010, "STROM_LAKE_STATUS", 0, 0, kCoordinator, kAdmin, kDescribe, kTable, LakeStatus)
STROM_API(kLakeSync, 20011, "STROM_LAKE_SYNC", 0, 0, kCoordinator, kAdmin, kWrite, kTable, LakeSync)
STROM_API(kLakeRecord, 20012, "STROM_LAKE_RECORD", 0, 0, kBoth, kAdmin, kDescribe, kTable, LakeRecord)
STROM_API(kLakeVerify, 20013, "STROM_LAKE_VERIFY", 0, 0, kCoordinator, kAdmin, kWrite, kTable, LakeVerify)
STROM_API(kLakePause, 20014, "STROM_LAKE_PAUSE", 0, 0, kCoordinator, kAdmin, kAlter, kTable, LakePause)
STROM_API(kLakeRemove, 20015, "STROM_LAKE_REMOVE", 0, 0, kCoordinator, kAdmin, kWrite, kTable, LakeRemove)
STROM_API(kAlterUser, 20020, "STROM_ALTER_USER", 0, 0, kCoordinator, kAdmin, kAll, kCluster, AlterUser)
STROM_API(kListUsers, 20021, "STROM_LIST_USERS", 0, 0, kBoth, kAdmin, kDescribe, kCluster, ListUsers)
STROM_API(kActAs, 20030, "STROM_ACT_AS", 0, 0, kBoth, kControl, kInternal, kCluster, ActAs)
STROM_API(kCheckRead, 20031, "STROM_CHECK_READ", 0, 0, kBoth, kAdmin, kRead, kTable, CheckRead)
STROM_API(kAcceptRemoteLoss, 20045, "STROM_ACCEPT_REMOTE_LOSS", 0, 0, kTablet, kAdmin, kAlter, kCluster,
          AcceptRemoteLoss)
STROM_API(kIdentify, 20050, "STROM_IDENTIFY", 0, 0, kBoth, kHandshake, kNone, kNone, Identify)
STROM_API(kBackupNow, 20070, "STROM_BACKUP_NOW", 0, 0, kCoordinator, kAdmin, kAlter, kCluster, BackupNow)
STROM_API(kBackupStatus, 20071, "STROM_BACKUP_STATUS", 0, 0, kCoordinator, kAdmin, kDescribe, kCluster,
          BackupStatus)
STROM_API(kBackupFlush, 20072, "STROM_BACKUP_FLUSH", 0, 0, kTablet, kControl, kInternal, kCluster,
          BackupFlush)
STROM_API(kBackupHold, 20073, "STROM_BACKUP_HOLD", 0, 0, kCoordinator, kAdmin, kAll, kCluster, BackupHold)
STROM_API(kDeleteRecords, 20075, "STROM_DELETE_RECORDS", 0, 0, kCoordinator, kControl, kInternal, kCluster,
          DeleteRecords)
STROM_API(kTruncateLog, 20076, "STROM_TRUNCATE_LOG", 0, 0, kCoordinator, kAdmin, kDrop, kTable, TruncateLog)
STROM_API(kPurgeRows, 20077, "STROM_PURGE_ROWS", 0, 0, kCoordinator, kAdmin, kWrite, kTable, PurgeRows)
STROM_API(kListTableOffsets, 20080, "STROM_LIST_TABLE_OFFSETS", 0, 0, kTablet, kRead, kDescribe, kTable,
          ListTableOffsets)
STROM_API(kListGroups, 20090, "STROM_LIST_GROUPS", 0, 0, kTablet, kAdmin, kDescribe, kGroup, ListGroups)
STROM_API(kDescribeGroup, 20091, "STROM_DESCRIBE_GROUP", 0, 0, kTablet, kAdmin, kDescribe, kGroup,
          DescribeGroup)
STROM_API(kCommitOffsets, 20092, "STROM_COMMIT_OFFSETS", 0, 0, kTablet, kAdmin, kRead, kGroup, CommitOffsets)
STROM_API(kDeleteGroup, 20093, "STROM_DELETE_GROUP", 0, 0, kTablet, kAdmin, kDrop, kGroup, DeleteGroup)
STROM_API(kCreateGroupTable, 20094, "STROM_CREATE_GROUP_TABLE", 0, 0, kCoordinator, kControl, kInternal,
          kCluster, CreateGroupTable)
STROM_API(kAlterPipeline, 20100, "STROM_ALTER_PIPELINE", 0, 0, kCoordinator, kAdmin, kAll, kCluster,
          AlterPipeline)
STROM_API(kListPipelines, 20101, "STROM_LIST_PIPELINES", 0, 0, kCoordinator, kAdmin, kDescribe, kCluster,
          ListPipelines)
STROM_API(kSyncPipeline, 20102, "STROM_SYNC_PIPELINE", 0, 0, kCoordinator, kAdmin, kDescribe, kCluster,
          SyncPipeline)
STROM_API(kIngestHeartbeat, 20103, "STROM_INGEST_HEARTBEAT", 0, 0, kCoordinator, kControl, kAll, kCluster,
          IngestHeartbeat)
STROM_API(kSourcePositions, 20104, "STROM_SOURCE_POSITIONS", 0, 1, kTablet, kAdmin, kAll, kCluster,
          SourcePositions)
STROM_API(kIngestWarning, 20105, "STROM_INGEST_WARNING", 0, 0, kCoordinator, kAdmin, kRead, kTable,
          IngestWarning)
STROM_API(kReadRegistry, 20110, "STROM_READ_REGISTRY", 0, 0, kBoth, kAdmin, kDescribe, kTable, ReadRegistry)
STROM_API(kAlterRegistry, 20111, "STROM_ALTER_REGISTRY", 0, 0, kCoordinator, kAdmin, kWrite, kTable,
          AlterRegistry)
STROM_API(kUpdateWalTails, 20120, "STROM_UPDATE_WAL_TAILS", 0, 0, kCoordinator, kControl, kInternal, kCluster,
          UpdateWalTails)
STROM_API(kPutIf, 20130, "STROM_PUT_IF", 0, 1, kTablet, kWrite, kWrite, kTable, PutIf)
STROM_API(kListDroppedTables, 20140, "STROM_LIST_DROPPED_TABLES", 0, 0, kCoordinator, kAdmin, kDescribe,
          kTable, ListDroppedTables)
STROM_API(kUndropTable, 20141, "STROM_UNDROP_TABLE", 0, 0, kCoordinator, kAdmin, kDrop, kTable, UndropTable)
STROM_API(kPurgeTable, 20142, "STROM_PURGE_TABLE", 0, 0, kCoordinator, kAdmin, kDrop, kTable, PurgeTable)
STROM_API(kAttachTable, 20143, "STROM_ATTACH_TABLE", 0, 0, kCoordinator, kAdmin, kAll, kCluster, AttachTable)
STROM_API(kListReplacements, 20144, "STROM_LIST_REPLACEMENTS", 0, 0, kCoordinator, kAdmin, kDescribe, kTable,
          ListReplacements)
STROM_API(kUndoReplacement, 20145, "STROM_UNDO_REPLACEMENT", 0, 0, kCoordinator, kAdmin, kRead, kTable,
          UndoReplacement)
STROM_API(kPurgeReplacements, 20146, "STROM_PURGE_REPLACEMENTS", 0, 0, kCoordinator, kAdmin, kDrop, kTable,
          PurgeReplacements)
STROM_API(kRefill, 20147, "STROM_REFILL", 0, 0, kCoordinator, kAdmin, kWrite, kTable, Refill)
STROM_API(kCreateView, 20150, "STROM_CREATE_VIEW", 0, 0, kCoordinator, kAdmin, kCreate, kDatabase, CreateView)
STROM_API(kDropView, 20151, "STROM_DROP_VIEW", 0, 0, kCoordinator, kAdmin, kDrop, kTable, DropView)
STROM_API(kGetView, 20152, "STROM_GET_VIEW", 0, 0, kBoth, kAdmin, kDescribe, kTable, GetView)
STROM_API(kListViews, 20153, "STROM_LIST_VIEWS", 0, 0, kBoth, kAdmin, kDescribe, kTable, ListViews)
STROM_API(kIndexLookup, 20160, "STROM_INDEX_LOOKUP", 0, 0, kTablet, kRead, kRead, kTable, IndexLookup)
STROM_API(kIndexStatus, 20161, "STROM_INDEX_STATUS", 0, 0, kTablet, kAdmin, kDescribe, kTable, IndexStatus)
STROM_API(kProduceRecord, 20165, "STROM_PRODUCE_RECORD", 0, 0, kTablet, kWrite, kWrite, kTable, ProduceRecord)
STROM_API(kCreateTransactionTable, 20170, "STROM_CREATE_TRANSACTION_TABLE", 0, 0, kCoordinator, kControl,
          kInternal, kCluster, CreateTransactionTable)
STROM_API(kJoinTransaction, 20171, "STROM_JOIN_TRANSACTION", 0, 0, kTablet, kControl, kInternal, kCluster,
          JoinTransaction)
STROM_API(kWriteMarkers, 20172, "STROM_WRITE_MARKERS", 0, 0, kTablet, kControl, kInternal, kCluster,
          WriteMarkers)
STROM_API(kFindTransactions, 20173, "STROM_FIND_TRANSACTIONS", 0, 0, kTablet, kControl, kInternal, kCluster,
          FindTransactions)
STROM_API(kFenceTransaction, 20174, "STROM_FENCE_TRANSACTION", 0, 0, kTablet, kControl, kInternal, kCluster,
          FenceTransaction)
STROM_API(kListTransactions, 20177, "STROM_LIST_TRANSACTIONS", 0, 0, kTablet, kAdmin, kDescribe,
          kTransactionalId, ListTransactions)
STROM_API(kAbortTransaction, 20178, "STROM_ABORT_TRANSACTION", 0, 0, kTablet, kAdmin, kWrite,
          kTransactionalId, AbortTransaction)
STROM_API(kPromote, 20200, "STROM_PROMOTE", 0, 0, kCoordinator, kAdmin, kAll, kCluster, Promote)
STROM_API(kMirrorTarget, 20201, "STROM_MIRROR_TARGET", 0, 0, kCoordinator, kAdmin, kAll, kCluster,
          MirrorTarget)
STROM_API(kCopyOffsets, 20210, "STROM_COPY_OFFSETS", 0, 0, kTablet, kAdmin, kAll, kCluster, CopyOffsets)
STROM_API(kImportSchemas, 20215, "STROM_IMPORT_SCHEMAS", 0, 0, kCoordinator, kAdmin, kAll, kCluster,
          ImportSchemas)
STROM_API(kListStatements, 20220, "STROM_LIST_STATEMENTS", 0, 0, kBoth, kAdmin, kAlter, kCluster,
          ListStatements)
STROM_API(kCancelStatement, 20221, "STROM_CANCEL_STATEMENT", 0, 0, kBoth, kAdmin, kAlter, kCluster,
          CancelStatement)
