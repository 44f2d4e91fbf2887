// TopicOptions: the typed view of the `table.kafka.*` properties, which hold the settings of a Kafka topic
// under Kafka's names and in Kafka's units. Values only, any thread. The keys are described in
// docs/reference/table-options.md; kafka/config/topic_config.h translates the requests of Kafka clients.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::model {

inline constexpr std::string_view kTopicOptionPrefix = "table.kafka.";
// This property makes a table a topic (topic.h). Its value is the topic's name.
inline constexpr std::string_view kKafkaTopicKey = "table.kafka.topic";
// Only the coordinator sets this property, for DeleteRecords.
inline constexpr std::string_view kStartOffsetsKey = "table.kafka.start-offsets";

using StartOffsets = std::map<BucketId, Offset>;

struct TopicOptions {
  std::string name;  // empty: the table is not a topic
  // The two parts of cleanup.policy. Without `deletes`, no record expires by age or by size.
  bool deletes = true;
  bool compacts = false;
  Millis delete_retention{24LL * 60 * 60 * 1000};
  Millis min_compaction_lag{0};
  Millis max_compaction_lag = Millis::max();
  double min_cleanable_dirty_ratio = 0.5;
  std::optional<int32_t> max_message_bytes;  // unset: the server's limit
  int64_t retention_bytes = -1;              // per bucket; negative: unlimited
  std::optional<int32_t> segment_bytes;      // unset: log.segment.file-size
  Millis segment_age{7LL * 24 * 60 * 60 * 1000};
  int32_t min_in_sync = 1;       // the server's minimum applies if it is higher
  bool log_append_time = false;  // the server's clock replaces the timestamps of records
  // How far a producer's timestamp may be behind and ahead of that clock.
  Millis timestamp_before_max = Millis::max();
  Millis timestamp_after_max{60LL * 60 * 1000};
  StartOffsets start_offsets;

  // Returns the offset below which DeleteRecords has deleted the bucket's records, or 0. It may be inside a
  // batch.
  Offset start_offset(BucketId bucket) const;

  friend bool operator==(const TopicOptions&, const TopicOptions&) = default;
};

struct TopicOption {
  std::string_view key;
  std::string_view default_text;  // empty: not set
  std::string_view expected;
  // Returns false if `value` is not what `expected` describes.
  bool (*read)(std::string_view value, TopicOptions& to);
  std::string_view description;
};

std::span<const TopicOption> topic_options();
// Returns null for any other key.
const TopicOption* find_topic_option(std::string_view key);

// Returns the value of kStartOffsetsKey, such as "0:17,3:250".
std::string format_start_offsets(const StartOffsets& offsets);

}  // namespace strom::model
