#include "cli/admin/property_hints.h"

#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/display_text.h"
#include "cli/nearest_name.h"
#include "model/schema_mapping.h"
#include "model/table_options.h"
#include "model/topic_options.h"

namespace strom::app {

namespace {

std::optional<std::string> intended_property(const std::string& key) {
  if (key == "retention.ms") return std::string(model::kLogTtlKey);
  if (key == "local.retention.ms") return std::string(model::kLogLocalTtlKey);
  std::vector<std::string> known{std::string(model::kLayoutChangesKey)};
  for (const std::string_view option : model::known_table_options()) {
    if (!option.starts_with(model::kTopicOptionPrefix)) known.emplace_back(option);
  }
  if (auto nearest = nearest_name(key, known)) return nearest;
  return nearest_name(std::string(model::kTableOptionPrefix) + key, known);
}

bool is_kafka_topic_setting(const std::string& key) {
  const std::string option = std::string(model::kTopicOptionPrefix) + key;
  return model::is_alterable_table_option(option);
}

}  // namespace

void warn_of_mistaken_property(const std::string& key) {
  if (model::is_table_property(key) || key == model::kLayoutChangesKey) return;
  if (const auto intended = intended_property(key)) {
    fmt::print(stderr, "warning: {} is a custom property and has no effect; did you mean {}?\n",
               printable(key), *intended);
  } else if (is_kafka_topic_setting(key)) {
    fmt::print(stderr,
               "warning: {} is a custom property and has no effect; only Kafka topics have this setting\n",
               key);
  }
}

}  // namespace strom::app
