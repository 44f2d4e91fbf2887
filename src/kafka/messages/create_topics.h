// CreateTopics.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"
#include "kafka/messages/configs.h"

namespace strom::kafka {

struct CreateTopicsRequest {
  static constexpr ApiKey kKey = ApiKey::kCreateTopics;
  struct Assignment {
    int32_t partition = 0;
    std::vector<int32_t> brokers = {};
    void fields(Codec& c) { c(partition, brokers); }
  };
  struct Config {
    std::string name = {};
    std::optional<std::string> value = std::nullopt;
    void fields(Codec& c) { c(name, value); }
  };
  struct Topic {
    std::string name = {};
    int32_t partitions = -1;          // -1: the cluster's default
    int16_t replication_factor = -1;  // -1: the cluster's default
    std::vector<Assignment> assignments = {};
    std::vector<Config> configs = {};
    void fields(Codec& c) { c(name, partitions, replication_factor, assignments, configs); }
  };
  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;
  bool validate_only = false;

  void fields(Codec& c) {
    c(topics, timeout_ms);
    if (c.since(1)) c(validate_only);
  }
};

struct CreateTopicsResponse {
  struct Config {
    std::string name = {};
    std::optional<std::string> value = std::nullopt;
    bool read_only = false;
    int8_t source = kDefaultConfigSource;
    bool sensitive = false;
    void fields(Codec& c) { c(name, value, read_only, source, sensitive); }
  };
  struct Topic {
    std::string name = {};
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    int32_t partitions = -1;
    int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs = std::nullopt;
    Uuid id = {};
    std::optional<Code> config_error = std::nullopt;
    void fields(Codec& c) {
      c(name);
      if (c.since(7)) c(id);
      c(error);
      if (c.since(1)) c(message);
      if (c.since(5)) c(partitions, replication_factor, configs);
      c.tagged(0, config_error);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    if (c.since(2)) c(throttle_ms);
    c(topics);
  }
};

}  // namespace strom::kafka
