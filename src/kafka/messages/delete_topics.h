// DeleteTopics.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct DeleteTopicsRequest {
  static constexpr ApiKey kKey = ApiKey::kDeleteTopics;
  std::vector<std::string> topics = {};
  int32_t timeout_ms = 0;

  void fields(Codec& c) { c(topics, timeout_ms); }
};

struct DeleteTopicsResponse {
  struct Topic {
    std::string name = {};
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) {
      c(name, error);
      if (c.since(5)) c(message);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(topics);
  }
};

}  // namespace strom::kafka
