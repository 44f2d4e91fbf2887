// Metadata: the brokers, and the partitions of topics with their leaders.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

// The value of a set of authorized operations that is not reported.
inline constexpr int32_t kOperationsOmitted = INT32_MIN;

struct MetadataRequest {
  static constexpr ApiKey kKey = ApiKey::kMetadata;
  struct Topic {
    Uuid id = {};
    std::optional<std::string> name = std::nullopt;
    void fields(Codec& c) {
      if (c.since(10)) c(id);
      c(name);
    }
  };
  std::optional<std::vector<Topic>> topics = std::nullopt;  // null, or empty in version 0, means all
  bool allow_creation = true;
  bool include_cluster_operations = false;
  bool include_topic_operations = false;

  void fields(Codec& c) {
    c(topics);
    if (c.since(4)) c(allow_creation);
    if (c.since(8) && c.until(10)) c(include_cluster_operations);
    if (c.since(8)) c(include_topic_operations);
  }
};

struct MetadataResponse {
  struct Broker {
    int32_t id = 0;
    std::string host = {};
    int32_t port = 0;
    std::optional<std::string> rack = std::nullopt;
    void fields(Codec& c) {
      c(id, host, port);
      if (c.since(1)) c(rack);
    }
  };
  struct Partition {
    Code error = Code::kNone;
    int32_t index = 0;
    int32_t leader = -1;
    int32_t leader_epoch = -1;
    std::vector<int32_t> replicas = {};
    std::vector<int32_t> isr = {};
    std::vector<int32_t> offline_replicas = {};
    void fields(Codec& c) {
      c(error, index, leader);
      if (c.since(7)) c(leader_epoch);
      c(replicas, isr);
      if (c.since(5)) c(offline_replicas);
    }
  };
  struct Topic {
    Code error = Code::kNone;
    std::optional<std::string> name = std::nullopt;  // null only for a request by ID, from version 12 on
    Uuid id = {};
    bool is_internal = false;
    std::vector<Partition> partitions = {};
    int32_t operations = kOperationsOmitted;
    void fields(Codec& c) {
      c(error, name);
      if (c.since(10)) c(id);
      if (c.since(1)) c(is_internal);
      c(partitions);
      if (c.since(8)) c(operations);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Broker> brokers = {};
  std::optional<std::string> cluster_id = std::nullopt;
  int32_t controller = -1;
  std::vector<Topic> topics = {};
  int32_t cluster_operations = kOperationsOmitted;
  Code error = Code::kNone;

  void fields(Codec& c) {
    if (c.since(3)) c(throttle_ms);
    c(brokers);
    if (c.since(2)) c(cluster_id);
    if (c.since(1)) c(controller);
    c(topics);
    if (c.since(8) && c.until(10)) c(cluster_operations);
    if (c.since(13)) c(error);
  }
};

}  // namespace strom::kafka
