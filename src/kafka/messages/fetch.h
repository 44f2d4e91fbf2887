// Fetch: the record batches of several partitions, from given offsets.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct FetchRequest {
  static constexpr ApiKey kKey = ApiKey::kFetch;
  static constexpr int16_t kTopicIdVersion = 13;  // From here on, IDs replace the names of topics.
  static constexpr int8_t kReadCommitted = 1;
  struct Partition {
    int32_t index = 0;
    int32_t leader_epoch = -1;
    int64_t offset = 0;
    int32_t last_fetched_epoch = -1;
    int64_t log_start_offset = -1;
    int32_t max_bytes = 0;
    void fields(Codec& c) {
      c(index);
      if (c.since(9)) c(leader_epoch);
      c(offset);
      if (c.since(12)) c(last_fetched_epoch);
      if (c.since(5)) c(log_start_offset);
      c(max_bytes);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    Uuid id = {};
    void fields(Codec& c) { c.since(kTopicIdVersion) ? c(id, partitions) : c(name, partitions); }
  };
  struct ForgottenTopic {
    std::string name = {};
    std::vector<int32_t> partitions = {};
    Uuid id = {};
    void fields(Codec& c) { c.since(kTopicIdVersion) ? c(id, partitions) : c(name, partitions); }
  };
  int32_t replica = -1;
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = INT32_MAX;
  int8_t isolation_level = 0;
  int32_t session_id = 0;
  int32_t session_epoch = -1;
  std::vector<Topic> topics = {};
  std::vector<ForgottenTopic> forgotten = {};
  std::string rack = {};

  void fields(Codec& c) {
    c(replica, max_wait_ms, min_bytes, max_bytes, isolation_level);
    if (c.since(7)) c(session_id, session_epoch);
    c(topics);
    if (c.since(7)) c(forgotten);
    if (c.since(11)) c(rack);
  }
};

struct FetchResponse {
  struct AbortedTransaction {
    int64_t producer_id = 0;
    int64_t first_offset = 0;
    void fields(Codec& c) { c(producer_id, first_offset); }
  };
  struct Leader {
    int32_t id = -1;
    int32_t epoch = -1;
    void fields(Codec& c) { c(id, epoch); }
  };
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    int64_t high_watermark = -1;
    int64_t last_stable_offset = -1;
    int64_t log_start_offset = -1;
    std::optional<std::vector<AbortedTransaction>> aborted = std::nullopt;
    int32_t preferred_replica = -1;
    Records records = {};
    std::optional<Leader> current_leader = std::nullopt;
    void fields(Codec& c) {
      c(index, error, high_watermark, last_stable_offset);
      if (c.since(5)) c(log_start_offset);
      c(aborted);
      if (c.since(11)) c(preferred_replica);
      c(records);
      c.tagged(1, current_leader);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    Uuid id = {};
    void fields(Codec& c) {
      c.since(FetchRequest::kTopicIdVersion) ? c(id, partitions) : c(name, partitions);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  int32_t session_id = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    c(throttle_ms);
    if (c.since(7)) c(error, session_id);
    c(topics);
  }
};

}  // namespace strom::kafka
