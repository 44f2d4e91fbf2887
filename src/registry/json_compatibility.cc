// The proofs of JsonComparison, and the keywords that apply subschemas to the value itself.
#include "base/display_text.h"
#include "registry/json_comparison.h"
#include "registry/json_keywords.h"

namespace strom::registry {

namespace {

constexpr int kMaxComparisonDepth = 300;
constexpr std::array<std::string_view, 2> kAlternatives = {"anyOf", "oneOf"};

}  // namespace

Conflict JsonComparison::run() {
  const Conflict conflict = compare(schemas_.reader.root(), schemas_.writer.root());
  return steps_ > kMaxComparisonSteps ? kTooComplex : conflict;
}

Conflict JsonComparison::compare(const Json& reader, const Json& writer) {
  for (const std::string_view type : kJsonTypes) {
    if (Conflict conflict = compare_type(reader, writer, type)) return conflict;
  }
  return std::nullopt;
}

bool JsonComparison::is_equivalent(const Json& one, const Json& other) {
  return !compare(one, other) && !compare(other, one);
}

Conflict JsonComparison::compare_type(const Json& reader, const Json& writer, std::string_view type) {
  if (++steps_ > kMaxComparisonSteps) return kTooComplex;
  if (reader.is_null() || !admits_type(writer, type)) return std::nullopt;
  for (const Json* part : parts_of(reader)) {
    if (Conflict conflict = prove(*part, writer, type)) return conflict;
  }
  return std::nullopt;
}

JsonComparison::Parts JsonComparison::parts_of(const Json& schema) {
  Parts parts{&schema};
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
Conflict JsonComparison::prove(const Json& part, const Json& writer, std::string_view type) {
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
Conflict JsonComparison::find_proof(const Json& part, const Json& writer, std::string_view type) {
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

Conflict JsonComparison::prove_for_each(const Json& part, const Json& alternatives, std::string_view type) {
  for (const Json& alternative : alternatives) {
    if (Conflict conflict = prove(part, alternative, type)) return conflict;
  }
  return std::nullopt;
}

Conflict JsonComparison::compare_parts(const Json& reader, const Json& writer, std::string_view type) {
  if (Conflict conflict = find_keyword_conflict({reader, writer}, type)) return conflict;
  for (const std::string_view key : kAlternatives) {
    if (reader.contains(key) && !covers(member(reader, key), writer, type))
      return fmt::format("no alternative of the reader's '{}' allows every {} of the writer", key, type);
  }
  if (Conflict conflict = compare_conditions(reader, writer, type)) return conflict;
  if (type == "array") return compare_arrays(reader, writer);
  return type == "object" ? compare_objects(reader, writer) : std::nullopt;
}

bool JsonComparison::covers(const Json& alternatives, const Json& writer, std::string_view type) {
  const auto is_covered = [&](const Json& written) {
    return std::ranges::any_of(alternatives,
                               [&](const Json& read) { return !compare_type(read, written, type); });
  };
  for (const std::string_view key : kAlternatives) {
    if (writer.contains(key) && std::ranges::all_of(member(writer, key), is_covered)) return true;
  }
  return is_covered(writer);
}

// The writer must exclude all that the reader's `not` excludes, so the two change roles there.
Conflict JsonComparison::compare_conditions(const Json& reader, const Json& writer, std::string_view type) {
  if (reader.contains("not") &&
      (!writer.contains("not") || compare_type(member(writer, "not"), member(reader, "not"), type)))
    return "the reader's 'not' excludes more than the writer's";
  if (!reader.contains("if")) return std::nullopt;
  const bool same = writer.contains("if") && is_equivalent(member(reader, "if"), member(writer, "if"));
  for (const std::string_view key : {"then", "else"}) {
    const Json& read = member(reader, key);
    if ((!same || compare_type(read, member(writer, key), type)) && compare_type(read, writer, type))
      return fmt::format("the reader's '{}' is stricter, or has another condition", key);
  }
  return std::nullopt;
}

Conflict find_conflict(Reading<JsonSchema> schemas, JsonPolicy policy) {
  return JsonComparison(schemas, policy).run();
}

}  // namespace strom::registry
