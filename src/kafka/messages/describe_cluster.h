// DescribeCluster.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"
#include "kafka/messages/metadata.h"

namespace strom::kafka {

struct DescribeClusterRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeCluster;
  static constexpr int8_t kBrokers = 1;
  static constexpr int8_t kControllers = 2;
  bool include_operations = false;
  int8_t endpoint_type = kBrokers;
  bool include_fenced = false;

  void fields(Codec& c) {
    c(include_operations);
    if (c.since(1)) c(endpoint_type);
    if (c.since(2)) c(include_fenced);
  }
};

struct DescribeClusterResponse {
  struct Broker {
    int32_t id = 0;
    std::string host = {};
    int32_t port = 0;
    std::optional<std::string> rack = std::nullopt;
    bool is_fenced = false;  // A server that is down has no registration, so it is not listed at all.
    void fields(Codec& c) {
      c(id, host, port, rack);
      if (c.since(2)) c(is_fenced);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  int8_t endpoint_type = DescribeClusterRequest::kBrokers;
  std::string cluster_id = {};
  int32_t controller = -1;
  std::vector<Broker> brokers = {};
  int32_t operations = kOperationsOmitted;

  void fields(Codec& c) {
    c(throttle_ms, error, message);
    if (c.since(1)) c(endpoint_type);
    c(cluster_id, controller, brokers, operations);
  }
};

}  // namespace strom::kafka
