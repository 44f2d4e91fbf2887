// ListConfigResources: the names that DescribeConfigs takes. Version 0 lists only client metrics
// subscriptions.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

// The other resource types are in configs.h.
inline constexpr int8_t kBrokerLoggerResource = 8;
inline constexpr int8_t kClientMetricsResource = 16;
inline constexpr int8_t kGroupResource = 32;

struct ListConfigResourcesRequest {
  static constexpr ApiKey kKey = ApiKey::kListConfigResources;
  std::vector<int8_t> types = {};  // empty: all

  void fields(Codec& c) {
    if (c.since(1)) c(types);
  }
};

struct ListConfigResourcesResponse {
  struct Resource {
    std::string name = {};
    int8_t type = kClientMetricsResource;
    void fields(Codec& c) {
      c(name);
      if (c.since(1)) c(type);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<Resource> resources = {};

  void fields(Codec& c) { c(throttle_ms, error, resources); }
};

}  // namespace strom::kafka
