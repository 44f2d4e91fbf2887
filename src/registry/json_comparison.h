// JsonComparison: shows, for one type of value at a time, that a reader's JSON Schema admits every value that
// a writer's admits. What cannot be shown is a conflict. `oneOf` counts as `anyOf`. Internal to this module.
// Pure; any thread.
#pragma once

#include <set>

#include "registry/compatibility.h"
#include "registry/json_applicators.h"
#include "registry/json_schema.h"

namespace strom::registry {

// A null subschema is an absent one, which admits everything.
class JsonComparison {
 public:
  JsonComparison(Reading<JsonSchema> schemas, JsonPolicy policy) : schemas_(schemas), policy_(policy) {}

  Conflict run();

 private:
  using Goal = std::tuple<const Json*, const Json*, std::string_view>;
  using Parts = std::vector<const Json*>;

  // The check of one `unevaluatedProperties` or `unevaluatedItems` of the reader.
  struct Leftovers {
    const Json& schema;
    std::string_view type;
    const Json* owner;         // the reader's part with this keyword
    const Json* writer_owner;  // the writer's part that it is compared with
    std::set<const Json*> visiting = {};
  };

  // In json_compatibility.cc.
  Conflict compare(const Json& reader, const Json& writer);
  bool is_equivalent(const Json& one, const Json& other);
  Conflict compare_type(const Json& reader, const Json& writer, std::string_view type);
  // Returns the schema and all that `$ref` and `allOf` add to it. A value must satisfy the own keywords of
  // each.
  Parts parts_of(const Json& schema);
  Conflict prove(const Json& part, const Json& writer, std::string_view type);
  Conflict find_proof(const Json& part, const Json& writer, std::string_view type);
  Conflict prove_for_each(const Json& part, const Json& alternatives, std::string_view type);
  Conflict compare_parts(const Json& reader, const Json& writer, std::string_view type);
  bool covers(const Json& alternatives, const Json& writer, std::string_view type);
  Conflict compare_conditions(const Json& reader, const Json& writer, std::string_view type);

  // In json_containers.cc.
  Conflict compare_arrays(const Json& reader, const Json& writer);
  Conflict compare_objects(const Json& reader, const Json& writer);
  Conflict compare_dependencies(const Json& reader, const Json& writer);
  Conflict compare_property(const Json& reader, const Json& writer, const std::string& name);
  Conflict compare_unlisted(const Json& reader, const Json& writer);
  // Returns the schema, its parts and its branches, recursively.
  Parts possible_parts(const Json& schema);
  // These return what the writer demands of a property or item that its own `properties`,
  // `patternProperties` or tuple do not cover. Without a name, that holds for any such property.
  const Json& other_properties(const Json& writer, const std::string* name);
  const Json& item_of(const Json& writer, size_t index);
  Conflict compare_leftovers(const Json& reader, const Json& writer, std::string_view type);
  Conflict compare_branch(Leftovers& check, const Parts& evaluators, const Json& written);
  Conflict compare_evaluated(const Leftovers& check, const Parts& evaluators, const Json& written);
  Parts with_twins(const Parts& evaluators, const Json& parent, const Branch& branch, std::string_view type);
  std::optional<bool> matches(const std::string& pattern, std::string_view name);

  const Reading<JsonSchema> schemas_;
  const JsonPolicy policy_;
  std::map<Goal, Conflict> outcomes_;
  std::vector<Goal> assumed_;
  std::map<std::pair<std::string, std::string>, std::optional<bool>> matches_;
  size_t steps_ = 0;
  int depth_ = 0;
};

}  // namespace strom::registry
