#include "http/schemas/annotations.h"

#include "base/strings.h"
#include "model/schema_annotations.h"

namespace strom::http::schemas {

namespace {

using Annotation = json::Sorted;

constexpr const char* kVersionProperty = "confluent:version";

// Members of `over` take precedence.
Annotation merge_metadata(Annotation base, const Annotation& over) {
  if (!base.is_object()) base = Annotation::object();
  for (const char* name : {"tags", "properties"}) {
    if (!base[name].is_object()) base[name] = Annotation::object();
    if (json::member(over, name).is_object()) base[name].update(json::member(over, name));
  }
  std::set<Annotation> sensitive;
  for (const Annotation* from : {&std::as_const(base), &over}) {
    for (const Annotation& name : json::member(*from, "sensitive")) sensitive.insert(name);
  }
  base["sensitive"] = sensitive;
  return base;
}

// A rule of `over` replaces one of the same name.
Annotation merge_rule_sets(Annotation base, const Annotation& over) {
  if (!base.is_object()) base = Annotation::object();
  for (const char* phase : model::kRulePhases) {
    const Annotation& added = json::member(over, phase);
    std::set<std::string> names;
    for (const Annotation& rule : added) names.insert(json::text_member(rule, "name"));
    Annotation rules = Annotation::array();
    for (const Annotation& rule : json::member(base, phase)) {
      if (!names.contains(json::text_member(rule, "name"))) rules.push_back(rule);
    }
    for (const Annotation& rule : added) rules.push_back(rule);
    base[phase] = std::move(rules);
  }
  if (over.contains("enableAt")) base["enableAt"] = json::member(over, "enableAt");
  return base;
}

std::string without_version(const std::string& text) {
  Annotation metadata = merge_metadata(json::parse_or_null(text), {});
  metadata["properties"].erase(kVersionProperty);
  return model::annotation_text(std::move(metadata));
}

}  // namespace

// As in Confluent's registry, a subject with settings of its own inherits no metadata and rules.
json::Sorted config_in_effect(const proto::ReadRegistryResponse& state) {
  const proto::PbSubject& subject = state.subject();
  Annotation config = json::parse_or_null(state.global_config());
  if (!config.is_object()) config = Annotation::object();
  if (subject.name().empty()) return config;
  config.erase("alias");
  if (subject.config().empty() && subject.compatibility().empty()) return config;
  for (const char* name : {"defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"})
    config.erase(name);
  if (const Annotation own = json::parse_or_null(subject.config()); own.is_object()) config.update(own);
  return config;
}

bool adds_annotations(const json::Sorted& config) {
  return config.contains("defaultMetadata") || config.contains("overrideMetadata") ||
         config.contains("defaultRuleSet") || config.contains("overrideRuleSet");
}

void inherit_annotations(proto::PbRegistrySchema& schema, const proto::PbRegistrySchema& latest,
                         const json::Sorted& config, std::optional<int32_t> version) {
  Annotation metadata =
      merge_metadata(json::member(config, "defaultMetadata"),
                     json::parse_or_null((schema.has_metadata() ? schema : latest).metadata()));
  metadata = merge_metadata(std::move(metadata), json::member(config, "overrideMetadata"));
  if (metadata["properties"].erase(kVersionProperty) > 0 && version)
    metadata["properties"][kVersionProperty] = std::to_string(*version);
  const Annotation rules =
      merge_rule_sets(json::member(config, "defaultRuleSet"),
                      json::parse_or_null((schema.has_rule_set() ? schema : latest).rule_set()));
  schema.set_metadata(model::annotation_text(std::move(metadata)));
  schema.set_rule_set(
      model::annotation_text(merge_rule_sets(rules, json::member(config, "overrideRuleSet"))));
}

bool has_same_annotations(const proto::PbRegistrySchema& wanted, const proto::PbRegistrySchema& stored,
                          int32_t stored_version) {
  const auto version = metadata_property(wanted, kVersionProperty);
  if (version &&
      *version != metadata_property(stored, kVersionProperty).value_or(std::to_string(stored_version)))
    return false;
  return wanted.rule_set() == stored.rule_set() &&
         without_version(wanted.metadata()) == without_version(stored.metadata());
}

std::optional<std::string> metadata_property(const proto::PbRegistrySchema& schema, std::string_view name) {
  const Annotation metadata = json::parse_or_null(schema.metadata());
  const Annotation& value = json::member(json::member(metadata, "properties"), name);
  return value.is_null() ? std::nullopt : std::optional(json::unquoted(value));
}

std::set<std::string> reserved_fields(const proto::PbRegistrySchema& schema) {
  const std::string list = metadata_property(schema, "confluent:reserved").value_or("");
  std::set<std::string> names;
  for (const std::string_view name : split(list, ',')) {
    if (!trim(name).empty()) names.emplace(trim(name));
  }
  return names;
}

}  // namespace strom::http::schemas
