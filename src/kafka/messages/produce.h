// Produce: one record batch for each of several partitions.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct ProduceRequest {
  static constexpr ApiKey kKey = ApiKey::kProduce;
  struct Partition {
    int32_t index = 0;
    Records records = {};
    void fields(Codec& c) { c(index, records); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::optional<std::string> transactional_id = std::nullopt;
  int16_t acks = -1;
  int32_t timeout_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    if (c.since(3)) c(transactional_id);
    c(acks, timeout_ms, topics);
  }
};

struct ProduceResponse {
  struct RecordError {
    int32_t index = 0;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(index, message); }
  };
  struct Leader {
    int32_t id = -1;
    int32_t epoch = -1;
    void fields(Codec& c) { c(id, epoch); }
  };
  struct Broker {
    int32_t id = -1;
    std::string host = {};
    int32_t port = -1;
    std::optional<std::string> rack = std::nullopt;
    void fields(Codec& c) { c(id, host, port, rack); }
  };
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    int64_t base_offset = -1;
    int64_t append_time_ms = -1;
    int64_t log_start_offset = -1;
    std::vector<RecordError> record_errors = {};
    std::optional<std::string> message = std::nullopt;
    std::optional<Leader> leader = std::nullopt;  // with NOT_LEADER_OR_FOLLOWER
    void fields(Codec& c) {
      c(index, error, base_offset);
      if (c.since(2)) c(append_time_ms);
      if (c.since(5)) c(log_start_offset);
      if (c.since(8)) c(record_errors, message);
      if (c.since(10)) c.tagged(0, leader);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::vector<Topic> topics = {};
  int32_t throttle_ms = 0;
  std::optional<std::vector<Broker>> brokers = std::nullopt;  // those leaders

  void fields(Codec& c) {
    c(topics);
    if (c.since(1)) c(throttle_ms);
    if (c.since(10)) c.tagged(0, brokers);
  }
};

}  // namespace strom::kafka
