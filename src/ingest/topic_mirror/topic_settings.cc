#include "ingest/topic_mirror/topic_settings.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "ingest/topic_mirror/fetch_log.h"
#include "kafka/config/topic_config.h"
#include "model/mirror.h"
#include "model/option_traits.h"
#include "model/table_options.h"
#include "model/topic.h"

namespace strom::ingest::topic_mirror {

namespace {

using SettingKind = kafka::Setting::Kind;

constexpr std::string_view kCodecSetting = "compression.type";

// Where a topic is stored depends on the cluster, so those settings are not copied.
bool is_copied(const kafka::Setting& setting) {
  return setting.kind != SettingKind::kLocalTtl && setting.kind != SettingKind::kTableOption;
}

// Returns whether the value has an effect. The descriptor is unchanged after an error.
Result<bool> apply_setting(model::TableDescriptor& descriptor, std::string_view name,
                           std::string_view value) {
  const kafka::ConfigChange change{std::string(name), std::string(value)};
  const kafka::PropertyChanges changes = STROM_TRY(kafka::translate_changes(descriptor, {&change, 1}, {}));
  STROM_TRY(model::TableOptions::parse(changes.set));
  changes.apply_to(descriptor);
  return changes.without_effect.empty();
}

class SettingsTranslation {
 public:
  SettingsTranslation(const std::string& topic, const SourceSettings& source)
      : subject_("topic " + topic), source_(source), result_{model::topic_descriptor(topic)} {}

  Result<TargetSettings> run(const model::Properties& overrides) && {
    copy_source();
    const model::TableOptions source = STROM_TRY(model::TableOptions::parse(result_.descriptor.properties));
    result_.source_compacts = source.topic.compacts || !knows_policy_;
    result_.delete_retention = source.topic.delete_retention;
    for (const auto& [key, value] : overrides) {
      if (const Status set = take_override(key, value); !set.ok())
        return make_error(ErrorCode::kInvalidConfig, "--set {}: {}", excerpt(key), set.error().message);
    }
    const model::TableOptions target = STROM_TRY(model::TableOptions::parse(result_.descriptor.properties));
    compare_retention(source, target);
    choose_codec(source.topic.retention_bytes >= 0);
    if (source.topic.log_append_time) {
      find("log_append_time",
           "it has LogAppendTime: mirrored records keep the source's timestamps, and records after the "
           "promotion "
           "get Strom's");
    }
    return std::move(result_);
  }

 private:
  void find(std::string code, std::string message, std::string remedy = {}) {
    result_.findings.push_back({std::move(code), subject_, std::move(message), std::move(remedy)});
  }

  void keep_forever() { STROM_CHECK(apply_setting(result_.descriptor, "retention.ms", "-1").ok()); }

  void copy_source() {
    keep_forever();
    for (const SourceSetting& entry : source_.entries) copy(entry);
    if (!ignored_.empty())
      find("ignored_settings",
           fmt::format("these settings have no effect in Strom: {}", fmt::join(ignored_, ", ")));
    if (knows_policy_) return;
    // A limit of the source has no effect there if the topic is only compacted.
    keep_forever();
    STROM_CHECK(apply_setting(result_.descriptor, "retention.bytes", "-1").ok());
    find("unknown_settings",
         fmt::format("failed to read its cleanup.policy ({}), so only --set compacts or expires the copy",
                     source_.refusal.empty() ? "the source reports no valid one" : source_.refusal),
         "Allow the login DescribeConfigs on the topic, or give its settings with --set.");
  }

  void copy(const SourceSetting& entry) {
    constexpr int64_t kSmallestSegment = 1 << 20;
    const kafka::Setting* setting = kafka::find_topic_setting(entry.name);
    const std::string text = fmt::format("{}={}", excerpt(entry.name), excerpt(entry.value));
    if (setting == nullptr || !is_copied(*setting)) {
      if (entry.overridden) ignored_.push_back(text);
      return;
    }
    if (entry.name == kCodecSetting && entry.value == "producer" && !entry.overridden) return;
    const bool too_small =
        entry.name == "segment.bytes" && parse_integer(entry.value).value_or(INT64_MAX) < kSmallestSegment;
    const Result<bool> applied = apply_setting(result_.descriptor, entry.name,
                                               too_small ? std::to_string(kSmallestSegment) : entry.value);
    if (too_small) {
      find("changed_setting",
           fmt::format("{} becomes {}, the lowest value in Strom", text, kSmallestSegment));
    } else if (!applied.ok()) {
      find("changed_setting", fmt::format("{} is not copied: {}", text, applied.error().message),
           fmt::format("Choose a value with --set {}=VALUE.", setting->name));
    } else if (entry.name == "max.message.bytes" && !*applied) {
      find("large_records", text + " exceeds the 32 MiB that producers can send to Strom in one batch");
    } else if (!*applied) {
      ignored_.push_back(text);
    }
    if (entry.name == "cleanup.policy") knows_policy_ = applied.ok();
  }

  Status take_override(const std::string& key, const std::string& value) {
    if (key == model::kKafkaTopicKey || model::option_traits(key).internal)
      return make_error(ErrorCode::kInvalidConfig, "the mirror sets this option itself");
    model::TableDescriptor& descriptor = result_.descriptor;
    if (kafka::find_topic_setting(key) != nullptr) {
      STROM_TRY(apply_setting(descriptor, key, value));
      chooses_codec_ = chooses_codec_ || key == kCodecSetting;
    } else {
      (model::is_table_property(key) ? descriptor.properties : descriptor.custom_properties).set(key, value);
    }
    return {};
  }

  void compare_retention(const model::TableOptions& source, const model::TableOptions& target) {
    const auto age_limit = [](const model::TableOptions& options) {
      return options.topic.deletes && options.log_ttl > Millis(0) ? options.log_ttl : Millis::max();
    };
    const auto size_limit = [](const model::TableOptions& options) {
      const int64_t bytes = options.topic.retention_bytes;
      return options.topic.deletes && bytes >= 0 ? bytes : INT64_MAX;
    };
    std::vector<std::string_view> causes;
    if (age_limit(target) < age_limit(source)) causes.emplace_back("expires records earlier");
    if (size_limit(target) < size_limit(source)) causes.emplace_back("keeps fewer bytes");
    if (target.topic.compacts && target.topic.delete_retention < source.topic.delete_retention)
      causes.emplace_back("removes tombstones earlier");
    result_.expires_earlier = !causes.empty();
    if (target.topic.compacts &&
        (!source.topic.compacts || target.topic.min_compaction_lag < source.topic.min_compaction_lag))
      causes.emplace_back("compacts records that the source keeps");
    if (!causes.empty()) {
      find("keeps_less", fmt::format("with --set, the copy may keep less than the source: it {}",
                                     fmt::join(causes, " and ")));
    }
  }

  void choose_codec(bool has_size_limit) {
    const std::string* name = result_.descriptor.custom_properties.find(
        kafka::find_topic_setting(kCodecSetting)->custom_property());
    if (name != nullptr) result_.compression = compression_named(*name);
    if (chooses_codec_ && result_.compression && has_size_limit) {
      find("size_limit",
           "it has retention.bytes, which holds fewer records after the promotion if --set compression.type "
           "compresses less than the source",
           "Raise the limit with --set retention.bytes=BYTES.");
    }
  }

  std::string subject_;
  const SourceSettings& source_;
  TargetSettings result_;
  std::vector<std::string> ignored_;
  bool knows_policy_ = false;
  bool chooses_codec_ = false;
};

}  // namespace

bool needs_default_of(std::string_view setting) {
  const kafka::Setting* known = kafka::find_topic_setting(setting);
  return setting == kCodecSetting || (known != nullptr && is_copied(*known) && !known->is_inert());
}

Result<TargetSettings> target_settings(const std::string& topic, const SourceSettings& source,
                                       const model::Properties& overrides) {
  return SettingsTranslation(topic, source).run(overrides);
}

std::vector<client::PropertyChange> settings_changes(const model::TableInfo& target,
                                                     const model::TableDescriptor& wanted) {
  std::vector<client::PropertyChange> changes;
  const auto compare = [&](const std::string& key, const model::Properties& from,
                           const model::Properties& to) {
    const std::string* current = from.find(key);
    const std::string* value = to.find(key);
    if (value == nullptr ? current != nullptr : current == nullptr || *current != *value)
      changes.push_back({key, value == nullptr ? std::nullopt : std::optional(*value)});
  };
  for (const kafka::Setting& setting : kafka::topic_settings()) {
    if (setting.kind == SettingKind::kTableOption) continue;
    if (!setting.is_inert()) compare(setting.property(), target.properties, wanted.properties);
    compare(setting.custom_property(), target.custom_properties, wanted.custom_properties);
  }
  compare(std::string(model::kProvisionalTopicKey), target.custom_properties, wanted.custom_properties);
  return changes;
}

model::Properties kafka_settings_of(const model::TableDescriptor& descriptor) {
  model::Properties settings;
  for (const kafka::DescribedSetting& setting : kafka::describe_settings(descriptor, {})) {
    if (setting.overridden) settings.set(setting.name, setting.value);
  }
  return settings;
}

}  // namespace strom::ingest::topic_mirror
