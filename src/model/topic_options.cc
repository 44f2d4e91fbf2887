#include "model/topic_options.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include <fmt/format.h>

#include "base/options_value.h"

namespace strom::model {
namespace {

constexpr int32_t kMinTopicSegmentBytes = 1 << 20;

// The comparisons also refuse NaN.
template <class Number, class To>
bool read_in_range(std::string_view text, To& to, Number min,
                   Number max = std::numeric_limits<Number>::max()) {
  text = trim(text);
  Number number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failure != std::errc{} || end != text.data() + text.size() || !(number >= min && number <= max))
    return false;
  to = number;
  return true;
}

template <class To>
bool read_milliseconds(std::string_view text, To& to, int64_t min) {
  int64_t count = 0;
  if (!read_in_range(text, count, min)) return false;
  to = Millis(count);
  return true;
}

// As in Kafka, an empty list selects neither policy, which keeps every record.
bool read_cleanup_policy(std::string_view text, TopicOptions& to) {
  to.deletes = to.compacts = false;
  if (trim(text).empty()) return true;
  for (const std::string_view policy : split(text, ',')) {
    if (policy != "delete" && policy != "compact") return false;
    (policy == "delete" ? to.deletes : to.compacts) = true;
  }
  return true;
}

bool read_timestamp_type(std::string_view text, TopicOptions& to) {
  to.log_append_time = text == "LogAppendTime";
  return to.log_append_time || text == "CreateTime";
}

bool read_start_offsets(std::string_view text, TopicOptions& to) {
  to.start_offsets.clear();
  for (const std::string_view entry : split(text, ',')) {
    const size_t colon = entry.find(':');
    int32_t bucket = 0;
    int64_t offset = 0;
    if (colon == std::string_view::npos || !read_in_range(entry.substr(0, colon), bucket, 0) ||
        !read_in_range(entry.substr(colon + 1), offset, int64_t{0}) ||
        !to.start_offsets.emplace(BucketId(bucket), Offset(offset)).second) {
      return false;
    }
  }
  return true;
}

#define STROM_READ_TOPIC(call) [](std::string_view value, TopicOptions& to) { return call; }
constexpr auto kTopicOptions = std::to_array<TopicOption>({
    {kKafkaTopicKey, "", "the name of a topic", STROM_READ_TOPIC(!(to.name = value).empty()),
     "Name of the topic. The server sets it when a Kafka client creates the topic."},
    {"table.kafka.cleanup.policy", "delete", "delete, compact, or both separated by a comma",
     read_cleanup_policy,
     "`delete` applies `table.log.ttl` and the size limit, and `compact` keeps the latest record of each "
     "key. "
     "`compact,delete` does both."},
    {"table.kafka.retention.bytes", "-1", "a 64-bit integer",
     STROM_READ_TOPIC(read_in_range(value, to.retention_bytes, std::numeric_limits<int64_t>::min())),
     "Bytes to keep per partition, in local and remote storage together. Older segments are **deleted**; -1 "
     "is unlimited."},
    {"table.kafka.segment.bytes", "", "a 32-bit integer of at least 1048576",
     STROM_READ_TOPIC(read_in_range(value, to.segment_bytes, kMinTopicSegmentBytes)),
     "Size of a log segment in bytes, at least 1 MiB. If not set, `log.segment.file-size` applies."},
    {"table.kafka.segment.ms", "604800000", "a 64-bit integer of at least 1",
     STROM_READ_TOPIC(read_milliseconds(value, to.segment_age, 1)),
     "Age in milliseconds at which the next retention check closes the active segment."},
    {"table.kafka.max.message.bytes", "", "a 32-bit integer of at least 0",
     STROM_READ_TOPIC(read_in_range(value, to.max_message_bytes, 0)),
     "Maximum size of a record batch in bytes, after compression. If not set, the server's limit applies."},
    {"table.kafka.min.insync.replicas", "1", "a 32-bit integer of at least 1",
     STROM_READ_TOPIC(read_in_range(value, to.min_in_sync, 1)),
     "Minimum ISR size for a write with `acks=all`, capped at the number of replicas. "
     "`log.replica.min-in-sync-replicas-number` takes precedence if it is higher."},
    {"table.kafka.delete.retention.ms", "86400000", "a 64-bit integer of at least 0",
     STROM_READ_TOPIC(read_milliseconds(value, to.delete_retention, 0)),
     "Milliseconds for which compaction keeps a tombstone."},
    {"table.kafka.min.compaction.lag.ms", "0", "a 64-bit integer of at least 0",
     STROM_READ_TOPIC(read_milliseconds(value, to.min_compaction_lag, 0)),
     "Age in milliseconds below which a record is not compacted."},
    {"table.kafka.max.compaction.lag.ms", "9223372036854775807", "a 64-bit integer of at least 1",
     STROM_READ_TOPIC(read_milliseconds(value, to.max_compaction_lag, 1)),
     "Age in milliseconds at which a record makes its partition due for compaction."},
    {"table.kafka.min.cleanable.dirty.ratio", "0.5", "a number from 0 to 1",
     STROM_READ_TOPIC(read_in_range(value, to.min_cleanable_dirty_ratio, 0.0, 1.0)),
     "Uncompacted share of a partition's bytes at which it is due for compaction."},
    {"table.kafka.message.timestamp.type", "CreateTime", "CreateTime or LogAppendTime", read_timestamp_type,
     "`CreateTime` keeps the producer's timestamps, and `LogAppendTime` replaces them with the server's."},
    {"table.kafka.message.timestamp.before.max.ms", "9223372036854775807", "a 64-bit integer of at least 0",
     STROM_READ_TOPIC(read_milliseconds(value, to.timestamp_before_max, 0)),
     "Milliseconds by which a producer's timestamp may be behind the server's clock."},
    {"table.kafka.message.timestamp.after.max.ms", "3600000", "a 64-bit integer of at least 0",
     STROM_READ_TOPIC(read_milliseconds(value, to.timestamp_after_max, 0)),
     "Milliseconds by which a producer's timestamp may be ahead of the server's clock."},
    {kStartOffsetsKey, "", "a comma-separated list of BUCKET:OFFSET", read_start_offsets,
     "Offsets below which DeleteRecords or TRUNCATE has deleted the records, or at which a mirrored topic "
     "began, by bucket. Only the server sets it, also for a truncated log table."},
});
#undef STROM_READ_TOPIC

}  // namespace

Offset TopicOptions::start_offset(BucketId bucket) const {
  const auto found = start_offsets.find(bucket);
  return found == start_offsets.end() ? Offset(0) : found->second;
}

std::span<const TopicOption> topic_options() { return kTopicOptions; }

const TopicOption* find_topic_option(std::string_view key) {
  const auto found = std::ranges::find(kTopicOptions, key, &TopicOption::key);
  return found == kTopicOptions.end() ? nullptr : &*found;
}

std::string format_start_offsets(const StartOffsets& offsets) {
  std::string text;
  for (const auto& [bucket, offset] : offsets)
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", bucket.value, offset.value);
  return text;
}

}  // namespace strom::model
