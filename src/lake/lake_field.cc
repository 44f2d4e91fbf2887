#include "lake/lake_field.h"

#include <algorithm>
#include <set>

namespace strom::lake {

namespace {

bool has_nested_type(const LakeField& field) {
  return field.type == kStructType || field.type == kListType || field.type == kMapType;
}

bool same_shape(const LakeField& a, const LakeField& b) {
  return a.type == b.type && (a.type == kStructType || a.children.size() == b.children.size());
}

const LakeField* counterpart(const LakeFields& siblings, const LakeField& expected) {
  return expected.id == kUnknownField ? find_field(siblings, expected.name)
                                      : find_field(siblings, expected.id);
}

std::optional<std::string> sibling_difference(const LakeFields& siblings, const LakeField& expected,
                                              const std::string& path, Widens widens);

std::optional<std::string> type_difference(const LakeField& found, const LakeField& expected,
                                           const std::string& path, Widens widens) {
  if (!same_shape(found, expected) && (widens == nullptr || !widens(expected.type, found.type)))
    return fmt::format("'{}' has type {} in the lake table, expected {}", path, found.type, expected.type);
  if (found.required && !expected.required)
    return fmt::format("'{}' is required in the lake table, expected optional", path);
  const bool is_struct = expected.type == kStructType;
  for (size_t i = 0; i < expected.children.size(); ++i) {
    const LakeField& child = expected.children[i];
    const std::string child_path = path + "." + child.name;
    auto difference = is_struct ? sibling_difference(found.children, child, child_path, widens)
                                : type_difference(found.children[i], child, child_path, widens);
    if (difference) return difference;
  }
  for (const LakeField& child : found.children) {
    if (is_struct && child.required && find_field(expected.children, child.name) == nullptr)
      return fmt::format("'{}' has the additional required field '{}' in the lake table", path, child.name);
  }
  return std::nullopt;
}

std::optional<std::string> sibling_difference(const LakeFields& siblings, const LakeField& expected,
                                              const std::string& path, Widens widens) {
  const LakeField* found = counterpart(siblings, expected);
  if (found == nullptr && expected.id == kUnknownField)
    return fmt::format("'{}' is missing from the lake table", path);
  if (found == nullptr) {
    return fmt::format("'{}' was dropped from the lake table{}", path,
                       find_field(siblings, expected.name) != nullptr ? " and added again" : "");
  }
  if (found->name != expected.name)
    return fmt::format("'{}' was renamed to '{}' in the lake table", path, found->name);
  return type_difference(*found, expected, path, widens);
}

bool collect_nested_ids(const LakeField& found, const LakeField& wanted, std::vector<int32_t>& ids) {
  if (has_nested_type(wanted) && !same_shape(found, wanted)) return false;
  for (size_t i = 0; i < wanted.children.size(); ++i) {
    const LakeField* child =
        wanted.type == kStructType ? find_field(found.children, wanted.children[i].name) : &found.children[i];
    if (child == nullptr) return false;
    ids.push_back(child->id);
    if (!collect_nested_ids(*child, wanted.children[i], ids)) return false;
  }
  return true;
}

void collect_descendants(LakeField& field, std::vector<LakeField*>& descendants) {
  for (LakeField& child : field.children) {
    descendants.push_back(&child);
    collect_descendants(child, descendants);
  }
}

void number_unknown_fields(LakeField& field, int32_t& last_id) {
  if (field.id == kUnknownField) field.id = ++last_id;
  last_id = std::max(last_id, field.id);
  for (LakeField& child : field.children) number_unknown_fields(child, last_id);
}

Result<LakeField> restore_field(LakeField field, const LakeField& expected, Widens widens, int32_t& last_id) {
  if (!same_shape(field, expected)) {
    if (has_nested_type(field) || has_nested_type(expected)) {
      return make_error(ErrorCode::kInvalidTable,
                        "field '{}' has type {} in the lake table, which cannot be changed back to {}; drop "
                        "it there first",
                        field.name, field.type, expected.type);
    }
    // Files may have values of the wider type by now.
    if (!widens(expected.type, field.type)) field.type = expected.type;
  }
  field.name = expected.name;
  field.required = field.required && expected.required;
  if (field.type == kStructType) {
    field.children = STROM_TRY(restore_fields(field.children, expected.children, widens, last_id));
    return field;
  }
  for (size_t i = 0; i < field.children.size(); ++i)
    field.children[i] = STROM_TRY(restore_field(field.children[i], expected.children[i], widens, last_id));
  return field;
}

}  // namespace

const LakeField* find_field(const LakeFields& fields, int32_t id) {
  const auto found = std::ranges::find(fields, id, &LakeField::id);
  return found == fields.end() ? nullptr : &*found;
}

const LakeField* find_field(const LakeFields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &LakeField::name);
  return found == fields.end() ? nullptr : &*found;
}

std::optional<std::string> field_difference(const LakeFields& siblings, const LakeField& expected,
                                            Widens widens) {
  return sibling_difference(siblings, expected, expected.name, widens);
}

std::optional<std::vector<int32_t>> nested_ids(const LakeField& found, const LakeField& wanted) {
  std::vector<int32_t> ids;
  if (!collect_nested_ids(found, wanted, ids)) return std::nullopt;
  return ids;
}

void set_nested_ids(LakeField& wanted, const std::vector<int32_t>& ids) {
  std::vector<LakeField*> descendants;
  collect_descendants(wanted, descendants);
  if (descendants.size() != ids.size()) return;
  for (size_t i = 0; i < ids.size(); ++i) descendants[i]->id = ids[i];
}

Result<LakeFields> restore_fields(const LakeFields& found, const LakeFields& expected, Widens widens,
                                  int32_t& last_id) {
  LakeFields fields;
  std::set<int32_t> used;
  for (const LakeField& wanted : expected) {
    const LakeField* field = counterpart(found, wanted);
    // A field that only has the name may be another one's, or hold other values.
    if (field != nullptr && wanted.id == kUnknownField &&
        (find_field(expected, field->id) != nullptr ||
         (!same_shape(*field, wanted) && !widens(wanted.type, field->type))))
      field = nullptr;
    if (field != nullptr) {
      used.insert(field->id);
      fields.push_back(STROM_TRY(restore_field(*field, wanted, widens, last_id)));
      continue;
    }
    LakeField& added = fields.emplace_back(wanted);
    added.required = false;  // files that were written meanwhile lack it
    number_unknown_fields(added, last_id);
  }
  for (LakeField other : found) {
    if (used.contains(other.id)) continue;
    const std::string name = other.name;
    for (int suffix = 1; find_field(fields, other.name) != nullptr ||
                         (other.name != name && find_field(found, other.name) != nullptr);
         ++suffix)
      other.name = fmt::format("{}_{}", name, suffix);
    other.required = false;
    fields.push_back(std::move(other));
  }
  return fields;
}

}  // namespace strom::lake
