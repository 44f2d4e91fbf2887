// NameMapping: the field IDs of a data file's columns by their names, for files that store no IDs. Values
// only; any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace strom::lake {

// The children of a list are named `element`, and those of a map `key` and `value`.
struct MappedName {
  int32_t id = -1;
  std::vector<std::string> names = {};
  std::vector<MappedName> children = {};

  friend bool operator==(const MappedName&, const MappedName&) = default;
};
using NameMapping = std::vector<MappedName>;

// Maps a field and its descendants by their current names.
template <class Field>
MappedName mapped_name_of(const Field& field) {
  MappedName entry{.id = field.id, .names = {field.name}};
  for (const Field& child : field.children) entry.children.push_back(mapped_name_of(child));
  return entry;
}

// Null if absent.
inline const MappedName* find_mapped_name(const NameMapping& mapping, std::string_view name) {
  const auto found = std::ranges::find_if(
      mapping, [&](const MappedName& entry) { return std::ranges::count(entry.names, name) > 0; });
  return found == mapping.end() ? nullptr : &*found;
}

}  // namespace strom::lake
