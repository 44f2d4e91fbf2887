// GET /api/v1/tables/{database}/{table}/options: the options in effect, whether the table sets them or not.
#include "http/api/routes.h"
#include "model/option_reference.h"
#include "model/topic_options.h"

namespace strom::http {

namespace {

// Removes the links, the emphasis and the code marks that the descriptions use.
std::string without_markdown(std::string_view markdown) {
  std::string plain;
  while (!markdown.empty()) {
    size_t length = 1;
    if (markdown.starts_with("](") && markdown.contains(')')) {
      length = markdown.find(')') + 1;
    } else if (markdown.starts_with("**")) {
      length = 2;
    } else if (markdown.front() != '[' && markdown.front() != '`') {
      plain += markdown.front();
    }
    markdown.remove_prefix(length);
  }
  return plain;
}

bool applies_to(model::OptionGroup group, const model::TableInfo& table) {
  if (group == model::OptionGroup::kKv) return table.has_primary_key();
  return group != model::OptionGroup::kPartition || table.is_partitioned();
}

struct OptionText {
  std::string_view key;
  std::string default_value = {};
  std::string_view description = {};
};

std::vector<OptionText> options_of(const model::TableInfo& table) {
  using enum model::OptionGroup;
  const model::TableOptions defaults;
  std::vector<OptionText> options;
  for (const model::OptionGroup group : {kLog, kKv, kPartition, kLake}) {
    for (const model::DocumentedOption& option : model::documented_options(group)) {
      if (applies_to(group, table) || table.properties.contains(option.key))
        options.push_back({option.key, option.value_in(defaults), option.description});
    }
  }
  for (const model::TopicOption& option : model::topic_options()) {
    if (table.is_topic())
      options.push_back({option.key, std::string(option.default_text), option.description});
  }
  // The server adds the settings of the lake catalog.
  for (const auto& [key, value] : table.properties) {
    if (std::ranges::count(options, std::string_view(key), &OptionText::key) == 0) options.push_back({key});
  }
  return options;
}

Json table_option_json(const OptionText& option, const std::string* value, std::string_view source) {
  const Json default_value = json_if(!option.default_value.empty(), option.default_value);
  return {
      {"key", option.key},
      {"value", value != nullptr ? Json(redacted_value(option.key, *value)) : default_value},
      {"default", default_value},
      {"source", source},
      {"alterable", !model::is_table_property(option.key) || model::is_alterable_table_option(option.key)},
      {"description", json_if(!option.description.empty(), without_markdown(option.description))}};
}

}  // namespace

ApiTask list_table_options(ApiCall& call) {
  const auto table = STROM_CO_TRY(co_await call.table());
  Json body;
  Json& list = body["options"] = Json::array();
  for (const OptionText& option : options_of(table)) {
    const std::string* value = table.properties.find(option.key);
    list.push_back(table_option_json(option, value, value != nullptr ? "table" : "default"));
  }
  for (const auto& [key, value] : table.custom_properties)
    list.push_back(table_option_json({key}, &value, "custom"));
  co_return body;
}

}  // namespace strom::http
