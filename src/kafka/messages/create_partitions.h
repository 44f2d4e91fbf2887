// CreatePartitions.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct CreatePartitionsRequest {
  static constexpr ApiKey kKey = ApiKey::kCreatePartitions;
  struct Assignment {
    std::vector<int32_t> brokers = {};
    void fields(Codec& c) { c(brokers); }
  };
  struct Topic {
    std::string name = {};
    int32_t count = 0;  // including the existing partitions
    std::optional<std::vector<Assignment>> assignments = std::nullopt;
    void fields(Codec& c) { c(name, count, assignments); }
  };
  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;
  bool validate_only = false;

  void fields(Codec& c) { c(topics, timeout_ms, validate_only); }
};

struct CreatePartitionsResponse {
  struct Topic {
    std::string name = {};
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(name, error, message); }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) { c(throttle_ms, topics); }
};

}  // namespace strom::kafka
