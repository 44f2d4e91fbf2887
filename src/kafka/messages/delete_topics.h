// DeleteTopics.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct DeleteTopicsRequest {
  static constexpr ApiKey kKey = ApiKey::kDeleteTopics;
  struct Target {
    std::optional<std::string> name = std::nullopt;
    Uuid id = {};
    void fields(Codec& c) { c(name, id); }
  };
  std::vector<std::string> topics = {};  // until version 5
  int32_t timeout_ms = 0;
  std::vector<Target> targets = {};  // from version 6 on

  void fields(Codec& c) {
    if (c.until(5)) c(topics);
    if (c.since(6)) c(targets);
    c(timeout_ms);
  }
};

struct DeleteTopicsResponse {
  struct Topic {
    std::optional<std::string> name = std::nullopt;  // null only for a request by ID
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    Uuid id = {};
    void fields(Codec& c) {
      c(name);
      if (c.since(6)) c(id);
      c(error);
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
