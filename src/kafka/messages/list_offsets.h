// ListOffsets: the first offset of partitions, their end, or the first offset at a time.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

inline constexpr int64_t kLatestTimestamp = -1;
inline constexpr int64_t kEarliestTimestamp = -2;
inline constexpr int64_t kMaxTimestamp = -3;                    // from version 7 on
inline constexpr int64_t kEarliestLocalTimestamp = -4;          // from version 8 on
inline constexpr int64_t kLatestTieredTimestamp = -5;           // from version 9 on
inline constexpr int64_t kEarliestPendingUploadTimestamp = -6;  // from version 11 on

struct ListOffsetsRequest {
  static constexpr ApiKey kKey = ApiKey::kListOffsets;
  struct Partition {
    int32_t index = 0;
    int32_t leader_epoch = -1;
    int64_t timestamp = kLatestTimestamp;
    void fields(Codec& c) {
      c(index);
      if (c.since(4)) c(leader_epoch);
      c(timestamp);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t replica = -1;
  int8_t isolation_level = 0;
  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;

  void fields(Codec& c) {
    c(replica);
    if (c.since(2)) c(isolation_level);
    c(topics);
    if (c.since(10)) c(timeout_ms);
  }
};

struct ListOffsetsResponse {
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    int64_t timestamp = -1;
    int64_t offset = -1;
    int32_t leader_epoch = -1;
    void fields(Codec& c) {
      c(index, error, timestamp, offset);
      if (c.since(4)) c(leader_epoch);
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
