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
  struct SupportedFeature {
    std::string name = {};
    int16_t min_version = 0;
    int16_t max_version = 0;
    void fields(Codec& c) { c(name, min_version, max_version); }
  };
  struct FinalizedFeature {
    std::string name = {};
    int16_t max_level = 0;
    int16_t min_level = 0;
    void fields(Codec& c) { c(name, max_level, min_level); }
  };
  Code error = Code::kNone;
  std::vector<Entry> apis = {};
  int32_t throttle_ms = 0;
  std::optional<std::vector<SupportedFeature>> supported_features = std::nullopt;
  // Clients keep the finalized features of the highest epoch that any server has told them.
  std::optional<int64_t> finalized_epoch = std::nullopt;
  std::optional<std::vector<FinalizedFeature>> finalized_features = std::nullopt;

  void fields(Codec& c) {
    c(error, apis);
    if (c.since(1)) c(throttle_ms);
    c.tagged(0, supported_features);
    c.tagged(1, finalized_epoch);
    c.tagged(2, finalized_features);
  }
};

}  // namespace strom::kafka
