// DescribeTopicPartitions: the partitions of topics as in Metadata, in pages.
#pragma once

#include "kafka/messages/metadata.h"

namespace strom::kafka {

struct PartitionCursor {
  std::string topic = {};
  int32_t partition = 0;
  void fields(Codec& c) { c(topic, partition); }
};

struct DescribeTopicPartitionsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeTopicPartitions;
  struct Topic {
    std::string name = {};
    void fields(Codec& c) { c(name); }
  };
  std::vector<Topic> topics = {};  // empty: all
  int32_t partition_limit = 2000;
  std::optional<PartitionCursor> cursor = std::nullopt;

  void fields(Codec& c) { c(topics, partition_limit, cursor); }
};

struct DescribeTopicPartitionsResponse {
  struct Partition {
    MetadataResponse::Partition state = {};
    std::optional<std::vector<int32_t>> eligible = std::vector<int32_t>();
    std::optional<std::vector<int32_t>> last_known_eligible = std::vector<int32_t>();
    void fields(Codec& c) {
      c(state.error, state.index, state.leader, state.leader_epoch, state.replicas, state.isr, eligible,
        last_known_eligible, state.offline_replicas);
    }
  };
  struct Topic {
    Code error = Code::kNone;
    std::optional<std::string> name = std::nullopt;
    Uuid id = {};
    bool is_internal = false;
    std::vector<Partition> partitions = {};
    int32_t operations = kOperationsOmitted;
    void fields(Codec& c) { c(error, name, id, is_internal, partitions, operations); }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};
  std::optional<PartitionCursor> next_cursor = std::nullopt;

  void fields(Codec& c) { c(throttle_ms, topics, next_cursor); }
};

}  // namespace strom::kafka
