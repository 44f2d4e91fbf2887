// ApiVersions: the requests and versions that a server supports.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct ApiVersionsRequest {
  static constexpr ApiKey kKey = ApiKey::kApiVersions;
  std::string software_name = {};
  std::string software_version = {};

  void fields(Codec& c) {
    if (c.since(3)) c(software_name, software_version);
  }
};

struct ApiVersionsResponse {
  struct Entry {
    int16_t key = 0;
    int16_t min_version = 0;
    int16_t max_version = 0;
    void fields(Codec& c) { c(key, min_version, max_version); }
  };
  Code error = Code::kNone;
  std::vector<Entry> apis = {};
  int32_t throttle_ms = 0;

  void fields(Codec& c) {
    c(error, apis);
    if (c.since(1)) c(throttle_ms);
  }
};

}  // namespace strom::kafka
