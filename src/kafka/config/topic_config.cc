#include "kafka/config/topic_config.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/options_value.h"
#include "base/parse_integer.h"
#include "kafka/record_batch.h"
#include "model/table_options.h"

namespace strom::kafka {
namespace {

Error invalid_setting(const Setting& setting, std::string_view value, std::string_view expected) {
  return error(Code::kInvalidConfig, "invalid value '{}' for the topic setting {}; expected {}",
               excerpt(value), setting.name, expected);
}

// Returns the value as Kafka would describe it, after checking its type.
Result<std::string> canonical_setting(const Setting& setting, std::string_view text) {
  text = trim(text);
  if (setting.type == ConfigType::kList) return fmt::to_string(fmt::join(split(text, ','), ","));
  if (setting.type == ConfigType::kBoolean) {
    std::string word = to_lower(text);
    if (word != "true" && word != "false") return invalid_setting(setting, text, "true or false");
    return word;
  }
  if (setting.type != ConfigType::kInt && setting.type != ConfigType::kLong) return std::string(text);
  const auto number = parse_integer(text);
  if (!number) return invalid_setting(setting, text, "an integer");
  return fmt::to_string(*number);
}

// Kafka's unlimited retention is -1, and Fluss's is 0. A local retention of -1 or -2 is as long as the total.
Result<std::optional<std::string>> ttl_property(const Setting& setting, const std::string& value) {
  const int64_t ms = std::stoll(value);
  const bool local = setting.kind == Setting::Kind::kLocalTtl;
  if (ms < (local ? -2 : -1)) return invalid_setting(setting, value, local ? "at least -2" : "at least -1");
  if (ms < 0) return local ? std::nullopt : std::optional<std::string>("0ms");
  return std::optional(fmt::format("{}ms", std::max<int64_t>(ms, 1)));
}

Status check_topic_option(const Setting& setting, std::string_view value) {
  const model::TopicOption& option = *model::find_topic_option(setting.property());
  model::TopicOptions read;
  if (!option.read(value, read)) return invalid_setting(setting, value, option.expected);
  return {};
}

Status check_inert_setting(const Setting& setting, const std::string& value) {
  if (!setting.words.empty() && std::ranges::count(split(setting.words, ','), value) == 0)
    return invalid_setting(setting, value, fmt::format("one of {}", setting.words));
  if (setting.type != ConfigType::kInt && setting.type != ConfigType::kLong) return {};
  const bool is_narrow = setting.type == ConfigType::kInt;
  const int64_t min = is_narrow ? std::max<int64_t>(setting.min, INT32_MIN) : setting.min;
  const int64_t max = is_narrow ? std::min<int64_t>(setting.max, INT32_MAX) : setting.max;
  if (const int64_t number = std::stoll(value); number >= min && number <= max) return {};
  return invalid_setting(setting, value, fmt::format("{} to {}", min, max));
}

// Returns what to store under the setting's property, or nothing to reset it.
Result<std::optional<std::string>> property_value(const Setting& setting, const std::string& value) {
  using enum Setting::Kind;
  if (setting.kind == kTtl || setting.kind == kLocalTtl) return ttl_property(setting, value);
  if (setting.kind == kTableOption) {
    model::Properties alone;
    alone.set(setting.name, value);
    if (const auto parsed = model::TableOptions::parse(alone); !parsed.ok())
      return error(Code::kInvalidConfig, "{}", parsed.error().message);
  } else {
    STROM_TRY(setting.is_inert() ? check_inert_setting(setting, value) : check_topic_option(setting, value));
  }
  return std::optional(value);
}

// `value` has been accepted by property_value().
bool lacks_effect(const Setting& setting, const std::string& value, const BrokerSettings& broker) {
  if (setting.name == "min.insync.replicas") return parse_integer(value).value_or(0) < broker.min_in_sync;
  if (setting.name == "max.message.bytes") return parse_integer(value).value_or(0) > int64_t{kMaxBatchBytes};
  // A server that syncs before every acknowledgement meets any demand for flushes.
  if (broker.syncs_before_ack && setting.name.starts_with("flush.")) return false;
  return setting.is_inert() && value != setting.default_value(broker);
}

// Other distributions of Kafka have settings of their own, which a mirrored topic may bring along. Returns
// the pattern that the name matches, or nothing.
std::optional<std::string_view> vendor_setting(std::string_view name) {
  for (const std::string_view pattern : {"confluent.*", "redpanda.*"}) {
    if (name.starts_with(pattern.substr(0, pattern.size() - 1))) return pattern;
  }
  return std::nullopt;
}

// Appends to, or subtracts from, a comma-separated list.
std::string edit_list(std::string_view current, std::string_view items, bool append) {
  std::vector<std::string_view> list = split(current, ',');
  for (const std::string_view item : split(items, ',')) {
    if (!append) std::erase(list, item);
    if (append && std::ranges::count(list, item) == 0) list.push_back(item);
  }
  std::erase(list, "");
  return fmt::to_string(fmt::join(list, ","));
}

// Returns the value that a change other than a deletion asks for.
Result<std::string> wanted_value(const Setting& setting, const ConfigChange& change,
                                 std::string_view current) {
  using enum ConfigChange::Operation;
  if (!change.value) return error(Code::kInvalidConfig, "the topic setting {} needs a value", setting.name);
  if (change.value->size() > kMaxSettingBytes)
    return invalid_setting(setting, *change.value, fmt::format("at most {} bytes", kMaxSettingBytes));
  if (change.operation == kSet) return canonical_setting(setting, *change.value);
  if (change.operation != kAppend && change.operation != kSubtract) {
    return error(Code::kInvalidRequest, "invalid operation {} on the topic setting {}; expected 0 to 3",
                 static_cast<int>(change.operation), setting.name);
  }
  if (setting.type != ConfigType::kList)
    return error(Code::kInvalidConfig, "the topic setting {} is not a list; set or delete it", setting.name);
  return edit_list(current, *change.value, change.operation == kAppend);
}

// Returns null unless the topic has a value of its own.
const std::string* stored_setting(const Setting& setting, const model::TableDescriptor& table) {
  const std::string* value = table.properties.find(setting.property());
  return value != nullptr ? value : table.custom_properties.find(setting.custom_property());
}

void change_property(PropertyChanges& changes, const std::string& key,
                     const std::optional<std::string>& value) {
  std::erase(changes.reset, key);
  if (value) {
    changes.set.set(key, *value);
  } else {
    changes.set.erase(key);
    changes.reset.push_back(key);
  }
}

Status translate_change(const model::TableDescriptor& table, const Setting& setting, ConfigChange change,
                        const BrokerSettings& broker, PropertyChanges& result) {
  using enum ConfigChange::Operation;
  const bool is_table_option = setting.kind == Setting::Kind::kTableOption;
  const std::string key = setting.property();
  const std::string* current = result.set.find(key);
  if (current == nullptr && std::ranges::count(result.reset, key) == 0)
    current = stored_setting(setting, table);
  if (const std::string* configured = setting.configured_default(broker);
      configured != nullptr && change.operation == kDelete && !is_table_option) {
    change = {change.name, *configured, kSet};
  }
  std::erase(result.without_effect, setting.name);
  const std::string fallback = setting.default_value(broker);
  std::optional<std::string> stored;
  if (change.operation != kDelete) {
    const std::string wanted =
        STROM_TRY(wanted_value(setting, change, current != nullptr ? *current : fallback));
    stored = STROM_TRY(property_value(setting, wanted));
    if (lacks_effect(setting, wanted, broker)) result.without_effect.push_back(setting.name);
  }
  // A tool that writes back what it has read must not fail on an option that cannot be altered.
  if (is_table_option && current != nullptr && stored == *current) return {};
  if (setting.kind == Setting::Kind::kTimestampOption) {
    std::optional<std::string> recorded;
    if (stored == fallback) recorded.swap(stored);
    change_property(result, setting.custom_property(), recorded);
  }
  change_property(result, key, stored);
  return {};
}

}  // namespace

void PropertyChanges::apply_to(model::TableDescriptor& table) const {
  const auto target = [&table](std::string_view key) -> model::Properties& {
    return model::is_table_property(key) ? table.properties : table.custom_properties;
  };
  for (const auto& [key, value] : set) target(key).set(key, value);
  for (const std::string& key : reset) target(key).erase(key);
}

Result<PropertyChanges> translate_changes(const model::TableDescriptor& table,
                                          std::span<const ConfigChange> changes,
                                          const BrokerSettings& broker) {
  PropertyChanges result;
  for (const ConfigChange& change : changes) {
    const Setting* setting = find_topic_setting(change.name);
    if (setting != nullptr) {
      STROM_TRY(translate_change(table, *setting, change, broker, result));
    } else if (const auto pattern = vendor_setting(change.name)) {
      std::erase(result.without_effect, *pattern);
      result.without_effect.push_back(*pattern);
    } else {
      return error(Code::kInvalidConfig, "unknown topic setting '{}'", excerpt(change.name));
    }
  }
  return result;
}

Result<PropertyChanges> apply_new_settings(model::TableDescriptor& table,
                                           std::span<const ConfigChange> settings,
                                           const BrokerSettings& broker) {
  std::vector<ConfigChange> all;
  all.reserve(broker.topic_defaults.size() + settings.size());
  for (const auto& [name, value] : broker.topic_defaults) all.push_back({name, value});
  all.insert(all.end(), settings.begin(), settings.end());
  PropertyChanges changes = STROM_TRY(translate_changes(table, all, broker));
  changes.apply_to(table);
  return changes;
}

Result<TopicDefaults> parse_topic_defaults(std::string_view text) {
  TopicDefaults defaults;
  if (trim(text).empty()) return defaults;
  for (const std::string_view item : split(text, ',')) {
    const size_t equals = item.find('=');
    if (equals == std::string_view::npos && !defaults.empty()) {
      defaults.back().second += fmt::format(",{}", item);
      continue;
    }
    const std::string name(trim(item.substr(0, equals)));
    if (equals == std::string_view::npos)
      return error(Code::kInvalidConfig, "expected NAME=VALUE, found '{}'", excerpt(item));
    if (std::ranges::count(defaults, name, &TopicDefaults::value_type::first) > 0)
      return error(Code::kInvalidConfig, "duplicate topic setting '{}'", excerpt(name));
    defaults.emplace_back(name, trim(item.substr(equals + 1)));
  }
  return defaults;
}

std::vector<ConfigChange> delete_all_settings() {
  std::vector<ConfigChange> changes;
  for (const Setting& setting : topic_settings()) {
    if (setting.kind != Setting::Kind::kTableOption)
      changes.push_back({.name = std::string(setting.name), .operation = ConfigChange::Operation::kDelete});
  }
  return changes;
}

std::vector<DescribedSetting> describe_settings(const model::TableDescriptor& table,
                                                const BrokerSettings& broker) {
  const model::TableOptions options = model::TableOptions::parse(table.properties).value();
  // A local TTL of zero disables all expiry.
  const Millis local_ttl = options.log_local_ttl.value_or(options.log_ttl);
  const bool expires = options.log_ttl > Millis(0) && local_ttl > Millis(0);
  std::vector<DescribedSetting> described;
  for (const Setting& setting : topic_settings()) {
    const std::string* own = stored_setting(setting, table);
    if (own == nullptr &&
        (setting.kind == Setting::Kind::kTableOption || setting.kind == Setting::Kind::kRemoved))
      continue;
    std::string value = own != nullptr ? *own : setting.default_value(broker);
    if (setting.kind == Setting::Kind::kTtl) value = fmt::to_string(expires ? options.log_ttl.count() : -1);
    if (setting.kind == Setting::Kind::kLocalTtl && own != nullptr)
      value = fmt::to_string(local_ttl > Millis(0) ? local_ttl.count() : -1);
    if (setting.name == "min.insync.replicas")
      value = fmt::to_string(std::max(options.topic.min_in_sync, broker.min_in_sync));
    std::string note;
    if (lacks_effect(setting, value, broker))
      note =
          fmt::format("This value has no effect{}{}.", setting.instead.empty() ? "" : ": ", setting.instead);
    described.push_back({.name = setting.name,
                         .value = std::move(value),
                         .type = setting.type,
                         .overridden = own != nullptr,
                         .note = std::move(note)});
  }
  return described;
}

}  // namespace strom::kafka
