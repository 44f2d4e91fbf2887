// The keywords of JsonComparison that apply subschemas to properties and items.
#include "base/contains.h"
#include "base/display_text.h"
#include "registry/json_comparison.h"

namespace strom::registry {

namespace {

constexpr std::array<std::string_view, 3> kDependencyKeywords = {"dependencies", "dependentRequired",
                                                                 "dependentSchemas"};

std::string in_property(std::string_view name, std::string_view conflict) {
  return fmt::format("property {}: {}", excerpt(name), conflict);
}

std::string_view unevaluated_keyword(std::string_view type) {
  return type == "array" ? "unevaluatedItems" : "unevaluatedProperties";
}

const Json& additional_of(const Json& schema, std::string_view type) {
  return type == "array" ? further_items(schema) : member(schema, "additionalProperties");
}

// Returns the schema that `part` applies to all that remains. The owner's own `unevaluated…` does not count.
const Json& remainder_of(const Json& part, const Json* owner, std::string_view type) {
  const Json& additional = additional_of(part, type);
  return !additional.is_null() || &part == owner ? additional : member(part, unevaluated_keyword(type));
}

}  // namespace

std::optional<bool> JsonComparison::matches(const std::string& pattern, std::string_view name) {
  constexpr size_t kStepsPerMatch = 20;
  if (++steps_ > kMaxComparisonSteps) return std::nullopt;
  const auto [entry, is_new] = matches_.try_emplace({pattern, std::string(name)});
  if (is_new) {
    steps_ += kStepsPerMatch;
    entry->second = matches_pattern(pattern, name);
  }
  return entry->second;
}

JsonComparison::Parts JsonComparison::possible_parts(const Json& schema) {
  Parts parts{&schema};
  std::set<const Json*> seen{&schema};
  for (size_t i = 0; i < parts.size() && steps_ <= kMaxComparisonSteps; ++i) {
    Parts next = parts_of(*parts[i]);
    for (const Branch& branch : branches_of(*parts[i])) next.push_back(branch.schema);
    std::ranges::copy_if(next, std::back_inserter(parts),
                         [&](const Json* part) { return seen.insert(part).second; });
  }
  return parts;
}

const Json& JsonComparison::other_properties(const Json& writer, const std::string* name) {
  const Json& additional = member(writer, "additionalProperties");
  if (!additional.is_null() || !writer.contains("unevaluatedProperties")) return additional;
  for (const Json* part : possible_parts(writer)) {
    if (part == &writer) continue;
    const Json& listed = member(*part, "properties");
    if (!remainder_of(*part, nullptr, "object").is_null() ||
        (name != nullptr ? listed.contains(*name) : !listed.empty()))
      return additional;
    for (const auto& [pattern, schema] : member(*part, "patternProperties").items()) {
      if (name == nullptr || matches(pattern, *name).value_or(true)) return additional;
    }
  }
  return member(writer, "unevaluatedProperties");
}

const Json& JsonComparison::item_of(const Json& writer, size_t index) {
  if (index < tuple_of(writer).size()) return tuple_of(writer)[index];
  const Json& further = further_items(writer);
  if (!further.is_null() || !writer.contains("unevaluatedItems")) return further;
  for (const Json* part : possible_parts(writer)) {
    if (index < tuple_of(*part).size() || part->contains("contains") ||
        !remainder_of(*part, &writer, "array").is_null())
      return further;
  }
  return member(writer, "unevaluatedItems");
}

Conflict JsonComparison::compare_arrays(const Json& reader, const Json& writer) {
  const Json& tuple = tuple_of(reader);
  for (size_t i = 0; i <= std::max(tuple.size(), tuple_of(writer).size()); ++i) {
    if (Conflict conflict = compare(i < tuple.size() ? tuple[i] : further_items(reader), item_of(writer, i)))
      return "items: " + *conflict;
  }
  // Confluent's registry compares this keyword even without a tuple, where it has no effect.
  if (tuple.empty() && tuple_of(writer).empty() &&
      compare(member(reader, "additionalItems"), member(writer, "additionalItems")))
    return "the reader's 'additionalItems' is stricter";
  if (reader.contains("contains")) {
    const Json& read = member(reader, "contains");
    const Json& written = member(writer, "contains");
    // If more items match, there may be too many.
    if (written.is_null() || compare(read, written) ||
        (reader.contains("maxContains") && compare(written, read)))
      return "the reader's 'contains' is stricter";
  }
  return compare_leftovers(reader, writer, "array");
}

Conflict JsonComparison::compare_objects(const Json& reader, const Json& writer) {
  if (Conflict conflict = compare_dependencies(reader, writer)) return conflict;
  if (compare_type(member(reader, "propertyNames"), member(writer, "propertyNames"), "string"))
    return "the reader's 'propertyNames' is stricter";
  const bool lenient = policy_ == JsonPolicy::kLenient;
  const Json& read = member(reader, "properties");
  const Json& written = member(writer, "properties");
  for (const auto& [name, schema] : written.items()) {
    if (lenient && !read.contains(name)) continue;
    if (Conflict conflict = compare_property(reader, writer, name)) return in_property(name, *conflict);
  }
  if (lenient) return std::nullopt;
  for (const auto& [name, schema] : read.items()) {
    if (!written.contains(name) && compare_property(reader, writer, name))
      return in_property(name,
                         "the writer may have other values there, since it allows additional properties");
  }
  if (Conflict conflict = compare_unlisted(reader, writer)) return conflict;
  return compare_leftovers(reader, writer, "object");
}

Conflict JsonComparison::compare_dependencies(const Json& reader, const Json& writer) {
  const auto implies = [&](const Json& written, const Json& read) {
    if (!read.is_array()) return !written.is_array() && !compare(read, written);
    return std::ranges::all_of(read, [&](const Json& name) {
      return (written.is_array() && contains(written, name)) || contains(member(writer, "required"), name);
    });
  };
  for (const std::string_view key : kDependencyKeywords) {
    for (const auto& entry : member(reader, key).items()) {
      if (key == "dependentRequired" && !entry.value().is_array()) continue;
      const auto holds = [&](std::string_view other) {
        const Json& written = member(member(writer, other), entry.key());
        return (other != "dependentRequired" || entry.value().is_array()) && implies(written, entry.value());
      };
      if (std::ranges::none_of(kDependencyKeywords, holds))
        return fmt::format("the reader's '{}' is stricter for {}", key, excerpt(entry.key()));
    }
  }
  return std::nullopt;
}

// Each schema that the reader may apply must follow from one that the writer is certain to apply, or else
// from all that it may apply.
Conflict JsonComparison::compare_property(const Json& reader, const Json& writer, const std::string& name) {
  struct Applying {
    Parts certain = {};
    Parts possible = {};
  };
  const auto applying = [&](const Json& schema) {
    Applying found;
    if (const Json& listed = member(member(schema, "properties"), name); !listed.is_null())
      found.certain.push_back(&listed);
    for (const auto& entry : member(schema, "patternProperties").items()) {
      const std::optional<bool> match = matches(entry.key(), name);
      if (match.value_or(true))
        (match.has_value() ? found.certain : found.possible).push_back(&entry.value());
    }
    return found;
  };
  Applying read = applying(reader);
  if (read.certain.empty()) read.possible.push_back(&member(reader, "additionalProperties"));
  read.possible.insert(read.possible.end(), read.certain.begin(), read.certain.end());
  Applying written = applying(writer);
  if (written.certain.empty()) written.possible.push_back(&other_properties(writer, &name));
  const auto follows = [&](const Json& schema, std::string_view type) {
    const bool any = !written.certain.empty();
    Conflict conflict;
    for (const Json* other : any ? written.certain : written.possible) {
      conflict = compare_type(schema, *other, type);
      if (conflict.has_value() != any) break;
    }
    return conflict;
  };
  // A pattern of both schemas matches in both or in neither, and compare_unlisted() covers it.
  for (const auto& entry : member(reader, "patternProperties").items()) {
    if (member(writer, "patternProperties").contains(entry.key())) std::erase(read.possible, &entry.value());
  }
  for (const Json* schema : read.possible) {
    for (const std::string_view type : kJsonTypes) {
      if (Conflict conflict = follows(*schema, type)) return conflict;
    }
  }
  return std::nullopt;
}

Conflict JsonComparison::compare_unlisted(const Json& reader, const Json& writer) {
  const Json& read = member(reader, "patternProperties");
  const Json& written = member(writer, "patternProperties");
  const Json& additional = member(reader, "additionalProperties");
  const Json& others = other_properties(writer, nullptr);
  for (const auto& [pattern, schema] : written.items()) {
    if (Conflict conflict = compare(read.contains(pattern) ? member(read, pattern) : additional, schema))
      return in_property(pattern, *conflict);
  }
  for (const auto& [pattern, schema] : read.items()) {
    if (written.contains(pattern)) continue;
    if (Conflict conflict = compare(schema, others)) return in_property(pattern, *conflict);
    for (const Json& other : written) {
      if (Conflict conflict = compare(schema, other)) return in_property(pattern, *conflict);
    }
  }
  const Conflict conflict = compare(additional, others);
  return conflict ? "an additional property: " + *conflict : Conflict();
}

// Whatever the writer allows must be evaluated by one of the reader's parts, or fit its `unevaluated…`.
Conflict JsonComparison::compare_leftovers(const Json& reader, const Json& writer, std::string_view type) {
  const std::string_view keyword = unevaluated_keyword(type);
  if (!reader.contains(keyword)) return std::nullopt;
  Leftovers check{member(reader, keyword), type, &reader, &writer};
  const Parts evaluators = parts_of(reader);
  const auto takes_all = [&](const Json* part) { return !remainder_of(*part, &reader, type).is_null(); };
  if (std::ranges::any_of(evaluators, takes_all)) return std::nullopt;
  Conflict conflict;
  if (additional_of(writer, type).is_null()) {
    conflict = compare(check.schema, member(writer, keyword));
    if (!conflict) conflict = compare_branch(check, evaluators, writer);
  } else {
    conflict = compare_evaluated(check, evaluators, writer);
  }
  return conflict ? fmt::format("'{}': {}", keyword, *conflict) : conflict;
}

// `evaluators` are the parts of the reader that apply whenever `written` does.
Conflict JsonComparison::compare_branch(Leftovers& check, const Parts& evaluators, const Json& written) {
  constexpr size_t kMaxNestedBranches = 30;
  if (check.visiting.size() > kMaxNestedBranches) steps_ = kMaxComparisonSteps;
  if (++steps_ > kMaxComparisonSteps) return kTooComplex;
  if (!check.visiting.insert(&written).second) return std::nullopt;
  for (const Json* part : parts_of(written)) {
    if (Conflict conflict = compare_evaluated(check, evaluators, *part)) return conflict;
    for (const Branch& branch : branches_of(*part)) {
      const Parts more = with_twins(evaluators, *part, branch, check.type);
      if (Conflict conflict = compare_branch(check, more, *branch.schema)) return conflict;
    }
  }
  check.visiting.erase(&written);
  return std::nullopt;
}

// Adds the reader's branches that apply whenever this branch of the writer does.
JsonComparison::Parts JsonComparison::with_twins(const Parts& evaluators, const Json& parent,
                                                 const Branch& branch, std::string_view type) {
  Parts more = evaluators;
  for (const Json* part : evaluators) {
    for (const Branch& twin : branches_of(*part)) {
      ++steps_;
      bool applies = twin.keyword == branch.keyword && twin.property == branch.property;
      if (twin.keyword.ends_with("Of")) {
        applies = !compare_type(*twin.schema, *branch.schema, type);
      } else if (applies && !twin.keyword.starts_with("depend")) {
        applies = is_equivalent(member(*part, "if"), member(parent, "if"));
      }
      if (!applies) continue;
      for (const Json* added : parts_of(*twin.schema)) {
        if (!contains(more, added)) more.push_back(added);
      }
    }
  }
  return more;
}

// Checks what the own keywords of `written` evaluate.
Conflict JsonComparison::compare_evaluated(const Leftovers& check, const Parts& evaluators,
                                           const Json& written) {
  const auto any = [&](const auto& test) {
    return std::ranges::any_of(evaluators, [&](const Json* part) { return test(*part); });
  };
  if (any([&](const Json& part) { return !remainder_of(part, check.owner, check.type).is_null(); }))
    return std::nullopt;
  if (const Json& rest = remainder_of(written, check.writer_owner, check.type); !rest.is_null()) {
    if (Conflict conflict = compare(check.schema, rest)) return conflict;
  }
  if (check.type == "array") {
    for (size_t i = 0; i < tuple_of(written).size(); ++i) {
      if (any([&](const Json& part) { return i < tuple_of(part).size(); })) continue;
      if (Conflict conflict = compare(check.schema, tuple_of(written)[i])) return conflict;
    }
    const Json& found = member(written, "contains");
    const auto finds = [&](const Json& part) {
      return part.contains("contains") && !compare(member(part, "contains"), found);
    };
    return found.is_null() || any(finds) ? std::nullopt : compare(check.schema, found);
  }
  for (const std::string_view key : {"properties", "patternProperties"}) {
    for (const auto& entry : member(written, key).items()) {
      const auto evaluates = [&](const Json& part) {
        bool found = member(part, key).contains(entry.key());
        for (const auto& pattern : member(part, "patternProperties").items())
          found = found || (key == "properties" && matches(pattern.key(), entry.key()).value_or(false));
        return found;
      };
      if (any(evaluates)) continue;
      if (Conflict conflict = compare(check.schema, entry.value()))
        return in_property(entry.key(), *conflict);
    }
  }
  return std::nullopt;
}

}  // namespace strom::registry
