// DescribeAcls, CreateAcls and DeleteAcls. Version 0 has only literal patterns.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

inline constexpr int8_t kLiteralPattern = 3;

// A binding, or with nullable texts a filter.
template <class Text>
struct AclFields {
  int8_t resource_type = 0;
  Text name = {};
  int8_t pattern = kLiteralPattern;
  Text principal = {};
  Text host = {};
  int8_t operation = 0;
  int8_t permission = 0;

  void fields(Codec& c) {
    c(resource_type, name);
    if (c.since(1)) c(pattern);
    c(principal, host, operation, permission);
  }
};
using AclBinding = AclFields<std::string>;
using AclBindingFilter = AclFields<std::optional<std::string>>;

struct DescribeAclsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeAcls;
  AclBindingFilter filter = {};

  void fields(Codec& c) { filter.fields(c); }
};

struct DescribeAclsResponse {
  struct Entry {
    std::string principal = {};
    std::string host = {};
    int8_t operation = 0;
    int8_t permission = 0;
    void fields(Codec& c) { c(principal, host, operation, permission); }
  };
  struct Resource {
    int8_t type = 0;
    std::string name = {};
    int8_t pattern = kLiteralPattern;
    std::vector<Entry> entries = {};
    void fields(Codec& c) {
      c(type, name);
      if (c.since(1)) c(pattern);
      c(entries);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<Resource> resources = {};

  void fields(Codec& c) { c(throttle_ms, error, message, resources); }
};

struct CreateAclsRequest {
  static constexpr ApiKey kKey = ApiKey::kCreateAcls;
  std::vector<AclBinding> bindings = {};

  void fields(Codec& c) { c(bindings); }
};

struct CreateAclsResponse {
  struct Outcome {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(error, message); }
  };
  int32_t throttle_ms = 0;
  std::vector<Outcome> outcomes = {};

  void fields(Codec& c) { c(throttle_ms, outcomes); }
};

struct DeleteAclsRequest {
  static constexpr ApiKey kKey = ApiKey::kDeleteAcls;
  std::vector<AclBindingFilter> filters = {};

  void fields(Codec& c) { c(filters); }
};

struct DeleteAclsResponse {
  struct Match {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    AclBinding binding = {};
    void fields(Codec& c) {
      c(error, message);
      binding.fields(c);
    }
  };
  struct Filter {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    std::vector<Match> matches = {};
    void fields(Codec& c) { c(error, message, matches); }
  };
  int32_t throttle_ms = 0;
  std::vector<Filter> filters = {};

  void fields(Codec& c) { c(throttle_ms, filters); }
};

}  // namespace strom::kafka
