// DeleteRecords.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct DeleteRecordsRequest {
  static constexpr ApiKey kKey = ApiKey::kDeleteRecords;
  static constexpr int64_t kHighWatermark = -1;
  struct Partition {
    int32_t index = 0;
    int64_t offset = kHighWatermark;  // of the first record that stays
    void fields(Codec& c) { c(index, offset); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::vector<Topic> topics = {};
  int32_t timeout_ms = 0;

  void fields(Codec& c) { c(topics, timeout_ms); }
};

struct DeleteRecordsResponse {
  struct Partition {
    int32_t index = 0;
    int64_t start_offset = -1;
    Code error = Code::kNone;
    void fields(Codec& c) { c(index, start_offset, error); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) { c(throttle_ms, topics); }
};

}  // namespace strom::kafka
