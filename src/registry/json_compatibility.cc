// Shows, for one type of value at a time, that the reader admits every value that the writer admits. What
// cannot be shown is a conflict. `oneOf` counts as `anyOf`, and no regular expression is evaluated.
#include <set>

#include "base/display_text.h"
#include "registry/json_keywords.h"
#include "registry/json_schema.h"

namespace strom::registry {

namespace {

constexpr int kMaxComparisonDepth = 300;
constexpr std::array<std::string_view, 2> kAlternatives = {"anyOf", "oneOf"};

// Returns the schemas of an array's first items.
const Json& tuple_of(const Json& schema) {
  return member(schema, member(schema, "items").is_array() ? "items" : "prefixItems");
}

const Json& item_schema(const Json& schema, size_t index) {
  if (index < tuple_of(schema).size()) return tuple_of(schema)[index];
  return member(schema, member(schema, "items").is_array() ? "additionalItems" : "items");
}

// Returns the schemas that may apply to a property which `properties` does not list.
std::vector<const Json*> unlisted_schemas(const Json& schema) {
  std::vector<const Json*> schemas{&member(schema, "additionalProperties")};
  for (const Json& pattern : member(schema, "patternProperties")) schemas.push_back(&pattern);
  return schemas;
}

std::string in_property(std::string_view name, std::string_view conflict) {
  return fmt::format("property {}: {}", excerpt(name), conflict);
}

// A null subschema is an absent one, which admits everything.
class JsonComparison {
 public:
  explicit JsonComparison(Reading<JsonSchema> schemas) : schemas_(schemas) {}

  Conflict run() {
    const Conflict conflict = compare(schemas_.reader.root(), schemas_.writer.root());
    return steps_ > kMaxComparisonSteps ? kTooComplex : conflict;
  }

 private:
  using Goal = std::tuple<const Json*, const Json*, std::string_view>;

  Conflict compare(const Json& reader, const Json& writer) {
    for (const std::string_view type : kJsonTypes) {
      if (Conflict conflict = compare_type(reader, writer, type)) return conflict;
    }
    return std::nullopt;
  }

  Conflict compare_type(const Json& reader, const Json& writer, std::string_view type) {
    if (++steps_ > kMaxComparisonSteps) return kTooComplex;
    if (reader.is_null() || !admits_type(writer, type)) return std::nullopt;
    for (const Json* part : parts_of(reader)) {
      if (Conflict conflict = prove(*part, writer, type)) return conflict;
    }
    return std::nullopt;
  }

  // Returns the schema and all that `$ref` and `allOf` add to it. A value must satisfy the own keywords of
  // each.
  std::vector<const Json*> parts_of(const Json& schema) {
    std::vector<const Json*> parts{&schema};
    std::set<const Json*> seen{nullptr, &schema};
    const auto add = [&](const Json* part) {
      if (seen.insert(part).second) parts.push_back(part);
    };
    for (size_t i = 0; i < parts.size(); ++i, ++steps_) {
      const Json& part = *parts[i];
      add(schemas_.reader.target(part));
      add(schemas_.writer.target(part));
      for (const Json& other : member(part, "allOf")) add(&other);
    }
    return parts;
  }

  // A goal is assumed while it is being proved, which ends recursion. If it fails, all that relied on it is
  // withdrawn.
  Conflict prove(const Json& part, const Json& writer, std::string_view type) {
    if (depth_ >= kMaxComparisonDepth) steps_ = kMaxComparisonSteps;
    if (++steps_ > kMaxComparisonSteps) return kTooComplex;
    const Goal goal{&part, &writer, type};
    if (const auto known = outcomes_.find(goal); known != outcomes_.end()) return known->second;
    outcomes_[goal] = std::nullopt;
    const size_t mark = assumed_.size();
    assumed_.push_back(goal);
    ++depth_;
    const Conflict conflict = find_proof(part, writer, type);
    --depth_;
    if (!conflict) return std::nullopt;
    for (; assumed_.size() > mark; assumed_.pop_back()) outcomes_.erase(assumed_.back());
    return outcomes_[goal] = excerpt(*conflict, 400);
  }

  // It suffices that one part of the writer, or each of one part's alternatives, implies the reader's part.
  Conflict find_proof(const Json& part, const Json& writer, std::string_view type) {
    Conflict conflict;
    for (const Json* written : parts_of(writer)) {
      if (!admits_type(*written, type)) return std::nullopt;
      conflict = compare_parts(part, *written, type);
      for (const std::string_view key : kAlternatives) {
        if (conflict && written->contains(key)) conflict = prove_for_each(part, member(*written, key), type);
      }
      if (!conflict) break;
    }
    return conflict;
  }

  Conflict prove_for_each(const Json& part, const Json& alternatives, std::string_view type) {
    for (const Json& alternative : alternatives) {
      if (Conflict conflict = prove(part, alternative, type)) return conflict;
    }
    return std::nullopt;
  }

  Conflict compare_parts(const Json& reader, const Json& writer, std::string_view type) {
    if (Conflict conflict = find_keyword_conflict({reader, writer}, type)) return conflict;
    for (const std::string_view key : kAlternatives) {
      if (reader.contains(key) && !covers(member(reader, key), writer, type))
        return fmt::format("no alternative of the reader's '{}' allows every {} of the writer", key, type);
    }
    for (const std::string_view key : kOpaqueSubschemas) {
      if (!reader.contains(key)) continue;
      const Json& one = member(reader, key);
      const Json& other = member(writer, key);
      if (other.is_null() || compare(one, other) || compare(other, one))
        return fmt::format("the reader's '{}' differs from the writer's", key);
    }
    if (type == "array") return compare_items(reader, writer);
    if (type != "object") return std::nullopt;
    if (Conflict conflict = compare_listed(reader, writer)) return conflict;
    return compare_unlisted(reader, writer);
  }

  bool covers(const Json& alternatives, const Json& writer, std::string_view type) {
    const auto is_covered = [&](const Json& written) {
      return std::ranges::any_of(alternatives,
                                 [&](const Json& read) { return !compare_type(read, written, type); });
    };
    for (const std::string_view key : kAlternatives) {
      if (writer.contains(key) && std::ranges::all_of(member(writer, key), is_covered)) return true;
    }
    return is_covered(writer);
  }

  Conflict compare_items(const Json& reader, const Json& writer) {
    for (size_t i = 0; i <= std::max(tuple_of(reader).size(), tuple_of(writer).size()); ++i) {
      if (Conflict conflict = compare(item_schema(reader, i), item_schema(writer, i)))
        return "items: " + *conflict;
    }
    return std::nullopt;
  }

  Conflict compare_listed(const Json& reader, const Json& writer) {
    const Json& read = member(reader, "properties");
    const Json& written = member(writer, "properties");
    for (const auto& [name, schema] : written.items()) {
      for (const Json* other :
           read.contains(name) ? std::vector{&member(read, name)} : unlisted_schemas(reader)) {
        if (Conflict conflict = compare(*other, schema)) return in_property(name, *conflict);
      }
    }
    for (const auto& [name, schema] : read.items()) {
      if (written.contains(name)) continue;
      for (const Json* other : unlisted_schemas(writer)) {
        if (compare(schema, *other))
          return in_property(name,
                             "the writer may have other values there, since it allows additional properties");
      }
    }
    return std::nullopt;
  }

  Conflict compare_unlisted(const Json& reader, const Json& writer) {
    const Json& read = member(reader, "patternProperties");
    const Json& written = member(writer, "patternProperties");
    const Json& additional = member(reader, "additionalProperties");
    for (const auto& [pattern, schema] : written.items()) {
      if (Conflict conflict = compare(read.contains(pattern) ? member(read, pattern) : additional, schema))
        return in_property(pattern, *conflict);
    }
    for (const auto& [pattern, schema] : read.items()) {
      if (written.contains(pattern)) continue;
      std::vector<const Json*> candidates = unlisted_schemas(writer);
      for (const Json& listed : member(writer, "properties")) candidates.push_back(&listed);
      for (const Json* other : candidates) {
        if (Conflict conflict = compare(schema, *other)) return in_property(pattern, *conflict);
      }
    }
    const Conflict conflict = compare(additional, member(writer, "additionalProperties"));
    return conflict ? "an additional property: " + *conflict : Conflict();
  }

  const Reading<JsonSchema> schemas_;
  std::map<Goal, Conflict> outcomes_;
  std::vector<Goal> assumed_;
  size_t steps_ = 0;
  int depth_ = 0;
};

}  // namespace

Conflict find_conflict(Reading<JsonSchema> schemas) { return JsonComparison(schemas).run(); }

}  // namespace strom::registry
