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
  constexpr std::string_view kCodecs = "Strom stores batches as the producer compressed them";
  constexpr std::string_view kFlushes = "the server option strom.log.sync-before-ack decides this";
  constexpr std::string_view kIndexes = "the server options log.index.* decide this";
  constexpr std::string_view kTiering = "the server option remote.data.dir decides this";
  return std::to_array<Setting>({
      {"cleanup.policy", kList, kTopicOption},
      {"compression.gzip.level", kInt, kInert, "-1", kCodecs, -1, 9},
      {"compression.lz4.level", kInt, kInert, "9", kCodecs, 1, 17},
      {"compression.type", kString, kInert, "producer", kCodecs, 0, 0,
       "producer,uncompressed,gzip,snappy,lz4,zstd"},
      {"compression.zstd.level", kInt, kInert, "3", kCodecs, -131'072, 22},
      {"delete.retention.ms", kLong, kTopicOption},
      {"errors.deadletterqueue.group.enable", kBoolean, kInert, "false", "Strom has no share groups"},
      {"file.delete.delay.ms", kLong, kInert, "0", "", 0},
      {"flush.messages", kLong, kInert, "", kFlushes, 1},
      {"flush.ms", kLong, kInert, kNever, kFlushes, 0},
      {"follower.replication.throttled.replicas", kList, kInert},
      {"index.interval.bytes", kInt, kInert, "", kIndexes, 0},
      {"internal.segment.bytes", kInt, kRemoved},
      {"leader.replication.throttled.replicas", kList, kInert},
      {"local.retention.bytes", kLong, kInert, "-2",
       "the table option table.log.tiered.local-segments decides this", -2},
      {"local.retention.ms", kLong, kLocalTtl, "-2"},
      {"max.compaction.lag.ms", kLong, kTopicOption},
      {"max.decompressed.message.bytes", kInt, kInert, "", "the limit is 32 MiB for all topics"},
      {"max.message.bytes", kInt, kTopicOption, "", "the limit is at most 32 MiB"},
      {"message.downconversion.enable", kBoolean, kRemoved},
      {"message.format.version", kString, kRemoved},
      {"message.timestamp.after.max.ms", kLong, kTimestampOption},
      {"message.timestamp.before.max.ms", kLong, kTimestampOption},
      {"message.timestamp.difference.max.ms", kLong, kRemoved},
      {"message.timestamp.type", kString, kTimestampOption},
      {"min.cleanable.dirty.ratio", kDouble, kTopicOption},
      {"min.compaction.lag.ms", kLong, kTopicOption},
      {"min.insync.replicas", kInt, kTopicOption},
      {"preallocate", kBoolean, kInert, "false"},
      {"remote.copy.lag.bytes", kLong, kInert, "-1", kTiering},
      {"remote.copy.lag.ms", kLong, kInert, "0", kTiering},
      {"remote.log.copy.disable", kBoolean, kInert, "false", kTiering},
      {"remote.log.delete.on.disable", kBoolean, kInert, "false", kTiering},
      {"remote.storage.enable", kBoolean, kInert, "", kTiering},
      {"retention.bytes", kLong, kTopicOption},
      {"retention.ms", kLong, kTtl},
      {"segment.bytes", kInt, kTopicOption},
      {"segment.index.bytes", kInt, kInert, "", kIndexes, 4},
      {"segment.jitter.ms", kLong, kInert, "0", "", 0},
      {"segment.ms", kLong, kTopicOption},
      {model::kLeaderRackKey, kString, kTableOption},
      {model::kStorageKey, kString, kTableOption, "replicated"},
      {"unclean.leader.election.enable", kBoolean, kInert, "false",
       "an operator accepts a loss with `strom cluster elect`"},
  });
}

constexpr auto kTopicSettings = all_topic_settings();
static_assert(std::ranges::is_sorted(kTopicSettings, {}, &Setting::name));

}  // namespace

std::string Setting::property() const {
  if (kind == Kind::kTableOption) return std::string(name);
  if (kind == Kind::kTtl) return std::string(model::kLogTtlKey);
  if (kind == Kind::kLocalTtl) return std::string(model::kLogLocalTtlKey);
  return is_inert() ? custom_property() : fmt::format("{}{}", model::kTopicOptionPrefix, name);
}

std::string Setting::custom_property() const { return fmt::format("kafka.config.{}", name); }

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
  const model::TopicOption* option = model::find_topic_option(property());
  return std::string(option != nullptr ? option->default_text : constant);
}

const std::string* Setting::configured_default(const BrokerSettings& broker) const {
  for (const auto& [key, value] : broker.topic_defaults) {
    if (key == name) return &value;
  }
  return nullptr;
}

std::span<const Setting> topic_settings() { return kTopicSettings; }

const Setting* find_topic_setting(std::string_view name) {
  const auto found = std::ranges::find(kTopicSettings, name, &Setting::name);
  return found == kTopicSettings.end() ? nullptr : &*found;
}

}  // namespace strom::kafka
