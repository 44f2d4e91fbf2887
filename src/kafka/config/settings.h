// The settings of a Kafka topic, and what Strom does with each. Constants and pure functions; any thread.
// The manual is docs/reference/kafka.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace strom::kafka {

// The server options that decide the value of a setting which a topic does not override.
struct BrokerSettings {
  int64_t segment_bytes = 1 << 30;
  int64_t index_bytes = 10 << 20;
  int64_t index_interval_bytes = 4 << 10;
  int64_t flush_messages = INT64_MAX;
  int32_t min_in_sync = 1;
  bool syncs_before_ack = false;
  bool uploads_segments = false;
};

// The numbers are those of the wire.
enum class ConfigType : int8_t { kBoolean = 1, kString = 2, kInt = 3, kLong = 5, kDouble = 6, kList = 7 };

struct Setting {
  enum class Kind : uint8_t {
    kTopicOption,  // the table property `table.kafka.NAME`
    kTtl,          // table.log.ttl
    kLocalTtl,     // table.log.local-ttl
    kTableOption,  // the table property NAME, which Kafka lacks; it is described only where it is set
    kFixed,        // any value but Strom's is refused, because clients would notice the difference
    kTuning,       // any value is accepted and reported as without effect; no client can notice it
  };
  std::string_view name;
  ConfigType type;
  Kind kind;
  std::string_view constant = {};  // the default, unless a server option or a topic option defines it
  std::string_view advice = {};    // ends the error for a fixed setting

  // Returns the key under which a topic stores its own value. For a fixed setting it is a custom property,
  // which only records that the client has set it.
  std::string property() const;
  // Returns the value for a topic that has none of its own.
  std::string default_value(const BrokerSettings& broker) const;
};

// Sorted by name.
std::span<const Setting> topic_settings();
// Returns null for a name that Kafka does not know either.
const Setting* find_topic_setting(std::string_view name);

}  // namespace strom::kafka
