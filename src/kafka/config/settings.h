// The settings of a Kafka topic, and what Strom does with each. Constants and pure functions; any thread.
// The manual is docs/reference/kafka.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace strom::kafka {

// The names and values of strom.kafka.topic-defaults. They become a new topic's own settings.
using TopicDefaults = std::vector<std::pair<std::string, std::string>>;

// The server options that decide the value of a setting which a topic does not override.
struct BrokerSettings {
  int64_t segment_bytes = 1 << 30;
  int64_t index_bytes = 10 << 20;
  int64_t index_interval_bytes = 4 << 10;
  int64_t flush_messages = INT64_MAX;
  int32_t min_in_sync = 1;
  bool syncs_before_ack = false;
  bool uploads_segments = false;
  TopicDefaults topic_defaults = {};
};

// The numbers are those of the wire.
enum class ConfigType : int8_t { kBoolean = 1, kString = 2, kInt = 3, kLong = 5, kDouble = 6, kList = 7 };

struct Setting {
  enum class Kind : uint8_t {
    kTopicOption,  // the table property `table.kafka.NAME`
    kTtl,          // table.log.ttl
    kLocalTtl,     // table.log.local-ttl
    kTableOption,  // the table property NAME, which Kafka lacks; it is described only where it is set
    // Like kTopicOption. The default value is stored as for kInert, since it needs no feature.
    kTimestampOption,
    // It decides no record's content or lifetime. It is stored and described, and has no effect.
    kInert,
    kRemoved,  // like kInert, but only earlier versions of Kafka have it; described only where it is set
  };
  std::string_view name;
  ConfigType type;
  Kind kind;
  std::string_view constant = {};  // the default, unless a server option or a topic option defines it
  std::string_view instead = {};   // what Strom does instead of following an inert setting
  // The values of an inert setting: a range of integers, or a comma-separated list of words.
  int64_t min = INT64_MIN;
  int64_t max = INT64_MAX;
  std::string_view words = {};

  bool is_inert() const { return kind == Kind::kInert || kind == Kind::kRemoved; }
  // Returns the key under which a topic stores its own value.
  std::string property() const;
  // Returns the key of the custom property that only records a value.
  std::string custom_property() const;
  // Returns the value for a topic that has none of its own.
  std::string default_value(const BrokerSettings& broker) const;
  // Returns its entry in the server's topic defaults, or null.
  const std::string* configured_default(const BrokerSettings& broker) const;
};

// Sorted by name.
std::span<const Setting> topic_settings();
// Returns null for a name that Kafka does not know either.
const Setting* find_topic_setting(std::string_view name);

}  // namespace strom::kafka
