// DescribeLogDirs: the sizes of a broker's replicas, by data directory.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct DescribeLogDirsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeLogDirs;
  struct Topic {
    std::string name = {};
    std::vector<int32_t> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::optional<std::vector<Topic>> topics = std::nullopt;  // null: all

  void fields(Codec& c) { c(topics); }
};

struct DescribeLogDirsResponse {
  struct Partition {
    int32_t index = 0;
    int64_t bytes = 0;
    int64_t offset_lag = 0;
    bool is_future = false;
    void fields(Codec& c) { c(index, bytes, offset_lag, is_future); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  struct Directory {
    Code error = Code::kNone;
    std::string path = {};
    std::vector<Topic> topics = {};
    int64_t total_bytes = -1;  // of its disk
    int64_t usable_bytes = -1;
    bool is_cordoned = false;
    void fields(Codec& c) {
      c(error, path, topics);
      if (c.since(4)) c(total_bytes, usable_bytes);
      if (c.since(5)) c(is_cordoned);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<Directory> directories = {};

  void fields(Codec& c) {
    c(throttle_ms);
    if (c.since(3)) c(error);
    c(directories);
  }
};

}  // namespace strom::kafka
