// DescribeCluster.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"
#include "kafka/messages/metadata.h"

namespace strom::kafka {

struct DescribeClusterRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeCluster;
  bool include_operations = false;

  void fields(Codec& c) { c(include_operations); }
};

struct DescribeClusterResponse {
  struct Broker {
    int32_t id = 0;
    std::string host = {};
    int32_t port = 0;
    std::optional<std::string> rack = std::nullopt;
    void fields(Codec& c) { c(id, host, port, rack); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::string cluster_id = {};
  int32_t controller = -1;
  std::vector<Broker> brokers = {};
  int32_t operations = kOperationsOmitted;

  void fields(Codec& c) { c(throttle_ms, error, message, cluster_id, controller, brokers, operations); }
};

}  // namespace strom::kafka
