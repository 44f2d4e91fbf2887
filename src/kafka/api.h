// The table of Kafka's APIs, with the versions that Strom's messages cover. Constants; any thread.
// Format: docs/formats/kafka.md.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace strom::kafka {

enum class ApiKey : int16_t {
#define STROM_KAFKA_API(name, key, ...) k##name = key,
#include "kafka/api.inc"
#undef STROM_KAFKA_API
};

inline constexpr int16_t kNeverFlexible = INT16_MAX;

struct Api {
  ApiKey key;
  std::string_view name;
  int16_t min_version = 0;
  int16_t max_version = 0;
  int16_t flexible_from = 0;  // the first version with compact lengths and tagged fields

  bool covers(int16_t version) const { return version >= min_version && version <= max_version; }
  bool is_flexible(int16_t version) const { return version >= flexible_from; }
};

std::span<const Api> apis();
// Returns null for a key that is not in the table.
const Api* find_api(int16_t key);
const Api& api_of(ApiKey key);

}  // namespace strom::kafka
