// STROM_KAFKA_API(name, key, lowest version, highest version, first flexible version)
// Included by api.{h,cc}. A server advertises only the rows for which it has a handler.

// Data. Produce is advertised from version 0 and refused below 3, or old librdkafka does not compress.
STROM_KAFKA_API(Produce, 0, 0, 9, 9)
STROM_KAFKA_API(Fetch, 1, 4, 13, 12)
STROM_KAFKA_API(ListOffsets, 2, 1, 6, 6)
STROM_KAFKA_API(Metadata, 3, 0, 11, 9)
STROM_KAFKA_API(ApiVersions, 18, 0, 3, 3)
STROM_KAFKA_API(InitProducerId, 22, 0, 4, 2)

// Consumer groups.
STROM_KAFKA_API(OffsetCommit, 8, 2, 8, 8)
STROM_KAFKA_API(OffsetFetch, 9, 1, 8, 6)
STROM_KAFKA_API(FindCoordinator, 10, 0, 4, 3)
STROM_KAFKA_API(JoinGroup, 11, 0, 9, 6)
STROM_KAFKA_API(Heartbeat, 12, 0, 4, 4)
STROM_KAFKA_API(LeaveGroup, 13, 0, 5, 4)
STROM_KAFKA_API(SyncGroup, 14, 0, 5, 4)
STROM_KAFKA_API(DescribeGroups, 15, 0, 5, 5)
STROM_KAFKA_API(ListGroups, 16, 0, 5, 3)
STROM_KAFKA_API(DeleteGroups, 42, 0, 2, 2)
STROM_KAFKA_API(OffsetDelete, 47, 0, 0, kNeverFlexible)
STROM_KAFKA_API(ConsumerGroupHeartbeat, 68, 0, 1, 0)

// Logins and administration.
STROM_KAFKA_API(SaslHandshake, 17, 0, 1, kNeverFlexible)
STROM_KAFKA_API(SaslAuthenticate, 36, 0, 2, 2)
STROM_KAFKA_API(CreateTopics, 19, 0, 6, 5)
STROM_KAFKA_API(DeleteTopics, 20, 0, 5, 4)
STROM_KAFKA_API(DeleteRecords, 21, 0, 2, 2)
STROM_KAFKA_API(DescribeConfigs, 32, 0, 4, 4)
STROM_KAFKA_API(AlterConfigs, 33, 0, 2, 2)
STROM_KAFKA_API(DescribeLogDirs, 35, 0, 3, 2)
STROM_KAFKA_API(CreatePartitions, 37, 0, 3, 2)
STROM_KAFKA_API(IncrementalAlterConfigs, 44, 0, 1, 1)
STROM_KAFKA_API(DescribeCluster, 60, 0, 0, 0)
