#include "admin/property_hints.h"

#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/display_text.h"
#include "model/lake_warnings.h"
#include "model/property_effects.h"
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

std::optional<std::string> mistaken_property_warning(const model::TableDescriptor& stored,
                                                     const std::string& key) {
  const auto reason = model::reason_for_no_effect(stored, key);
  if (reason && !reason->empty()) return fmt::format("{} has no effect: {}", printable(key), *reason);
  const std::string warning = fmt::format("{} is a custom property and has no effect", printable(key));
  if (model::is_table_property(key) || key == model::kLayoutChangesKey || (!reason && key.contains('.')))
    return std::nullopt;
  if (const auto intended = intended_property(key))
    return fmt::format("{}; did you mean {}?", warning, *intended);
  if (is_kafka_topic_setting(key)) return warning + "; only Kafka topics have this setting";
  if (key.starts_with("fields.") && key.contains("sequence"))
    return warning + "; did you mean fields.SEQUENCE.sequence-group?";
  return reason ? std::optional(warning) : std::nullopt;
}

std::vector<std::string> new_table_warnings(const model::TableDescriptor& stored,
                                            const model::TableDescriptor& requested) {
  std::vector<std::string> warnings = model::connector_warnings(stored);
  for (const model::Properties* properties : {&requested.properties, &requested.custom_properties}) {
    for (const auto& [key, value] : *properties) {
      if (auto warning = mistaken_property_warning(stored, key)) warnings.push_back(*std::move(warning));
    }
  }
  return warnings;
}

std::string rescale_warning(const model::TablePath& path) {
  return fmt::format(
      "{} is rescaled, so the Python and Rust clients, Java clients before 1.0.0, Flink connector 0.9.1 and "
      "Fluss's Spark connector can no longer use it, even with its old bucket count. Their readers may miss "
      "rows instead of failing",
      path);
}

}  // namespace strom::admin
