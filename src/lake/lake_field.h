// LakeField: a field of a lake table and the fields nested in it, in a form that is the same for all formats.
// Pure; any thread. Described in docs/formats/lake-columns.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace strom::lake {

inline constexpr int32_t kUnknownField = -1;
inline constexpr const char* kStructType = "struct";
inline constexpr const char* kListType = "list";
inline constexpr const char* kMapType = "map";

struct LakeField {
  int32_t id = kUnknownField;  // 0 for the children of lists and maps in a format that gives them none
  std::string name;
  std::string type = {};  // one of the nested types above, or the format's name of another type
  bool required = false;
  std::vector<LakeField> children = {};  // a struct's fields; a list's element; a map's key and value
  std::string stored = {};               // whatever else the format needs to write the field back

  friend bool operator==(const LakeField&, const LakeField&) = default;
};
using LakeFields = std::vector<LakeField>;

// Whether the type `to` holds every value of the different type `from`.
using Widens = bool (*)(std::string_view from, std::string_view to);

// Null if absent.
const LakeField* find_field(const LakeFields& fields, int32_t id);
const LakeField* find_field(const LakeFields& fields, std::string_view name);

// Describes the first reason why `siblings` do not hold the values of `expected`, starting with the field's
// path. Fields are found by ID, or by name if the ID is unknown. Optional fields of other engines are
// allowed, and so are wider types if `widens` is not null.
std::optional<std::string> field_difference(const LakeFields& siblings, const LakeField& expected,
                                            Widens widens);

// The IDs that the descendants of `wanted` have in `found`, in pre-order and matched by name. Returns nullopt
// if one is missing.
std::optional<std::vector<int32_t>> nested_ids(const LakeField& found, const LakeField& wanted);
// The inverse. Does nothing unless there is one ID per descendant.
void set_nested_ids(LakeField& wanted, const std::vector<int32_t>& ids);

// Returns fields in which field_difference() finds all of `expected`, followed by the other fields of
// `found`, which become optional and are renamed if their name is needed. A missing field gets its expected
// ID, or the next one after `last_id`. kInvalidTable if a field has changed between a nested and another
// type.
Result<LakeFields> restore_fields(const LakeFields& found, const LakeFields& expected, Widens widens,
                                  int32_t& last_id);

}  // namespace strom::lake
