#include "sql/views/query_tree.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/display_text.h"
#include "json/json.h"
#include "sql/query_errors.h"
#include "sql/tree_node.h"

namespace strom::sql {

namespace {

// These table functions read only their arguments, or a table of the cluster.
constexpr auto kViewTableFunctions = std::to_array<std::string_view>(
    {"range", "generate_series", "unnest", "repeat", "repeat_row", "json_each", "json_tree", "strom_scan"});
// These functions read or change the session.
constexpr auto kSessionFunctions = std::to_array<std::string_view>(
    {"getvariable", "getenv", "current_setting", "current_query", "current_schemas", "in_search_path",
     "nextval", "currval", "setval", "setseed", "write_log", "json_serialize_plan", "get_block_size",
     "format_type", "pg_get_viewdef", "pg_get_constraintdef"});
constexpr auto kReadingNodes =
    std::to_array<std::string_view>({"SELECT_NODE", "SET_OPERATION_NODE", "RECURSIVE_CTE_NODE", "CTE_NODE"});

class TreeInspector {
 public:
  Result<QueryTree> inspect(const TreeNode& statement) && {
    STROM_TRY(visit(statement));
    return std::move(tree_);
  }

 private:
  Status visit(const TreeNode& node) {
    if (node.is_array()) {
      for (const TreeNode& element : node) STROM_TRY(visit(element));
    }
    if (!node.is_object()) return {};
    const size_t outer = ctes_.size();
    // Each common table expression sees only the earlier ones.
    for (const TreeNode& cte : tree_member(tree_member(node, "cte_map"), "map")) {
      STROM_TRY(visit(tree_member(cte, "value")));
      ctes_.push_back(to_lower(tree_text(cte, "key")));
    }
    const std::string type = tree_text(node, "type");
    STROM_TRY(node.contains("class") ? note_expression(node, type) : note_source(node, type));
    for (auto member = node.begin(); member != node.end(); ++member) {
      if (member.key() == "cte_map") continue;
      const bool recurses = type == "RECURSIVE_CTE_NODE" && member.key() == "right";
      if (recurses) ctes_.push_back(to_lower(tree_text(node, "cte_name")));
      STROM_TRY(visit(member.value()));
      if (recurses) ctes_.pop_back();
    }
    ctes_.resize(outer);
    return {};
  }

  Status note_expression(const TreeNode& node, const std::string& type) {
    const std::string kind = tree_text(node, "class");
    if (kind == "PARAMETER") return make_error(kQueryInvalid, "it has a parameter");
    if (kind == "STAR") ++tree_.stars;
    if (kind == "OPERATOR") tree_.functions.insert(to_lower(type));  // `x[1]` calls array_extract().
    const std::string function = to_lower(tree_text(node, "function_name"));
    if (contains(kSessionFunctions, function))
      return make_error(kQueryInvalid, "it calls {}(), which belongs to a session", function);
    if (!function.empty() && !equal_ignoring_case(tree_text(node, "catalog"), "system"))
      tree_.functions.insert(function);
    return {};
  }

  Status note_source(const TreeNode& node, const std::string& type) {
    if (type == "SHOW_REF") return make_error(kQueryInvalid, "it has SHOW, DESCRIBE or SUMMARIZE");
    if (type.ends_with("_NODE") && !contains(kReadingNodes, type))
      return make_error(kQueryInvalid, "it changes a table");
    if (type == "TABLE_FUNCTION") {
      const std::string function = to_lower(tree_text(tree_member(node, "function"), "function_name"));
      if (!contains(kViewTableFunctions, function))
        return make_error(kQueryInvalid, "it reads {}(), which is no table of the cluster",
                          excerpt(function));
    }
    if (type != "BASE_TABLE") return {};
    SqlName name = tree_name(tree_member(tree_member(node, "qualified_name"), "path"));
    // `recurring.name` is the result so far of a recursive query.
    const bool may_be_cte = name.size() == 1 || (name.size() == 2 && to_lower(name[0]) == "recurring");
    if (!may_be_cte || !contains(ctes_, to_lower(name.back()))) tree_.tables.push_back(std::move(name));
    return {};
  }

  QueryTree tree_;
  std::vector<std::string> ctes_;  // These are the ones in scope.
};

}  // namespace

Result<QueryTree> inspect_view_query(std::string_view json) {
  TreeNode document;
  if (json::parse_into(document, json, {})) return make_error(kQueryInvalid, "it is nested too deeply");
  if (const std::string message = tree_text(document, "error_message"); !message.empty())
    return make_error(kQueryInvalid, "it is no query: {}", excerpt(message, 200));
  const TreeNode& statements = tree_member(document, "statements");
  if (!statements.is_array() || statements.size() != 1)
    return make_error(kQueryInvalid, "it is not exactly one query");
  return TreeInspector().inspect(statements.front());
}

}  // namespace strom::sql
