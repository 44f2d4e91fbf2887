#include "admin/property_hints.h"

#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/display_text.h"
#include "model/schema_mapping.h"
#include "model/table_options.h"
#include "model/topic_options.h"
#include "text/nearest_name.h"

namespace strom::admin {

namespace {

std::optional<std::string> intended_property(const std::string& key) {
  if (key == "retention.ms") return std::string(model::kLogTtlKey);
  if (key == "local.retention.ms") return std::string(model::kLogLocalTtlKey);
  std::vector<std::string> known{std::string(model::kLayoutChangesKey)};
  for (const std::string_view option : model::known_table_options()) {
    if (!option.starts_with(model::kTopicOptionPrefix)) known.emplace_back(option);
  }
  if (auto nearest = text::nearest_name(key, known)) return nearest;
  return text::nearest_name(std::string(model::kTableOptionPrefix) + key, known);
}

bool is_kafka_topic_setting(const std::string& key) {
  const std::string option = std::string(model::kTopicOptionPrefix) + key;
  return model::is_alterable_table_option(option);
}

}  // namespace

std::optional<std::string> mistaken_property_warning(const std::string& key) {
  if (model::is_table_property(key) || key == model::kLayoutChangesKey) return std::nullopt;
  if (const auto intended = intended_property(key))
    return fmt::format("{} is a custom property and has no effect; did you mean {}?", printable(key),
                       *intended);
  if (!is_kafka_topic_setting(key)) return std::nullopt;
  return fmt::format("{} is a custom property and has no effect; only Kafka topics have this setting", key);
}

}  // namespace strom::admin
