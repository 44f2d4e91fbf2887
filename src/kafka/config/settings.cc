#include "kafka/config/settings.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "kafka/record_batch.h"
#include "model/table_options.h"

namespace strom::kafka {
namespace {

constexpr auto all_topic_settings() {
  using enum ConfigType;
  using enum Setting::Kind;
  constexpr std::string_view kNever = "9223372036854775807";
  constexpr std::string_view kTimestamps = "Strom keeps the producer's timestamps, however old they are";
  constexpr std::string_view kSameLimit = "the limit is the same for all topics";
  constexpr std::string_view kFlushes = "set the server option strom.log.sync-before-ack instead";
  constexpr std::string_view kTiering = "the server option remote.data.dir decides this for all topics";
  return std::to_array<Setting>({
      {"cleanup.policy", kList, kTopicOption},
      {"compression.gzip.level", kInt, kTuning, "-1"},
      {"compression.lz4.level", kInt, kTuning, "9"},
      {"compression.type", kString, kFixed, "producer", "set compression.type in the producer instead"},
      {"compression.zstd.level", kInt, kTuning, "3"},
      {"delete.retention.ms", kLong, kTopicOption},
      {"errors.deadletterqueue.group.enable", kBoolean, kFixed, "false", "Strom has no share groups"},
      {"file.delete.delay.ms", kLong, kTuning, "0"},
      {"flush.messages", kLong, kFixed, "", kFlushes},
      {"flush.ms", kLong, kFixed, kNever, kFlushes},
      {"follower.replication.throttled.replicas", kList, kTuning},
      {"index.interval.bytes", kInt, kTuning},
      {"leader.replication.throttled.replicas", kList, kTuning},
      {"local.retention.bytes", kLong, kFixed, "-2",
       "set the table option table.log.tiered.local-segments instead"},
      {"local.retention.ms", kLong, kLocalTtl, "-2"},
      {"max.compaction.lag.ms", kLong, kTopicOption},
      {"max.decompressed.message.bytes", kInt, kFixed, "", kSameLimit},
      {"max.message.bytes", kInt, kTopicOption},
      {"message.timestamp.after.max.ms", kLong, kFixed, "3600000", kSameLimit},
      {"message.timestamp.before.max.ms", kLong, kFixed, kNever, kTimestamps},
      {"message.timestamp.type", kString, kFixed, "CreateTime", kTimestamps},
      {"min.cleanable.dirty.ratio", kDouble, kTopicOption},
      {"min.compaction.lag.ms", kLong, kTopicOption},
      {"min.insync.replicas", kInt, kTopicOption},
      {"preallocate", kBoolean, kTuning, "false"},
      {"remote.copy.lag.bytes", kLong, kTuning, "-1"},
      {"remote.copy.lag.ms", kLong, kTuning, "0"},
      {"remote.log.copy.disable", kBoolean, kFixed, "false", kTiering},
      {"remote.log.delete.on.disable", kBoolean, kFixed, "false", kTiering},
      {"remote.storage.enable", kBoolean, kFixed, "", kTiering},
      {"retention.bytes", kLong, kTopicOption},
      {"retention.ms", kLong, kTtl},
      {"segment.bytes", kInt, kTopicOption},
      {"segment.index.bytes", kInt, kTuning},
      {"segment.jitter.ms", kLong, kTuning, "0"},
      {"segment.ms", kLong, kTopicOption},
      {model::kLeaderRackKey, kString, kTableOption},
      {model::kStorageKey, kString, kTableOption, "replicated"},
      {"unclean.leader.election.enable", kBoolean, kFixed, "false",
       "an operator can accept a loss with `strom cluster elect`"},
  });
}

constexpr auto kTopicSettings = all_topic_settings();
static_assert(std::ranges::is_sorted(kTopicSettings, {}, &Setting::name));

}  // namespace

std::string Setting::property() const {
  if (kind == Kind::kTableOption) return std::string(name);
  if (kind == Kind::kTtl) return std::string(model::kLogTtlKey);
  if (kind == Kind::kLocalTtl) return std::string(model::kLogLocalTtlKey);
  return fmt::format("{}{}", kind == Kind::kTopicOption ? model::kTopicOptionPrefix : "kafka.config.", name);
}

std::string Setting::default_value(const BrokerSettings& broker) const {
  if (name == "flush.messages") return fmt::to_string(broker.flush_messages);
  if (name == "index.interval.bytes") return fmt::to_string(broker.index_interval_bytes);
  if (name == "max.message.bytes" || name == "max.decompressed.message.bytes")
    return fmt::to_string(kMaxBatchBytes);
  if (name == "min.insync.replicas") return fmt::to_string(broker.min_in_sync);
  if (name == "remote.storage.enable") return fmt::to_string(broker.uploads_segments);
  if (name == "segment.bytes") return fmt::to_string(std::min<int64_t>(broker.segment_bytes, INT32_MAX));
  if (name == "segment.index.bytes") return fmt::to_string(broker.index_bytes);
  if (kind == Kind::kTtl) return fmt::to_string(model::TableOptions().log_ttl.count());
  return std::string(kind == Kind::kTopicOption ? model::find_topic_option(property())->default_text
                                                : constant);
}

std::span<const Setting> topic_settings() { return kTopicSettings; }

const Setting* find_topic_setting(std::string_view name) {
  const auto found = std::ranges::find(kTopicSettings, name, &Setting::name);
  return found == kTopicSettings.end() ? nullptr : &*found;
}

}  // namespace strom::kafka
