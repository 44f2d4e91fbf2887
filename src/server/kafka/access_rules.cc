#include "server/kafka/access_rules.h"

namespace strom::server {

// NOLINTNEXTLINE(readability-function-size): The table has a line per API.
const KafkaRule* find_kafka_rule(kafka::ApiKey key) {
  using enum kafka::ApiKey;
  using enum KafkaRule::Subject;
  using auth::Operation::kAll, auth::Operation::kAlter, auth::Operation::kCreate, auth::Operation::kDescribe,
      auth::Operation::kDrop, auth::Operation::kRead, auth::Operation::kWrite;
  static constexpr KafkaRule kRules[] = {
      {kApiVersions, kNothing, kAll},
      {kMetadata, kTopic, kDescribe},
      {kProduce, kTopic, kWrite},
      {kFetch, kTopic, kRead},
      {kListOffsets, kTopic, kDescribe},
      {kOffsetForLeaderEpoch, kTopic, kDescribe},
      {kDescribeTopicPartitions, kTopic, kDescribe},
      {kInitProducerId, kAnyTopic, kWrite},

      {kFindCoordinator, kGroup, kDescribe},
      {kJoinGroup, kGroup, kRead},
      {kSyncGroup, kGroup, kRead},
      {kHeartbeat, kGroup, kRead},
      {kLeaveGroup, kGroup, kRead},
      {kOffsetCommit, kGroup, kRead},
      {kOffsetFetch, kGroup, kDescribe},
      {kDescribeGroups, kGroup, kDescribe},
      {kListGroups, kGroup, kDescribe},
      {kDeleteGroups, kGroup, kDrop},
      {kOffsetDelete, kGroup, kDrop},
      {kConsumerGroupHeartbeat, kGroup, kRead},
      {kConsumerGroupDescribe, kGroup, kDescribe},
      {kTxnOffsetCommit, kGroup, kRead},

      {kAddPartitionsToTxn, kTransactionalId, kWrite},
      {kAddOffsetsToTxn, kTransactionalId, kWrite},
      {kEndTxn, kTransactionalId, kWrite},
      {kWriteTxnMarkers, kCluster, kAlter},
      {kDescribeProducers, kTopic, kRead},
      {kDescribeTransactions, kTransactionalId, kDescribe},
      {kListTransactions, kTransactionalId, kDescribe},

      {kSaslHandshake, kNothing, kAll},
      {kSaslAuthenticate, kNothing, kAll},
      {kCreateTopics, kTopic, kCreate},
      {kDeleteTopics, kTopic, kDrop},
      {kDeleteRecords, kTopic, kDrop},
      {kafka::ApiKey::kDescribeConfigs, kTopic, auth::Operation::kDescribeConfigs},
      {kCreatePartitions, kTopic, kAlter},
      {kafka::ApiKey::kAlterConfigs, kTopic, auth::Operation::kAlterConfigs},
      {kIncrementalAlterConfigs, kTopic, auth::Operation::kAlterConfigs},
      {kDescribeCluster, kNothing, kAll},
      {kDescribeLogDirs, kCluster, kDescribe},
      {kDescribeAcls, kCluster, kDescribe},
      {kCreateAcls, kCluster, kAlter},
      {kDeleteAcls, kCluster, kAlter},
      {kDescribeUserScramCredentials, kCluster, kDescribe},
      {kAlterUserScramCredentials, kCluster, kAlter},
      {kDescribeClientQuotas, kCluster, auth::Operation::kDescribeConfigs},
      {kListPartitionReassignments, kCluster, kDescribe},
      {kElectLeaders, kCluster, kAlter},
      {kListConfigResources, kCluster, auth::Operation::kDescribeConfigs},

      {kAlterClientQuotas, kCluster, auth::Operation::kAlterConfigs},
      {kAlterPartitionReassignments, kCluster, kAlter},
      {kCreateDelegationToken, kNothing, kAll},
      {kRenewDelegationToken, kNothing, kAll},
      {kExpireDelegationToken, kNothing, kAll},
      {kDescribeDelegationToken, kNothing, kAll},
      {kDescribeQuorum, kCluster, kDescribe},
      {kUpdateFeatures, kCluster, kAlter},
  };
  for (const KafkaRule& rule : kRules) {
    if (rule.key == key) return &rule;
  }
  return nullptr;
}

}  // namespace strom::server
