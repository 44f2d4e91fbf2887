#include "query/rewrite/column_spelling.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "query/query_errors.h"
#include "query/rewrite/token_reader.h"

namespace strom::query {

namespace {

// Without quotes, these keywords are never the name of a column.
constexpr std::string_view kReservedWords =
    " ALL AND ANY ARRAY AS ASC AT BY CASE CREATE CROSS DEFAULT DESC DISTINCT ELSE END EXCEPT FALSE FOR FROM "
    "FULL GROUP HAVING IN INNER INTO IS JOIN LEFT LIKE LIMIT NOT NULL OFFSET ON OR ORDER OUTER QUALIFY RIGHT "
    "SELECT TABLE THEN TO TRUE UNION USING WHEN WHERE WINDOW WITH ";

// Columns, or fields of one ROW, whose names differ only in case.
struct Namesakes {
  std::optional<std::string> row;  // This names the column or field that has them as its fields.
  std::vector<std::string> names = {};
  std::vector<std::string> sql_names = {};

  bool misreads(const std::string& written) const {
    return written != names.front() && same_name(written, names.front());
  }
};

void find_field_namesakes(const std::string& name, const model::DataType& type,
                          std::vector<Namesakes>& found);

template <class Member>
void find_namesakes(const std::optional<std::string>& row, const std::vector<Member>& members,
                    std::vector<Namesakes>& found) {
  for (const Member& member : members) find_field_namesakes(member.name, member.type, found);
  const std::vector<std::string> sql_names = sql_column_names(members);
  if (std::ranges::equal(sql_names, members, {}, {}, &Member::name)) return;
  std::map<std::string, Namesakes> groups;
  for (size_t i = 0; i < members.size(); ++i) {
    Namesakes& group = groups.try_emplace(upper_case(members[i].name), Namesakes{row}).first->second;
    group.names.push_back(members[i].name);
    group.sql_names.push_back(quoted_name(sql_names[i]));
  }
  for (auto& [upper, group] : groups) {
    if (group.names.size() > 1) found.push_back(std::move(group));
  }
}

void find_field_namesakes(const std::string& name, const model::DataType& type,
                          std::vector<Namesakes>& found) {
  for (const model::DataType& child : type.children) find_field_namesakes("", child, found);
  find_namesakes(name, type.fields, found);
}

class SpellingCheck {
 public:
  SpellingCheck(const SqlTokens& tokens, const SqlOutline& outline, const SpelledTable& table,
                std::vector<Namesakes> groups)
      : in_(tokens), size_(tokens.size()), table_(table), groups_(std::move(groups)) {
    for (const QueryBlock& block : outline.blocks) {
      for (const NamedTable& named : block.tables) {
        table_names_.insert(named.name.range.begin);
        if (!named.alias.empty()) table_names_.insert(named.alias.begin);
        const bool is_other = !named.is_cte && table.is_other_table(named.name.parts);
        binds_other_.try_emplace(upper_case(named.binding), true).first->second &= is_other;
      }
    }
  }

  Status run() const {
    for (size_t i = 0; i < size_;) {
      const WrittenName name = in_.qualified_name(i);
      if (!name.parts.empty() && may_be_reference(name)) STROM_TRY(check(name));
      i = std::max(i + 1, name.range.end);
    }
    return {};
  }

 private:
  // Rules out tables, labels, types and keywords, and strings other than those in r['x'] and f(r, 'x').
  bool may_be_reference(const WrittenName& name) const {
    const size_t i = name.range.begin;
    if (in_.is_kind(i, SqlToken::Kind::kString))
      return in_.word(i - 1) == "[" || (in_.word(i - 1) == "," && is_row(i - 2));
    if (table_names_.contains(i) || in_.is(i - 1, {"AS", "::"})) return false;
    return !kReservedWords.contains(fmt::format(" {} ", in_.word(i))) &&
           !(in_.is(i, {"DATE", "TIME", "TIMESTAMP", "INTERVAL"}) &&
             (in_.is_kind(i + 1, SqlToken::Kind::kString) || in_.word(i + 1) == "=>"));
  }

  bool is_row_of(size_t i, const Namesakes& group) const {
    return group.row && in_.is_name(i) && same_name(in_.name(i), *group.row);
  }

  bool is_row(size_t i) const {
    return std::ranges::any_of(groups_, [&](const Namesakes& group) { return is_row_of(i, group); });
  }

  Status check(const WrittenName& name) const {
    const auto [begin, end] = name.range;
    const bool has_star = in_.word(end) == ".";
    const bool is_member = in_.word(begin - 1) == "." || in_.is_kind(begin, SqlToken::Kind::kString);
    std::span<const std::string> parts = name.parts;
    if (in_.word(end) == "(") parts = parts.first(parts.size() - 1);  // The last part is a function.
    const auto table = binds_other_.find(upper_case(name.parts.front()));
    const bool qualified = !is_member && table != binds_other_.end() && (parts.size() > 1 || has_star);
    if (qualified && table->second) return {};
    if (qualified) parts = parts.subspan(1);
    // DuckDB expands a ROW by the names of its fields.
    const bool expands = has_star || (in_.word(begin - 2) == "UNNEST" && in_.word(begin - 1) == "(");
    for (const Namesakes& group : groups_) {
      for (size_t i = 0; i < parts.size(); ++i) {
        const bool applies = group.row ? is_member || i > 0 : !is_member && (i == 0 || !qualified);
        if (applies && group.misreads(parts[i])) return refusal(parts[i], group);
      }
      if (expands && !parts.empty() && is_row_of(end - 1, group)) return refusal(group.names[1], group);
    }
    return {};
  }

  Error refusal(const std::string& written, const Namesakes& group) const {
    return make_error(kQueryInvalid, "{} is ambiguous: the {} {} of {} differ only in case; {}",
                      excerpt(written), group.row ? "fields" : "columns", fmt::join(group.names, " and "),
                      table_.name,
                      group.row ? "select the whole column"
                                : fmt::format("write them as {}", fmt::join(group.sql_names, " and ")));
  }

  const TokenReader in_;
  const size_t size_;
  const SpelledTable& table_;
  const std::vector<Namesakes> groups_;
  std::set<size_t> table_names_;  // These are the positions at which tables and their aliases start.
  // For each table name or alias in upper case, this tells whether it stands only for other tables.
  std::map<std::string, bool> binds_other_;
};

}  // namespace

Status check_column_spelling(const SqlTokens& statement, const SpelledTable& table) {
  std::vector<Namesakes> groups;
  find_namesakes(std::nullopt, table.columns, groups);
  if (groups.empty()) return {};
  return SpellingCheck(statement, STROM_TRY(outline_of(statement)), table, std::move(groups)).run();
}

}  // namespace strom::query
