#include "sql/rewrite/metadata_columns.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "sql/query_errors.h"

namespace strom::sql {

namespace {

std::optional<std::string_view> metadata_column(std::string_view name) {
  for (const std::string_view column : {"__bucket", "__offset", "__timestamp"}) {
    if (equal_ignoring_case(name, column)) return column;
  }
  return std::nullopt;
}

class MetadataFinder {
 public:
  MetadataFinder(const SqlOutline& outline, const TableLookup& lookup, MetadataOwner owner)
      : outline_(outline), lookup_(lookup), owner_(owner) {}

  Result<MetadataUse> find() && {
    for (const QueryBlock& block : outline_.blocks) {
      std::set<std::string_view> unqualified;
      for (const WrittenName& name : block.columns) {
        const std::optional<std::string_view> column = metadata_column(name.parts.back());
        if (!column) continue;
        if (name.parts.size() > 1) {
          STROM_TRY(add_qualified(&block, name.parts[name.parts.size() - 2], *column));
        } else if (unqualified.insert(*column).second) {
          STROM_TRY(add_unqualified(&block, *column));
        }
      }
    }
    return std::move(use_);
  }

 private:
  const QueryBlock* parent_of(const QueryBlock& block) const {
    return block.parent ? &outline_.blocks[*block.parent] : nullptr;
  }

  // Whether the table is the cluster's, and does not show the column anyway.
  Result<bool> hides(const NamedTable& table, std::string_view column) const {
    const ClusterTable* found = STROM_TRY(lookup_(table));
    const auto is_column = [&](const std::string& name) { return equal_ignoring_case(name, column); };
    return found != nullptr && std::ranges::none_of(found->columns, is_column);
  }

  Status add_qualified(const QueryBlock* block, const std::string& binding, std::string_view column) {
    for (; block != nullptr; block = parent_of(*block)) {
      for (const NamedTable& table : block->tables) {
        if (!equal_ignoring_case(table.binding, binding)) continue;
        if (STROM_TRY(hides(table, column))) use_.columns[&table].insert(column);
        return {};
      }
    }
    return {};
  }

  // Every candidate gets the column, so DuckDB reports a name that is ambiguous.
  Status add_unqualified(const QueryBlock* block, std::string_view column) {
    bool has_others = false;
    for (; block != nullptr; block = block->in_expression ? parent_of(*block) : nullptr) {
      std::vector<const NamedTable*> candidates;
      for (const NamedTable& table : block->tables) {
        if (STROM_TRY(hides(table, column))) candidates.push_back(&table);
      }
      has_others = has_others || block->has_other_sources || candidates.size() < block->tables.size();
      if (candidates.empty()) continue;
      use_.owner_matters = use_.owner_matters || has_others;
      if (has_others && (owner_ == MetadataOwner::kOtherSources || block->has_natural_join)) return {};
      for (const NamedTable* table : candidates) use_.columns[table].insert(column);
      return {};
    }
    return {};
  }

  const SqlOutline& outline_;
  const TableLookup& lookup_;
  const MetadataOwner owner_;
  MetadataUse use_;
};

// DuckDB refuses a column that is excluded twice.
bool is_excluded(const Star& star, const SqlTokens& tokens, const NamedTable& table,
                 std::string_view column) {
  for (size_t i = star.excluded.begin; i < star.excluded.end; ++i) {
    if (!equal_ignoring_case(tokens[i].name(), column)) continue;
    if (tokens[i - 1].word != "." || equal_ignoring_case(tokens[i - 2].name(), table.binding)) return true;
  }
  return false;
}

// Returns the comma-separated columns that the star must leave out in addition.
std::string hidden_from(const Star& star, const QueryBlock& block, const MetadataUse& use,
                        const SqlTokens& tokens) {
  std::vector<std::string> hidden;
  for (const NamedTable& table : block.tables) {
    const auto added = use.columns.find(&table);
    if (added == use.columns.end() || !table.in_star) continue;
    if (!star.qualifier.empty() && !equal_ignoring_case(star.qualifier, table.binding)) continue;
    for (const std::string_view column : added->second) {
      if (!is_excluded(star, tokens, table, column))
        hidden.push_back(fmt::format("{}.{}", quoted_name(table.binding), column));
    }
  }
  return fmt::to_string(fmt::join(hidden, ", "));
}

void exclude(const Star& star, const std::string& hidden, TextEdits& edits) {
  if (hidden.empty()) return;
  if (star.excluded.empty()) {
    edits.insert_after(star.position, fmt::format("EXCLUDE ({})", hidden));
  } else if (edits.tokens()[star.excluded.begin].word == "(") {
    edits.insert_after(star.excluded.begin, hidden + ",");
  } else {
    edits.insert_before(star.excluded.begin, fmt::format("({},", hidden));
    edits.insert_after(star.excluded.end - 1, ")");
  }
}

// COLUMNS(pattern) and COLUMNS(lambda) have no EXCLUDE, so they become filters of a star's names.
void exclude_from_filter(TokenRange filter, const std::string& hidden, TextEdits& edits) {
  const bool is_pattern = filter.end == filter.begin + 1;
  // Only a pattern can supply the groups of an alias such as "\1".
  const auto uses_group = [](const SqlToken& token) { return token.text.contains("\\1"); };
  if (is_pattern && std::ranges::any_of(edits.tokens(), uses_group)) return;
  edits.insert_before(filter.begin, fmt::format("list_filter(* EXCLUDE ({}), {}", hidden,
                                                is_pattern ? "lambda name: regexp_matches(name," : ""));
  edits.insert_before(filter.end, is_pattern ? "))" : ")");
}

Status require_hidable(const QueryBlock& block, const MetadataUse& use) {
  const auto has_metadata = [&](const NamedTable& table) { return use.columns.contains(&table); };
  if (std::ranges::none_of(block.tables, has_metadata)) return {};
  if (block.has_natural_join) {
    return make_error(
        kQueryInvalid,
        "a NATURAL JOIN would also compare __bucket, __offset or __timestamp; write JOIN … USING");
  }
  if (block.has_computed_filter) {
    return make_error(kQueryInvalid,
                      "a computed COLUMNS(…) could also match __bucket, __offset or __timestamp; write a "
                      "literal pattern, a lambda or a subquery");
  }
  if (block.is_aliased_join) {
    return make_error(kQueryInvalid,
                      "a join with an alias cannot use __bucket, __offset or __timestamp; write a subquery");
  }
  return {};
}

}  // namespace

Result<MetadataUse> find_metadata_use(const SqlOutline& outline, const TableLookup& lookup,
                                      MetadataOwner owner) {
  return MetadataFinder(outline, lookup, owner).find();
}

Status hide_metadata(const SqlOutline& outline, const MetadataUse& use, TextEdits& edits) {
  if (use.columns.empty()) return {};
  for (const QueryBlock& block : outline.blocks) {
    STROM_TRY(require_hidable(block, use));
    const std::string all = hidden_from(Star(), block, use, edits.tokens());
    if (all.empty()) continue;
    for (const Star& star : block.stars) exclude(star, hidden_from(star, block, use, edits.tokens()), edits);
    for (const TokenRange filter : block.column_filters) exclude_from_filter(filter, all, edits);
    if (block.implicit_star)
      edits.insert_after(*block.implicit_star - 1, fmt::format("SELECT * EXCLUDE ({})", all));
  }
  return {};
}

}  // namespace strom::sql
