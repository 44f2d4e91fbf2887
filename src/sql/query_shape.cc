#include "sql/query_shape.h"

#include <map>
#include <set>

#include "base/parse_integer.h"
#include "base/strings.h"
#include "sql/tree_node.h"

namespace strom::sql {

namespace {

constexpr int64_t kMaxTopRows = 10'000;

struct ScopeTable {
  std::string alias;
  Mention mention;
  std::vector<std::string> columns;
};
using Scope = std::vector<ScopeTable>;

bool has_only_members(const TreeNode& node, std::initializer_list<std::string_view> names) {
  for (auto member = node.begin(); member != node.end(); ++member) {
    if (!member.key().starts_with("query_location") && std::ranges::count(names, member.key()) == 0)
      return false;
  }
  return true;
}

bool any_node(const TreeNode& node, const std::function<bool(const TreeNode&)>& test) {
  if (!node.is_structured()) return false;
  return (node.is_object() && test(node)) ||
         std::any_of(node.begin(), node.end(), [&](const TreeNode& child) { return any_node(child, test); });
}

class ShapeFinder {
 public:
  explicit ShapeFinder(const ShapeContext& context) : context_(context) {}

  QueryShape find(const TreeNode& root) && {
    any_node(root, [this](const TreeNode& node) {
      for (const TreeNode& cte : tree_member(tree_member(node, "cte_map"), "map"))
        ctes_.insert(to_lower(tree_text(cte, "key")));
      ctes_.insert(to_lower(tree_text(node, "cte_name")));
      if (tree_text(node, "type") == "BASE_TABLE") ++mentions_[to_lower(tree_text(node, "table_name"))];
      // DuckDB does not bind a common table expression that nothing uses.
      any_node(tree_member(node, "cte_map"), [this](const TreeNode& inner) {
        in_ctes_.insert(&inner);
        return false;
      });
      return false;
    });
    any_node(root, [this](const TreeNode& node) {
      if (tree_text(node, "type") == "SELECT_NODE" && !node.contains("sample") && !in_ctes_.contains(&node))
        add_select(node);
      return false;
    });
    if (tree_text(root, "type") == "SELECT_NODE") {
      shape_.top = top_of(root);
      shape_.is_count = is_count(root);
    }
    return std::move(shape_);
  }

 private:
  // Returns nothing unless it is a table's name with at most an alias.
  static SqlName plain_name(const TreeNode& from) {
    if (tree_text(from, "type") != "BASE_TABLE" ||
        !has_only_members(from,
                          {"type", "alias", "catalog_name", "schema_name", "table_name", "qualified_name"}))
      return {};
    return tree_name(tree_member(tree_member(from, "qualified_name"), "path"));
  }

  void list_joined(const TreeNode& from) {
    if (tree_text(from, "type") != "JOIN") return joined_[plain_name(from)].push_back(&from);
    list_joined(tree_member(from, "left"));
    list_joined(tree_member(from, "right"));
  }

  Scope base_table(const TreeNode& from) const {
    const SqlName name = plain_name(from);
    if (name.empty() || ctes_.contains(to_lower(name.back()))) return {};
    const size_t count = mentions_.at(to_lower(tree_text(from, "table_name")));
    size_t number = 0;
    if (count > 1) {
      const auto all = joined_.find(name);
      if (all == joined_.end() || all->second.size() != count) return {};
      number = static_cast<size_t>(std::ranges::find(all->second, &from) - all->second.begin());
    }
    auto table = context_.table(name, count);
    if (!table) return {};
    return {{from.contains("alias") ? tree_text(from, "alias") : name.back(),
             {table->path, number, count},
             std::move(table->columns)}};
  }

  std::optional<ShapeColumn> resolve(const Scope& scope, const SqlName& name) const {
    // USING merges the columns of both sides under one name.
    if (name.empty() || name.size() > 2 || (name.size() == 1 && has_merged_columns_)) return std::nullopt;
    for (const auto& [alias, mention, columns] : scope) {
      if (name.size() == 2 && !equal_ignoring_case(alias, name.front())) continue;
      for (size_t i = 0; i < columns.size(); ++i) {
        if (equal_ignoring_case(columns[i], name.back())) return ShapeColumn{mention, i};
      }
    }
    return std::nullopt;
  }

  static SqlName column_name(const TreeNode& expression) {
    return tree_text(expression, "class") == "COLUMN_REF" ? tree_name(tree_member(expression, "column_names"))
                                                          : SqlName();
  }

  void link(const std::optional<ShapeColumn>& target, const std::optional<ShapeColumn>& source,
            const Scope& filtered) {
    const auto is_target = [&](const ScopeTable& one) { return one.mention == target->of; };
    if (target && source && target->of != source->of && std::ranges::any_of(filtered, is_target))
      shape_.links.push_back({*target, *source});
  }

  // The rows of `filtered` matter only if they meet the condition.
  void add_condition(const TreeNode& condition, const Scope& scope, const Scope& filtered) {
    const std::string type = tree_text(condition, "type");
    if (type == "CONJUNCTION_AND") {
      for (const TreeNode& part : tree_member(condition, "children")) add_condition(part, scope, filtered);
    } else if (type == "COMPARE_EQUAL") {
      const auto left = resolve(scope, column_name(tree_member(condition, "left")));
      const auto right = resolve(scope, column_name(tree_member(condition, "right")));
      link(left, right, filtered);
      link(right, left, filtered);
    } else if (type == "SUBQUERY" && tree_text(condition, "subquery_type") == "ANY" &&
               tree_text(condition, "comparison_type") == "COMPARE_EQUAL") {
      const TreeNode& inner = tree_member(tree_member(condition, "subquery"), "node");
      const TreeNode& list = tree_member(inner, "select_list");
      if (tree_text(inner, "type") != "SELECT_NODE" || list.size() != 1) return;
      link(resolve(scope, column_name(tree_member(condition, "child"))),
           resolve(base_table(tree_member(inner, "from_table")), column_name(list.front())), filtered);
    }
  }

  // Returns the tables whose columns are visible, and whose rows join independently of each other.
  Scope add_from(const TreeNode& from) {
    if (tree_text(from, "type") != "JOIN") return base_table(from);
    const std::string kind = tree_text(from, "ref_type");
    const std::string type = tree_text(from, "join_type");
    if ((kind != "REGULAR" && kind != "CROSS") || from.contains("sample") || from.contains("alias"))
      return {};
    Scope left = add_from(tree_member(from, "left"));
    const Scope right = add_from(tree_member(from, "right"));
    Scope both = left;
    both.insert(both.end(), right.begin(), right.end());
    const Scope filtered = type == "INNER" || type == "SEMI" ? both
                           : type == "LEFT"                  ? right
                           : type == "RIGHT"                 ? left
                                                             : Scope();
    add_condition(tree_member(from, "condition"), both, filtered);
    const bool joins_tables =
        !base_table(tree_member(from, "left")).empty() && !base_table(tree_member(from, "right")).empty();
    for (const std::string& name : joins_tables ? tree_name(tree_member(from, "using_columns")) : SqlName()) {
      const auto first = resolve(left, {left.front().alias, name});
      const auto second = resolve(right, {right.front().alias, name});
      link(first, second, filtered);
      link(second, first, filtered);
    }
    if (type == "SEMI" || type == "ANTI") return left;
    return type == "INNER" || type == "LEFT" || type == "RIGHT" || type == "FULL" ? both : Scope();
  }

  void add_select(const TreeNode& select) {
    const TreeNode& from = tree_member(select, "from_table");
    has_merged_columns_ = any_node(from, [](const TreeNode& node) {
      return node.contains("using_columns") || tree_text(node, "ref_type") == "NATURAL";
    });
    list_joined(from);
    const Scope scope = add_from(from);
    add_condition(tree_member(select, "where_clause"), scope, scope);
    has_merged_columns_ = false;
    joined_.clear();
  }

  std::optional<int64_t> integer_of(const TreeNode& expression) const {
    const std::string kind = tree_text(expression, "class");
    if (kind == "CAST") return integer_of(tree_member(expression, "child"));
    if (kind == "PARAMETER") return context_.integer_parameter(tree_text(expression, "identifier"));
    return kind == "CONSTANT" ? parse_integer<int64_t>(tree_text(tree_member(expression, "literal"), "text"))
                              : std::nullopt;
  }

  // In ORDER BY, a name or a number means a column of the result, if there is one.
  std::optional<ShapeColumn> sorted_column(const TreeNode& key, const TreeNode& list,
                                           const Scope& scope) const {
    const SqlName name = column_name(key);
    const bool is_number = tree_text(tree_member(key, "literal"), "kind") == "INTEGER";
    const TreeNode* chosen = nullptr;
    int64_t number = 0;
    bool has_namesake = false;
    for (const TreeNode& item : list) {
      const bool is_star =
          any_node(item, [](const TreeNode& node) { return tree_text(node, "class") == "STAR"; });
      if (is_star && (is_number || !has_only_members(item, {"class", "type", "relation_name", "columns"}) ||
                      tree_member(item, "columns") == true))
        return std::nullopt;
      // A star can also expand a struct.
      if (item.contains("relation_name") &&
          !equal_ignoring_case(tree_text(item, "relation_name"), scope.front().alias))
        return std::nullopt;
      const bool is_named =
          is_number ? integer_of(key) == ++number
                    : name.size() == 1 && equal_ignoring_case(tree_text(item, "alias"), name.front());
      if (name.size() == 1 && !item.contains("alias") && !column_name(item).empty())
        has_namesake = has_namesake || equal_ignoring_case(column_name(item).back(), name.front());
      if (is_named && std::exchange(chosen, &item) != nullptr) return std::nullopt;
      // An item without an alias, such as a field of a struct, may get this name too.
      if (name.size() == 1 && !is_star && !item.contains("alias") && !resolve(scope, column_name(item)))
        return std::nullopt;
    }
    if (chosen != nullptr && has_namesake) return std::nullopt;
    return resolve(scope, chosen != nullptr ? column_name(*chosen) : name);
  }

  std::optional<TopShape> top_of(const TreeNode& select) const {
    const Scope scope = base_table(tree_member(select, "from_table"));
    const TreeNode& modifiers = tree_member(select, "modifiers");
    // These see other rows, add columns, or have effects that a second run would repeat.
    const auto prevents_bound = [this](const TreeNode& node) {
      const std::string function = to_lower(tree_text(node, "function_name"));
      return tree_text(node, "class") == "WINDOW" || tree_text(node, "type").ends_with("_QUERY_NODE") ||
             function == "unnest" || function == "unlist" || function == "nextval" ||
             context_.is_macro(function);
    };
    if (scope.empty() || !context_.has_default_order ||
        tree_text(select, "aggregate_handling") != "STANDARD_HANDLING" ||
        !has_only_members(select, {"type", "modifiers", "cte_map", "select_list", "from_table",
                                   "where_clause", "aggregate_handling"}) ||
        modifiers.size() != 2 || tree_text(modifiers[0], "type") != "ORDER_MODIFIER" ||
        tree_text(modifiers[1], "limit_type") != "ROW_COUNT" || tree_member(modifiers[0], "orders").empty() ||
        any_node(select, prevents_bound))
      return std::nullopt;
    const TreeNode& order = tree_member(modifiers[0], "orders").front();
    const auto column =
        sorted_column(tree_member(order, "expression"), tree_member(select, "select_list"), scope);
    const auto limit = integer_of(tree_member(modifiers[1], "limit"));
    const auto offset = modifiers[1].contains("offset") ? integer_of(tree_member(modifiers[1], "offset")) : 0;
    if (!column || limit < 1 || limit > kMaxTopRows || offset < 0 || offset > INT32_MAX) return std::nullopt;
    return TopShape{*column, tree_text(order, "type") == "DESCENDING",
                    tree_text(order, "null_order").ends_with("FIRST"), *limit, *offset};
  }

  bool is_count(const TreeNode& select) const {
    const TreeNode& list = tree_member(select, "select_list");
    if (list.size() != 1 || tree_text(list[0], "function_name") != "count_star") return false;
    return tree_text(list[0], "class") == "FUNCTION" && !list[0].contains("filter") &&
           tree_member(list[0], "export_state") != true && mentions_.size() == 1 &&
           !context_.is_macro("count_star") &&
           has_only_members(select, {"type", "cte_map", "select_list", "from_table", "aggregate_handling"}) &&
           tree_member(select, "cte_map").empty() && !base_table(tree_member(select, "from_table")).empty();
  }

  const ShapeContext& context_;
  std::set<std::string> ctes_;  // of all scopes
  std::set<const TreeNode*> in_ctes_;
  std::map<std::string, size_t> mentions_;                  // by table name
  std::map<SqlName, std::vector<const TreeNode*>> joined_;  // the tables of the current FROM clause
  bool has_merged_columns_ = false;
  QueryShape shape_;
};

}  // namespace

QueryShape find_query_shape(std::string_view json, const ShapeContext& context) {
  TreeNode document;
  if (json::parse_into(document, json, {})) return {};
  const TreeNode& statements = tree_member(document, "statements");
  if (!statements.is_array() || statements.size() != 1) return {};
  return ShapeFinder(context).find(tree_member(statements.front(), "node"));
}

}  // namespace strom::sql
