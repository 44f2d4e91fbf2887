// DescribeConfigs, AlterConfigs and IncrementalAlterConfigs: the settings of topics and brokers.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

inline constexpr int8_t kTopicResource = 2;
inline constexpr int8_t kBrokerResource = 4;

inline constexpr int8_t kTopicConfigSource = 1;
inline constexpr int8_t kBrokerConfigSource = 4;
inline constexpr int8_t kDefaultConfigSource = 5;

struct DescribeConfigsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeConfigs;
  struct Resource {
    int8_t type = 0;
    std::string name = {};
    std::optional<std::vector<std::string>> keys = std::nullopt;  // null or empty: all
    void fields(Codec& c) { c(type, name, keys); }
  };
  std::vector<Resource> resources = {};
  bool include_synonyms = false;
  bool include_documentation = false;

  void fields(Codec& c) {
    c(resources);
    if (c.since(1)) c(include_synonyms);
    if (c.since(3)) c(include_documentation);
  }
};

struct DescribeConfigsResponse {
  struct Synonym {
    std::string name = {};
    std::optional<std::string> value = std::nullopt;
    int8_t source = kDefaultConfigSource;
    void fields(Codec& c) { c(name, value, source); }
  };
  struct Config {
    std::string name = {};
    std::optional<std::string> value = std::nullopt;
    bool read_only = false;
    bool is_default = false;
    int8_t source = kDefaultConfigSource;
    bool sensitive = false;
    std::vector<Synonym> synonyms = {};
    int8_t type = 0;
    std::optional<std::string> documentation = std::nullopt;
    void fields(Codec& c) {
      c(name, value, read_only);
      if (c.until(0)) c(is_default);
      if (c.since(1)) c(source);
      c(sensitive);
      if (c.since(1)) c(synonyms);
      if (c.since(3)) c(type, documentation);
    }
  };
  struct Resource {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    int8_t type = 0;
    std::string name = {};
    std::vector<Config> configs = {};
    void fields(Codec& c) { c(error, message, type, name, configs); }
  };
  int32_t throttle_ms = 0;
  std::vector<Resource> resources = {};

  void fields(Codec& c) { c(throttle_ms, resources); }
};

// The two requests differ only in the operation of each change.
template <ApiKey kApi>
struct ConfigAlteration {
  static constexpr ApiKey kKey = kApi;
  struct Change {
    std::string name = {};
    int8_t operation = 0;
    std::optional<std::string> value = std::nullopt;
    void fields(Codec& c) {
      c(name);
      if (kApi == ApiKey::kIncrementalAlterConfigs) c(operation);
      c(value);
    }
  };
  struct Resource {
    int8_t type = 0;
    std::string name = {};
    std::vector<Change> changes = {};
    void fields(Codec& c) { c(type, name, changes); }
  };
  std::vector<Resource> resources = {};
  bool validate_only = false;

  void fields(Codec& c) { c(resources, validate_only); }
};
using AlterConfigsRequest = ConfigAlteration<ApiKey::kAlterConfigs>;
using IncrementalAlterConfigsRequest = ConfigAlteration<ApiKey::kIncrementalAlterConfigs>;

struct AlterConfigsResponse {
  struct Resource {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    int8_t type = 0;
    std::string name = {};
    void fields(Codec& c) { c(error, message, type, name); }
  };
  int32_t throttle_ms = 0;
  std::vector<Resource> resources = {};

  void fields(Codec& c) { c(throttle_ms, resources); }
};

}  // namespace strom::kafka
