#include "registry/json_schema.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"

namespace strom::registry {

namespace {

bool is_one_of(std::string_view key, std::initializer_list<std::string_view> keys) {
  return contains(keys, key);
}

bool holds_schema_list(std::string_view key) {
  return is_one_of(key, {"allOf", "anyOf", "oneOf", "prefixItems"});
}

bool holds_schema_map(std::string_view key) {
  return is_one_of(
      key, {"properties", "patternProperties", "definitions", "$defs", "dependentSchemas", "dependencies"});
}

bool is_json_type(const Json& name) {
  return name.is_string() && contains(kJsonTypes, name.get<std::string_view>());
}

bool is_valid_keyword(std::string_view key, const Json& value) {
  if (key == "type") return value.is_array() ? std::ranges::all_of(value, is_json_type) : is_json_type(value);
  if (key == "required") return value.is_array() && std::ranges::all_of(value, &Json::is_string);
  if (key == "enum" || holds_schema_list(key)) return value.is_array();
  if (holds_schema_map(key)) return value.is_object();
  if (key == "$ref" || key == "pattern") return value.is_string();
  if (key == "uniqueItems") return value.is_boolean();
  if (key == "multipleOf") return value.is_number() && value.get<double>() > 0;
  if (key == "exclusiveMinimum" || key == "exclusiveMaximum") return value.is_number() || value.is_boolean();
  return value.is_number() || !is_one_of(key, {"minimum", "maximum", "minLength", "maxLength", "minItems",
                                               "maxItems", "minProperties", "maxProperties"});
}

const Json* follow_pointer(const Json& root, std::string_view fragment) {
  // Stored schemas may end a reference with an incomplete escape, but have no other malformed one.
  const size_t tail = fragment.find('%', fragment.size() - std::min<size_t>(fragment.size(), 2));
  if (!percent_decode_strictly(fragment.substr(0, tail))) return nullptr;
  try {
    return &root.at(Json::json_pointer(percent_decode(fragment)));
  } catch (const Json::exception&) {
    return nullptr;
  }
}

std::string last_segment(const std::string& url) { return url.substr(url.rfind('/') + 1); }

class JsonLinker {
 public:
  Status add_document(const std::string& name, const Json& document) {
    add_resource(name, document);
    return visit(document, {&document, &document});
  }

  // A target below an unknown keyword is checked only here, and may add further references.
  Status link(std::map<const Json*, const Json*>& targets) {
    while (!unlinked_.empty()) {
      auto [schema, scope] = unlinked_.back();
      unlinked_.pop_back();
      const std::string reference = text_member(*schema, "$ref");
      const Json* target = resolve(reference, scope);
      if (target == nullptr)
        return invalid_schema(
            "$ref '{}' not found; another schema needs a reference with its URL as the name",
            excerpt(reference, 200));
      targets[schema] = target;
      STROM_TRY(visit(*target, scope));
    }
    return {};
  }

 private:
  struct Scope {
    const Json* document;
    const Json* resource;  // the nearest schema with an ID, or the document
  };

  void add_resource(const std::string& url, const Json& schema) {
    resources_.emplace(url, &schema);
    file_names_[last_segment(url)].insert(&schema);
  }

  Status visit(const Json& schema, Scope scope) {
    if (schema.is_boolean() || !visited_.insert(&schema).second) return {};
    if (!schema.is_object())
      return invalid_schema("expected a schema, found {}", excerpt(json::print(schema)));
    const std::string id = text_member(schema, schema.contains("$id") ? "$id" : "id");
    if (id.starts_with('#')) {
      anchors_[{scope.resource, id.substr(1)}] = &schema;
    } else if (!id.empty()) {
      add_resource(id.substr(0, id.find('#')), schema);
      scope.resource = &schema;
    }
    if (schema.contains("$anchor")) anchors_[{scope.resource, text_member(schema, "$anchor")}] = &schema;
    if (schema.contains("$ref")) unlinked_.emplace_back(&schema, scope);
    for (const auto& [key, value] : schema.items()) STROM_TRY(visit_keyword(key, value, scope));
    return {};
  }

  Status visit_keyword(std::string_view key, const Json& value, Scope scope) {
    if (!is_valid_keyword(key, value))
      return invalid_schema("invalid value {} for '{}'", excerpt(json::print(value)), key);
    if (holds_schema_list(key) || holds_schema_map(key) || (key == "items" && value.is_array())) {
      for (const Json& child : value) {
        if (key != "dependencies" || !child.is_array()) STROM_TRY(visit(child, scope));
      }
    } else if (is_one_of(key,
                         {"items", "additionalItems", "additionalProperties", "not", "if", "then", "else",
                          "contains", "propertyNames", "unevaluatedItems", "unevaluatedProperties"})) {
      return visit(value, scope);
    }
    return {};
  }

  // One side may spell a URL relatively and the other absolutely, so a unique file name matches too.
  const Json* find_resource(const std::string& url) const {
    if (const auto exact = resources_.find(url); exact != resources_.end()) return exact->second;
    const auto named = file_names_.find(last_segment(url));
    return named != file_names_.end() && named->second.size() == 1 ? *named->second.begin() : nullptr;
  }

  // Moves `scope` to the target's.
  const Json* resolve(const std::string& reference, Scope& scope) const {
    const std::string url = reference.substr(0, reference.find('#'));
    const std::string fragment = reference.substr(std::min(url.size() + 1, reference.size()));
    if (!url.empty()) scope.document = scope.resource = find_resource(url);
    // Validators know the metaschemas without a reference. Here they admit every value.
    static const Json kAnything = true;
    if (scope.resource == nullptr && url.contains("://json-schema.org/")) return &kAnything;
    if (scope.resource == nullptr || fragment.empty()) return scope.resource;
    if (const auto anchor = anchors_.find({scope.resource, fragment}); anchor != anchors_.end())
      return anchor->second;
    const Json* target = follow_pointer(*scope.resource, fragment);
    return target != nullptr ? target : follow_pointer(*scope.document, fragment);
  }

  std::map<std::string, const Json*> resources_;
  std::map<std::string, std::set<const Json*>> file_names_;
  std::map<std::pair<const Json*, std::string>, const Json*> anchors_;
  std::set<const Json*> visited_;
  std::vector<std::pair<const Json*, Scope>> unlinked_;
};

}  // namespace

Result<JsonSchema> JsonSchema::parse(const SchemaText& schema) {
  JsonSchema parsed;
  JsonLinker linker;
  const auto add = [&](const std::string& name, std::string_view text) -> Status {
    parsed.documents_.push_back(std::make_shared<const Json>(STROM_TRY(json::parse(text))));
    return linker.add_document(name, *parsed.documents_.back());
  };
  STROM_TRY(add("#", schema.text));  // No URL has this name.
  for (const ReferencedText& reference : schema.references) {
    const Status added = add(reference.name, reference.text);
    if (!added.ok())
      return invalid_schema("reference {}: {}", excerpt(reference.name), added.error().message);
  }
  STROM_TRY(linker.link(parsed.targets_));
  return parsed;
}

const Json* JsonSchema::target(const Json& subschema) const {
  const auto found = targets_.find(&subschema);
  return found == targets_.end() ? nullptr : found->second;
}

}  // namespace strom::registry
