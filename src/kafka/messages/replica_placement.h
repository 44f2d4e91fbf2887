// ListPartitionReassignments, AlterPartitionReassignments and ElectLeaders.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct PartitionsOfTopic {
  std::string name = {};
  std::vector<int32_t> partitions = {};
  void fields(Codec& c) { c(name, partitions); }
};

struct PlacementOutcomes {
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(index, error, message); }
  };
  std::string name = {};
  std::vector<Partition> partitions = {};
  void fields(Codec& c) { c(name, partitions); }
};

struct ListPartitionReassignmentsRequest {
  static constexpr ApiKey kKey = ApiKey::kListPartitionReassignments;
  int32_t timeout_ms = 0;
  std::optional<std::vector<PartitionsOfTopic>> topics = std::nullopt;  // null: all

  void fields(Codec& c) { c(timeout_ms, topics); }
};

struct ListPartitionReassignmentsResponse {
  struct Partition {
    int32_t index = 0;
    std::vector<int32_t> replicas = {};  // including those of both other lists
    std::vector<int32_t> adding = {};
    std::vector<int32_t> removing = {};
    void fields(Codec& c) { c(index, replicas, adding, removing); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<Topic> topics = {};

  void fields(Codec& c) { c(throttle_ms, error, message, topics); }
};

struct AlterPartitionReassignmentsRequest {
  static constexpr ApiKey kKey = ApiKey::kAlterPartitionReassignments;
  struct Partition {
    int32_t index = 0;
    std::optional<std::vector<int32_t>> replicas = std::nullopt;  // null: cancel
    void fields(Codec& c) { c(index, replicas); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t timeout_ms = 0;
  bool allow_factor_change = true;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    c(timeout_ms);
    if (c.since(1)) c(allow_factor_change);
    c(topics);
  }
};

struct AlterPartitionReassignmentsResponse {
  int32_t throttle_ms = 0;
  bool allow_factor_change = true;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<PlacementOutcomes> topics = {};

  void fields(Codec& c) {
    c(throttle_ms);
    if (c.since(1)) c(allow_factor_change);
    c(error, message, topics);
  }
};

struct ElectLeadersRequest {
  static constexpr ApiKey kKey = ApiKey::kElectLeaders;
  static constexpr int8_t kPreferred = 0;
  static constexpr int8_t kUnclean = 1;
  int8_t election = kPreferred;
  std::optional<std::vector<PartitionsOfTopic>> topics = std::nullopt;  // null: all
  int32_t timeout_ms = 0;

  void fields(Codec& c) {
    if (c.since(1)) c(election);
    c(topics, timeout_ms);
  }
};

struct ElectLeadersResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<PlacementOutcomes> topics = {};

  void fields(Codec& c) {
    c(throttle_ms);
    if (c.since(1)) c(error);
    c(topics);
  }
};

}  // namespace strom::kafka
