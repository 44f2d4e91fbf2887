// DescribeClientQuotas and AlterClientQuotas.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

// One part of the entity that a quota applies to.
struct QuotaEntity {
  std::string type = {};                           // "user", "client-id" or "ip"
  std::optional<std::string> name = std::nullopt;  // null: the default of the type
  void fields(Codec& c) { c(type, name); }
};

struct DescribeClientQuotasRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeClientQuotas;
  struct Component {
    static constexpr int8_t kExact = 0;
    static constexpr int8_t kDefault = 1;
    static constexpr int8_t kAny = 2;
    std::string type = {};
    int8_t match = kAny;
    std::optional<std::string> name = std::nullopt;  // only with kExact
    void fields(Codec& c) { c(type, match, name); }
  };
  std::vector<Component> components = {};
  bool strict = false;  // An entity must have no other parts than the components.

  void fields(Codec& c) { c(components, strict); }
};

struct DescribeClientQuotasResponse {
  struct Value {
    std::string key = {};
    double value = 0;
    void fields(Codec& c) { c(key, value); }
  };
  struct Entry {
    std::vector<QuotaEntity> entity = {};
    std::vector<Value> values = {};
    void fields(Codec& c) { c(entity, values); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::optional<std::vector<Entry>> entries = std::nullopt;  // null after an error

  void fields(Codec& c) { c(throttle_ms, error, message, entries); }
};

struct AlterClientQuotasRequest {
  static constexpr ApiKey kKey = ApiKey::kAlterClientQuotas;
  struct Change {
    std::string key = {};
    double value = 0;
    bool remove = false;
    void fields(Codec& c) { c(key, value, remove); }
  };
  struct Entry {
    std::vector<QuotaEntity> entity = {};
    std::vector<Change> changes = {};
    void fields(Codec& c) { c(entity, changes); }
  };
  std::vector<Entry> entries = {};
  bool validate_only = false;

  void fields(Codec& c) { c(entries, validate_only); }
};

struct AlterClientQuotasResponse {
  struct Entry {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    std::vector<QuotaEntity> entity = {};
    void fields(Codec& c) { c(error, message, entity); }
  };
  int32_t throttle_ms = 0;
  std::vector<Entry> entries = {};

  void fields(Codec& c) { c(throttle_ms, entries); }
};

}  // namespace strom::kafka
