#include "sql/rewrite/column_spelling.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "sql/query_errors.h"
#include "sql/rewrite/token_reader.h"

namespace strom::sql {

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
  std::string column = {};  // This is the table's column that contains the fields.

  bool misreads(const std::string& written) const {
    return written != names.front() && equal_ignoring_case(written, names.front());
  }
};

void find_field_namesakes(const std::string& name, const model::DataType& type,
                          std::vector<Namesakes>& found);

template <class Member>
void find_namesakes(const std::optional<std::string>& row, const std::vector<Member>& members,
                    std::vector<Namesakes>& found) {
  for (const Member& member : members) {
    const size_t known = found.size();
    find_field_namesakes(member.name, member.type, found);
    for (size_t i = known; i < found.size(); ++i) found[i].column = member.name;
  }
  const std::vector<std::string> sql_names = sql_column_names(members);
  if (std::ranges::equal(sql_names, members, {}, {}, &Member::name)) return;
  std::map<std::string, Namesakes> groups;
  for (size_t i = 0; i < members.size(); ++i) {
    Namesakes& group = groups.try_emplace(to_upper(members[i].name), Namesakes{row}).first->second;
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
      : tokens_(tokens), in_(tokens), table_(table), groups_(std::move(groups)) {
    find_places();
    for (const QueryBlock& block : outline.blocks) {
      add_tables(block);
      has_other_sources_ = has_other_sources_ || block.has_other_sources ||
                           std::ranges::any_of(block.tables, &NamedTable::is_cte);
    }
  }

  Status run() const {
    for (size_t i = 0; i < tokens_.size();) {
      const WrittenName name = in_.qualified_name(i);
      if (!name.parts.empty() && may_be_reference(i)) STROM_TRY(check(name));
      if (in_.word(i) == "NATURAL" || (in_.word(i) == "BY" && in_.is(i - 1, {"UNION", "ALL", "DISTINCT"}))) {
        STROM_TRY(check_matching_by_name());
        if (has_other_sources_) warn_of("matching by name with a subquery or a file");
      }
      if (computes_name(i)) warn_of("a computed name");
      if (!name.parts.empty() && in_.word(name.range.end) == "(" &&
          table_.macros.contains(to_lower(name.parts.back())))
        warn_of(fmt::format("macro {}", excerpt(name.parts.back())));
      i = std::max(i + 1, name.range.end);
    }
    return {};
  }

 private:
  struct Place {
    size_t bracket = SIZE_MAX;  // This is the innermost open bracket. A closing one still belongs to it.
    size_t select = 0;          // This is where the innermost subquery or operand of a set operation starts.
  };

  void find_places() {
    std::vector<Place> open(1);
    for (size_t i = 0; i < tokens_.size(); ++i) {
      if (in_.is(i, {"UNION", "INTERSECT", "EXCEPT"})) open.back().select = i + 1;
      places_.push_back(open.back());
      if (in_.opens(i)) open.push_back({i, in_.holds_query(i) ? i + 1 : open.back().select});
      if (in_.is(i, {")", "]", "}"})) open.pop_back();
      if (!in_.holds_query(i)) continue;
      const size_t alias = in_.after(i) + (in_.word(in_.after(i)) == "AS" ? 1 : 0);
      if (in_.is_table_alias(alias)) binds_other_[to_upper(in_.name(alias))] = false;
    }
  }

  void add_tables(const QueryBlock& block) {
    bool only_others = !block.has_other_sources;
    std::vector<std::string> visible;
    for (const NamedTable& named : block.tables) {
      table_names_.insert(named.name.range.begin);
      if (!named.alias.empty()) table_names_.insert(named.alias.begin);
      const auto columns = named.is_cte ? std::vector<std::string>() : table_.other_columns(named.name.parts);
      binds_other_.try_emplace(to_upper(named.binding), true).first->second &= !columns.empty();
      only_others = only_others && !columns.empty() && in_.word(named.alias.end - 1) != ")";
      visible.insert(visible.end(), columns.begin(), columns.end());
    }
    other_columns_.insert(visible.begin(), visible.end());
    if (!only_others || block.is_aliased_join) return;
    for (const std::string& column : visible)
      resolved_elsewhere_.emplace(places_[block.tables.front().name.range.begin].select, to_upper(column));
  }

  // Returns the word before the bracket that encloses the token.
  std::string_view caller(size_t i) const {
    const size_t word = places_[i].bracket - 1;
    return word < tokens_.size() ? tokens_[word].word : std::string_view();
  }

  bool is_string(size_t i) const { return in_.is_kind(i, SqlToken::Kind::kString); }
  bool is_reserved(size_t i) const { return kReservedWords.contains(fmt::format(" {} ", in_.word(i))); }

  // Whether the token is the x of (r).x, r['x'] or struct_extract(r, 'x').
  bool is_member(size_t i) const {
    if (!is_string(i)) return in_.word(i - 1) == ".";
    const bool follows_value = in_.is(i - 2, {")", "]"}) || (in_.is_name(i - 2) && !is_reserved(i - 2));
    return (in_.word(i - 1) == "[" && follows_value) || caller(i) == "STRUCT_EXTRACT";
  }

  // Whether that member is taken from a whole row, which a table's name or alias stands for.
  bool is_member_of_table(size_t i) const {
    size_t owner = in_.word(i - 1) == "(" ? i - 4 : i - 2;
    while (in_.word(owner) == ")") --owner;
    const auto table = in_.is_name(owner) ? binds_other_.find(to_upper(in_.name(owner))) : binds_other_.end();
    return table != binds_other_.end() && !table->second;
  }

  // Whether the token introduces a label, an alias or a common table expression.
  bool is_definition(size_t i) const {
    if (in_.word(i - 1) == "AS") return caller(i) != "REPLACE";
    if (in_.word(i - 1) == ")") return caller(i - 1) != "ON" && caller(i - 1) != "OPERATOR";
    if (in_.word(i + 1) == "AS") return in_.is(i + 2, {"(", "NOT", "MATERIALIZED"});
    const bool follows_value = in_.is_kind(i - 1, SqlToken::Kind::kIdentifier) || is_string(i - 1);
    return follows_value && in_.is(i + 1, {",", "FROM"});
  }

  bool may_be_reference(size_t i) const {
    if (is_string(i)) {
      const size_t bracket = places_[i].bracket;
      return is_member(i) || in_.is(i - 1, {"EXCLUDE", "RENAME"}) ||
             (in_.is(bracket - 1, {"EXCLUDE", "RENAME", "USING"}) && in_.word(i - 1) != "AS") ||
             (in_.word(bracket) == "[" && caller(bracket) == "COLUMNS");
    }
    const bool is_type = in_.word(i - 1) == "::" || (in_.is(i, {"DATE", "TIME", "TIMESTAMP", "INTERVAL"}) &&
                                                     (is_string(i + 1) || in_.word(i + 1) == "=>"));
    return !is_type && !table_names_.contains(i) && !is_definition(i) && !is_reserved(i);
  }

  // Whether the name is expanded into the group's fields, which DuckDB does by their names.
  bool expands(const WrittenName& name, const Namesakes& group) const {
    const std::string_view next = in_.word(name.range.end);
    if (!group.row || (next != "." && caller(name.range.begin) != "UNNEST")) return false;
    const auto is_column = [&](const std::string& part) { return equal_ignoring_case(part, group.column); };
    return equal_ignoring_case(name.parts.back(), *group.row) ||
           (next != ")" && next != "." && std::ranges::any_of(name.parts, is_column));
  }

  Status check(const WrittenName& name) const {
    const auto [begin, end] = name.range;
    const bool member = is_member(begin);
    const std::string first = to_upper(name.parts.front());
    if (!member && name.parts.size() == 1 && resolved_elsewhere_.contains({places_[begin].select, first}))
      return {};
    std::span<const std::string> parts = name.parts;
    if (in_.word(end) == "(") parts = parts.first(parts.size() - 1);  // The last part is a function.
    const auto table = binds_other_.find(first);
    const bool qualified =
        !member && table != binds_other_.end() && (parts.size() > 1 || in_.word(end) == ".");
    if (qualified && table->second) return {};
    if (qualified) parts = parts.subspan(1);
    const bool may_be_column = !member || is_member_of_table(begin);
    for (const Namesakes& group : groups_) {
      for (size_t i = 0; i < parts.size(); ++i) {
        const bool applies = group.row ? member || i > 0 : may_be_column && (i == 0 || !qualified);
        if (applies && group.misreads(parts[i])) return refusal(parts[i], group);
      }
      if (!parts.empty() && expands(name, group)) return refusal(group.names[1], group);
    }
    return {};
  }

  // NATURAL JOIN and UNION BY NAME use the other tables' column names as if they had been written.
  Status check_matching_by_name() const {
    for (const Namesakes& group : groups_) {
      for (const std::string& column : other_columns_) {
        if (!group.row && group.misreads(column)) return refusal(column, group);
      }
    }
    return {};
  }

  // Whether the bracket at this token holds a name that is not written out.
  bool computes_name(size_t i) const {
    const bool is_subscript = in_.word(i) == "[" && (caller(i) == "COLUMNS" || groups_.front().row);
    const bool is_call = in_.word(i) == "(" && in_.is(i - 1, {"STRUCT_EXTRACT", "QUERY", "COLUMNS"});
    if (!is_subscript && !is_call) return false;
    for (size_t at = i + 1; at + 1 < in_.after(i); ++at) {
      if (in_.word(at) == "||" ||
          (in_.word(at) == "(" && in_.is_name(at - 1) && !in_.is(at - 1, {"EXCLUDE", "REPLACE", "RENAME"})))
        return true;
    }
    return false;
  }

  void warn_of(std::string_view cause) const {
    const Namesakes& group = groups_.front();
    table_.warn(fmt::format("the {} {} of {} differ only in case, and {} takes the first for either name{}",
                            group.row ? "fields" : "columns", fmt::join(group.names, " and "), table_.name,
                            cause, group.row ? "" : fmt::format("; the other is {}", group.sql_names[1])));
  }

  Error refusal(const std::string& written, const Namesakes& group) const {
    return make_error(kQueryInvalid, "{} is ambiguous: the {} {} of {} differ only in case; {}",
                      excerpt(written), group.row ? "fields" : "columns", fmt::join(group.names, " and "),
                      table_.name,
                      group.row ? "select the whole column"
                                : fmt::format("write them as {}", fmt::join(group.sql_names, " and ")));
  }

  const SqlTokens& tokens_;
  const TokenReader in_;
  const SpelledTable& table_;
  const std::vector<Namesakes> groups_;
  std::set<size_t> table_names_;  // These are the positions at which tables and their aliases start.
  // For each table name or alias in upper case, this tells whether it stands only for other tables.
  std::map<std::string, bool> binds_other_;
  std::vector<Place> places_;  // There is one for each token.
  std::set<std::string> other_columns_;
  bool has_other_sources_ = false;
  // These are the columns, in upper case, of each Place::select that reads only other tables.
  std::set<std::pair<size_t, std::string>> resolved_elsewhere_;
};

}  // namespace

Status check_column_spelling(const SqlTokens& statement, const SpelledTable& table) {
  std::vector<Namesakes> groups;
  find_namesakes(std::nullopt, table.columns, groups);
  if (groups.empty() || !TokenReader(statement).balanced()) return {};
  return SpellingCheck(statement, STROM_TRY(outline_of(statement)), table, std::move(groups)).run();
}

}  // namespace strom::sql
