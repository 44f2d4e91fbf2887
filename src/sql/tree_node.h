// The nodes of the syntax tree that json_serialize_sql() returns. Pure; any thread.
#pragma once

#include <string>

#include "json/json.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

using TreeNode = json::Sorted;

// Returns null if the member is absent.
inline const TreeNode& tree_member(const TreeNode& node, const char* name) {
  static const TreeNode kAbsent;
  const auto found = node.find(name);
  return found == node.end() ? kAbsent : *found;
}

inline std::string tree_text(const TreeNode& node, const char* name) {
  const TreeNode& member = tree_member(node, name);
  return member.is_string() ? member.get<std::string>() : std::string();
}

inline SqlName tree_name(const TreeNode& parts) {
  SqlName name;
  for (const TreeNode& part : parts) {
    if (part.is_string()) name.push_back(part.get<std::string>());
  }
  return name;
}

}  // namespace strom::sql
