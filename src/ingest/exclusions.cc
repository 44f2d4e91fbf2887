#include "ingest/exclusions.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/strings.h"

namespace strom::ingest {

namespace {

using NameHashes = std::vector<uint32_t>;

uint32_t hash_of_name(std::string_view name) { return crc32c(as_bytes(to_lower(name))); }

NameHashes hashes_of(const SourceTable& table) {
  NameHashes hashes;
  for (const SourceColumn& column : table.columns) hashes.push_back(hash_of_name(column.name));
  return hashes;
}

// Returns the size if the name is absent.
size_t place_of(const NameHashes& names, uint32_t name) {
  return static_cast<size_t>(std::ranges::find(names, name) - names.begin());
}

// Returns the columns of `now` that column `secret` of `before` may have been renamed to. A rename keeps a
// column's place, unless the statement also moves it.
std::vector<size_t> possible_successors(const NameHashes& before, size_t secret, const NameHashes& now) {
  const size_t kept = place_of(now, before[secret]);
  const auto was_at = [&](size_t i) { return place_of(before, now[i]); };
  if (kept < now.size() && kept != secret && now.size() == before.size()) {
    NameHashes swapped = before;
    std::swap(swapped[secret], swapped[kept]);
    if (swapped == now) return {secret};
  }
  // A new name in its place is enough if the others are as they were, and its own name was added at the end.
  if (kept >= before.size() && secret < now.size() && kept < now.size()) {
    NameHashes renamed = before;
    renamed[secret] = now[secret];
    if (std::ranges::mismatch(renamed, now).in1 == renamed.end()) return {secret};
  }
  size_t gap = 0;  // It follows the last column that preceded the secret one.
  for (size_t i = 0; i < kept; ++i) {
    if (was_at(i) < secret) gap = i + 1;
  }
  size_t appended = now.size();  // New names at the end cast no suspicion on the columns before them.
  while (appended > 0 && was_at(appended - 1) == before.size()) --appended;
  std::vector<size_t> suspects;
  for (size_t i = 0; i < now.size(); ++i) {
    const size_t was = was_at(i);
    bool suspect = false;
    if (kept < now.size()) {
      suspect = was == before.size() ? i >= gap && i < kept : (was < secret) != (i < kept);
    } else if (was == before.size()) {
      suspect = true;
    } else {
      // Another column may have given up this name, which then has moved, or precedes that column's new name.
      suspect = was < secret ? i > was && i + 1 == gap
                             : i == gap && i + 1 < appended && was_at(i + 1) == before.size();
      for (size_t j = 0; j < now.size() && !suspect; ++j)
        suspect = was_at(j) < before.size() && (was_at(j) < was) != (j < i);
    }
    if (suspect) suspects.push_back(i);
  }
  return suspects;
}

bool has_own_type(const model::PipelineRules& rules, const SourceName& table, const std::string& column) {
  return std::ranges::any_of(rules.rules, [&](const model::TableRule& rule) {
    return rule.type && names_one_column(rule) && rule.matches(in_rules(table), column);
  });
}

bool same_origin(const HiddenColumn& a, const HiddenColumn& b) {
  return equal_ignoring_case(a.origin, b.origin) && a.origin_table == b.origin_table;
}

void add_hidden(std::vector<HiddenColumn>& hidden, HiddenColumn column) {
  for (HiddenColumn& known : hidden) {
    if (!same_origin(known, column) || !equal_ignoring_case(known.name, column.name)) continue;
    if (known.id == 0) {
      known.id = column.id;
      known.last_index = column.last_index;
    }
    if (column.id != 0 && known.id != column.id) continue;
    known.certain = known.certain || column.certain;
    return;
  }
  hidden.push_back(std::move(column));
}

// Returns the entry for a column that has, or may have, the values of `earlier`.
HiddenColumn successor_of(HiddenColumn earlier, const SourceColumn& column) {
  earlier.name = column.name;
  earlier.id = column.id;
  earlier.last_index = std::max(column.id - 1, 0);
  return earlier;
}

void add_excluded(std::vector<HiddenColumn>& hidden, const SourceTable& table,
                  const model::PipelineRules& rules) {
  for (const SourceColumn& column : table.columns) {
    if (rules.excludes(in_rules(table.name), column.name))
      add_hidden(hidden, successor_of({column.name, column.name, table.name}, column));
  }
}

void add_suspects(std::vector<HiddenColumn>& hidden, HiddenColumn secret, const NameHashes& before,
                  const SourceTable& table, const model::PipelineRules& rules) {
  const size_t place = place_of(before, hash_of_name(secret.name));
  if (place == before.size()) return;
  const std::vector<size_t> suspects = possible_successors(before, place, hashes_of(table));
  for (const size_t i : suspects) {
    // The log has already told the new name.
    const auto explains = [&](const HiddenColumn& known) {
      return known.certain && same_origin(known, secret) && known.name == table.columns[i].name &&
             known.name != known.origin && place_of(before, hash_of_name(known.name)) == before.size();
    };
    if (std::ranges::any_of(hidden, explains)) return;
  }
  secret.certain = false;
  for (const size_t i : suspects) {
    const SourceColumn& column = table.columns[i];
    if (std::ranges::count(table.key, i) > 0 && place_of(before, hash_of_name(column.name)) < before.size())
      continue;
    secret.typed = has_own_type(rules, table.name, column.name);
    add_hidden(hidden, successor_of(secret, column));
  }
}

void remove_duplicates(std::vector<HiddenColumn>& hidden) {
  for (HiddenColumn& column : std::exchange(hidden, {})) add_hidden(hidden, std::move(column));
}

// Removes the entries whose rule is gone, and those that the user has asked for. Returns whether there were
// any.
bool release_hidden(std::vector<HiddenColumn>& hidden, const SourceName& table,
                    const model::PipelineRules& rules) {
  bool released = std::erase_if(hidden, [&](const HiddenColumn& column) {
                    return !rules.excludes(in_rules(column.origin_table), column.origin);
                  }) > 0;
  for (HiddenColumn& column : hidden) {
    if (column.name.empty() || rules.excludes(in_rules(table), column.name)) continue;
    if (!has_own_type(rules, table, column.name)) {
      column.typed = false;
    } else if (!column.typed) {
      column = {"", column.origin, column.origin_table};  // has_seen() still needs the origin.
      released = true;
    }
  }
  return released;
}

}  // namespace

bool names_one_column(const model::TableRule& rule) {
  return !rule.table.contains('*') && !rule.column.contains('*');
}

void Exclusions::recall(const SourceTable& mirrored, const model::PipelineRules& rules) {
  const bool first = hidden.empty();
  SourceTable table = mirrored;
  if (!first && table.id != table_id) {
    for (SourceColumn& column : table.columns) column.id = 0;
  }
  add_excluded(hidden, table, rules);
  if (!first || hidden.empty()) return;
  table_id = table.id;
  layout = hashes_of(table);
}

bool Exclusions::follow(const SourceTable& table, const model::PipelineRules& rules) {
  const bool released = release_hidden(hidden, table.name, rules);
  for (HiddenColumn& column : hidden) {
    if (table.id != table_id) column.id = column.last_index = 0;
    const auto now = std::ranges::find(table.columns, column.id, &SourceColumn::id);
    if (column.id == 0 || now == table.columns.end() || now->name == column.name) continue;
    column.name = now->name;
    column.typed = has_own_type(rules, table.name, column.name);
  }
  for (const HiddenColumn& column : std::vector(hidden)) {
    if (column.id == 0) add_suspects(hidden, column, layout, table, rules);
    for (const SourceColumn& now : table.columns) {
      if (equal_ignoring_case(now.name, column.name)) add_hidden(hidden, successor_of(column, now));
    }
  }
  add_excluded(hidden, table, rules);
  remove_duplicates(hidden);
  table_id = hidden.empty() ? "" : table.id;
  layout = hidden.empty() ? NameHashes() : hashes_of(table);
  const bool was_unmatched = !std::exchange(unmatched, "").empty();
  for (const model::TableRule& rule : rules.rules) {
    if (rule.flag == model::pipeline_setting::kExcludeColumns && names_one_column(rule) &&
        rule.matches(in_rules(table.name)) && !has_seen(rule))
      unmatched = rule.text;
  }
  return released || (was_unmatched && unmatched.empty());
}

void Exclusions::rename(const SourceName& table, const std::vector<ColumnRename>& renames,
                        const model::PipelineRules& rules) {
  for (const ColumnRename& rename : renames) {
    if (rules.excludes(in_rules(table), rename.from)) add_hidden(hidden, {rename.from, rename.from, table});
  }
  for (HiddenColumn& column : std::vector(hidden)) {
    for (const ColumnRename& rename : renames) {
      if (!equal_ignoring_case(column.name, rename.from)) continue;
      const auto is_suspect = [&](const HiddenColumn& other) {
        return !other.certain && same_origin(other, column);
      };
      // If the catalog was read first, this tells which of the suspects it is.
      if (const HiddenColumn* known = find(rename.to);
          column.certain && known != nullptr && is_suspect(*known) &&
          place_of(layout, hash_of_name(rename.to)) < layout.size())
        std::erase_if(hidden, is_suspect);
      column.typed = has_own_type(rules, table, rename.to);
      add_hidden(hidden, successor_of(column, {rename.to, {}}));
    }
  }
}

bool Exclusions::notice(const SourceTable& logged, const SourceTable& catalog,
                        const model::PipelineRules& rules) {
  const size_t known = hidden.size();
  for (const SourceColumn& column : logged.columns) {
    const HiddenColumn secret{column.name, column.name, catalog.name};
    if (!rules.excludes(in_rules(catalog.name), column.name) ||
        std::ranges::any_of(hidden, [&](const HiddenColumn& other) { return same_origin(other, secret); }))
      continue;
    hidden.push_back(secret);
    add_suspects(hidden, secret, hashes_of(logged), catalog, rules);
  }
  return hidden.size() > known;
}

void Exclusions::settle(const SourceTable& catalog) {
  for (HiddenColumn& column : hidden) {
    const auto now = std::ranges::find(catalog.columns, column.id, &SourceColumn::id);
    if (now == catalog.columns.end()) column.id = 0;
    column.last_index = column.id == 0 ? 0 : static_cast<int32_t>(now - catalog.columns.begin());
  }
  remove_duplicates(hidden);
}

bool Exclusions::resembles(const SourceTable& table, bool related) const {
  if (hidden.empty()) return false;
  size_t shared = 0;
  for (const SourceColumn& column : table.columns) {
    if (place_of(layout, hash_of_name(column.name)) < layout.size()) ++shared;
  }
  const bool has_hidden = std::ranges::any_of(
      table.columns, [this](const SourceColumn& column) { return find(column.name) != nullptr; });
  return related ? has_hidden || shared * 2 > layout.size() : has_hidden && shared >= layout.size();
}

bool Exclusions::has_seen(const model::TableRule& rule) const {
  return std::ranges::any_of(hidden, [&](const HiddenColumn& column) {
    return rule.matches(in_rules(column.origin_table), column.origin);
  });
}

const HiddenColumn* Exclusions::find(std::string_view name) const {
  const auto found = std::ranges::find_if(
      hidden, [&](const HiddenColumn& column) { return equal_ignoring_case(column.name, name); });
  return found == hidden.end() ? nullptr : &*found;
}

SourceTable Exclusions::visible(SourceTable table) const {
  if (empty()) return table;
  std::vector<SourceColumn> columns = std::exchange(table.columns, {});
  const std::vector<size_t> key = table.key;
  for (size_t i = 0; i < columns.size(); ++i) {
    const bool is_hidden = find(columns[i].name) != nullptr;
    const auto in_key = std::ranges::find(key, i);
    if (in_key != key.end()) {
      table.key[static_cast<size_t>(in_key - key.begin())] = table.columns.size();
      if (is_hidden) {
        table.problem = fmt::format(
            "column '{}' of {} is excluded, but is part of its key; change --exclude-columns, or leave the "
            "table out with --exclude",
            columns[i].name, table.name.to_string());
      }
    } else if (is_hidden || !unmatched.empty()) {
      continue;
    }
    table.columns.push_back(std::move(columns[i]));
  }
  if (table.columns.empty() && table.append_only)
    table.problem = fmt::format("--exclude-columns leaves no column of {}", table.name.to_string());
  return table;
}

bool Exclusions::hides(const SourceTable& logged, size_t column, const SourceTable& catalog) const {
  // Columns with IDs never pass each other, so an index only falls, and by the columns dropped before it.
  const auto may_be = [&](const HiddenColumn& secret) {
    const auto precedes = [&](const SourceColumn& other) { return other.id < secret.id; };
    return secret.id != 0 && std::cmp_less_equal(column, secret.last_index) &&
           std::cmp_greater_equal(column, std::ranges::count_if(catalog.columns, precedes));
  };
  return find(logged.columns[column].name) != nullptr || std::ranges::any_of(hidden, may_be);
}

}  // namespace strom::ingest
