// OffsetForLeaderEpoch: where a leader epoch of partitions ends. Consumers detect a truncation with it.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct OffsetForLeaderEpochRequest {
  static constexpr ApiKey kKey = ApiKey::kOffsetForLeaderEpoch;
  struct Partition {
    int32_t index = 0;
    int32_t current_leader_epoch = -1;
    int32_t leader_epoch = 0;
    void fields(Codec& c) {
      c(index);
      if (c.since(2)) c(current_leader_epoch);
      c(leader_epoch);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t replica = -2;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    if (c.since(3)) c(replica);
    c(topics);
  }
};

struct OffsetForLeaderEpochResponse {
  struct Partition {
    Code error = Code::kNone;
    int32_t index = 0;
    int32_t leader_epoch = -1;
    int64_t end_offset = -1;
    void fields(Codec& c) {
      c(error, index);
      if (c.since(1)) c(leader_epoch);
      c(end_offset);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    if (c.since(2)) c(throttle_ms);
    c(topics);
  }
};

}  // namespace strom::kafka
