#include "ingest/exclusions.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/strings.h"

namespace strom::ingest {

namespace {

using NameHashes = std::vector<uint32_t>;

// Beyond this many entries, a column is not suspected of being a second excluded one.
constexpr size_t kMaxRepeatedSuspects = 256;

// It says what happened to a table between two of its layouts.
enum class Interval : uint8_t {
  kObserved,  // No rename is expected that IDs or the log have not shown.
  kLogged,    // The first layout is from the log, and the table has IDs.
  kCopied,    // Another table, which has IDs of its own, took its place.
  kGap,       // Anything may have happened.
};

uint32_t hash_of_name(std::string_view name) { return crc32c(as_bytes(to_lower(name))); }

NameHashes hashes_of(const SourceTable& table) {
  NameHashes hashes;
  for (const SourceColumn& column : table.columns) hashes.push_back(hash_of_name(column.name));
  return hashes;
}

bool has_column_ids(const SourceTable& table) {
  return !table.columns.empty() && table.columns.front().id != 0;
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

// Returns the further suspects if renames may have gone unseen, so that the column may have a familiar name.
std::vector<size_t> disguised_successors(const NameHashes& before, size_t secret, const SourceTable& table,
                                         Interval interval) {
  const NameHashes now = hashes_of(table);
  const auto is_new = [&](size_t i) { return i < now.size() && place_of(before, now[i]) == before.size(); };
  size_t place = 0;
  for (size_t i = 0; i < now.size(); ++i) {
    if (place_of(before, now[i]) < secret) place = i + 1;
  }
  const bool is_absent = place_of(now, before[secret]) == now.size();
  const bool is_lost = is_absent && !is_new(place);
  // CREATE TABLE ... LIKE numbers the columns from 1, and a dropped column leaves its number unused.
  const auto copied_id = static_cast<int32_t>(secret + 1);
  const bool was_dropped = !now.empty() && table.columns.back().id > copied_id &&
                           std::ranges::count(table.columns, copied_id, &SourceColumn::id) == 0;
  std::vector<size_t> suspects;
  for (size_t i = 0; i < now.size(); ++i) {
    const int32_t id = table.columns[i].id;
    bool suspect = false;
    if (interval == Interval::kLogged) {
      // An index only falls, and is always below the ID.
      suspect = i <= secret && id >= copied_id && (is_lost || i + 1 >= place);
    } else if (interval == Interval::kCopied) {
      suspect = id == copied_id || (is_lost && !was_dropped && (i == place || i + 1 == place));
    } else if (interval == Interval::kGap) {
      suspect = is_new(i) || is_lost || (is_absent && secret + 1 == before.size() && i + 1 == place);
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

// Columns with IDs never pass each other, so an index only falls, and by the columns dropped before it.
bool may_have_index(const HiddenColumn& secret, size_t index, const SourceTable& catalog) {
  const auto precedes = [&](const SourceColumn& other) { return other.id < secret.id; };
  return secret.id != 0 && std::cmp_less_equal(index, secret.last_index) &&
         std::cmp_greater_equal(index, std::ranges::count_if(catalog.columns, precedes));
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

// Applies the rules for a former name of the table. A column that the user has released stays so.
void add_formerly_excluded(std::vector<HiddenColumn>& hidden, const SourceName& former,
                           const SourceColumn& column, const model::PipelineRules& rules) {
  const HiddenColumn secret{column.name, column.name, former};
  if (rules.excludes(in_rules(former), column.name) &&
      std::ranges::none_of(hidden, [&](const HiddenColumn& other) {
        return other.name.empty() && same_origin(other, secret);
      }))
    add_hidden(hidden, successor_of(secret, column));
}

void add_suspects(std::vector<HiddenColumn>& hidden, HiddenColumn secret, const NameHashes& before,
                  const SourceTable& table, const model::PipelineRules& rules, Interval interval) {
  const size_t place = place_of(before, hash_of_name(secret.name));
  if (place == before.size()) return;
  std::vector<size_t> suspects = possible_successors(before, place, hashes_of(table));
  for (const size_t i : suspects) {
    // The log has already told the new name.
    const auto explains = [&](const HiddenColumn& known) {
      return known.certain && same_origin(known, secret) && known.name == table.columns[i].name &&
             known.name != known.origin && place_of(before, hash_of_name(known.name)) == before.size();
    };
    if (interval == Interval::kObserved && std::ranges::any_of(hidden, explains)) return;
  }
  std::ranges::copy(disguised_successors(before, place, table, interval), std::back_inserter(suspects));
  secret.certain = false;
  for (const size_t i : suspects) {
    const SourceColumn& column = table.columns[i];
    const bool in_key = std::ranges::count(table.key, i) > 0 ||
                        std::ranges::count(rules.key(in_rules(table.name)), column.name) > 0;
    if (in_key && place_of(before, hash_of_name(column.name)) < before.size()) continue;
    if (hidden.size() > kMaxRepeatedSuspects &&
        std::ranges::count(hidden, column.name, &HiddenColumn::name) > 0)
      continue;
    secret.typed = has_own_type(rules, table.name, column.name);
    add_hidden(hidden, successor_of(secret, column));
  }
}

// A column whose name another one takes must have been dropped.
NameHashes renamed_layout(const NameHashes& before, const std::vector<ColumnRename>& renames) {
  NameHashes after;
  for (const uint32_t name : before) {
    const auto gives = [&](const ColumnRename& rename) { return hash_of_name(rename.from) == name; };
    const auto takes = [&](const ColumnRename& rename) {
      return hash_of_name(rename.to) == name && place_of(before, hash_of_name(rename.from)) < before.size();
    };
    if (const auto found = std::ranges::find_if(renames, gives); found != renames.end()) {
      after.push_back(hash_of_name(found->to));
    } else if (std::ranges::none_of(renames, takes)) {
      after.push_back(name);
    }
  }
  return after;
}

void remove_duplicates(std::vector<HiddenColumn>& hidden) {
  for (HiddenColumn& column : std::exchange(hidden, {})) add_hidden(hidden, std::move(column));
}

// Each swap and each similar table adds a table's name. One stands for all that the same rules match.
void forget_equivalent_tables(Exclusions& exclusions, const SourceName& own,
                              const model::PipelineRules& rules) {
  const auto equivalent = [&](const SourceName& a, const SourceName& b) {
    return std::ranges::all_of(rules.rules, [&](const model::TableRule& rule) {
      return !rule.limits_columns() || rule.matches(in_rules(a)) == rule.matches(in_rules(b));
    });
  };
  std::set<SourceName>& former = exclusions.former_names;
  for (const SourceName& name : std::exchange(former, {})) {
    if (std::ranges::none_of(former, [&](const SourceName& kept) { return equivalent(kept, name); }))
      former.insert(name);
  }
  for (const HiddenColumn& column : std::exchange(exclusions.hidden, {})) {
    const auto stands_for_it = [&](const HiddenColumn& kept) {
      return kept.name == column.name && kept.origin == column.origin && kept.id == column.id &&
             kept.certain == column.certain && kept.typed == column.typed && kept.origin_table != own &&
             equivalent(kept.origin_table, column.origin_table);
    };
    if (column.origin_table == own || former.contains(column.origin_table) ||
        std::ranges::none_of(exclusions.hidden, stands_for_it))
      exclusions.hidden.push_back(column);
  }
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

bool Exclusions::recall(const SourceTable& mirrored, const model::PipelineRules& rules) {
  const size_t known = hidden.size();
  SourceTable table = mirrored;
  if (known > 0 && table.id != table_id) {
    for (SourceColumn& column : table.columns) column.id = 0;
  }
  add_excluded(hidden, table, rules);
  if (known == 0 && !hidden.empty()) {
    table_id = table.id;
    layout = hashes_of(table);
  }
  return hidden.size() > known;
}

bool Exclusions::follow(const SourceTable& table, const model::PipelineRules& rules, bool after_gap) {
  const bool released = release_hidden(hidden, table.name, rules);
  const bool is_copy = !table_id.empty() && table.id != table_id && has_column_ids(table);
  const Interval interval = after_gap ? Interval::kGap : is_copy ? Interval::kCopied : Interval::kObserved;
  const bool is_unchanged = !is_copy && has_layout(table);
  for (HiddenColumn& column : hidden) {
    if (table.id != table_id) column.id = column.last_index = 0;
    const auto now = std::ranges::find(table.columns, column.id, &SourceColumn::id);
    if (column.id == 0 || now == table.columns.end() || now->name == column.name) continue;
    column.name = now->name;
    column.typed = has_own_type(rules, table.name, column.name);
  }
  for (const HiddenColumn& column : std::vector(hidden)) {
    if (column.id == 0 && !is_unchanged) add_suspects(hidden, column, layout, table, rules, interval);
    for (const SourceColumn& now : table.columns) {
      if (equal_ignoring_case(now.name, column.name)) add_hidden(hidden, successor_of(column, now));
    }
  }
  add_excluded(hidden, table, rules);
  std::erase_if(former_names, [&](const SourceName& former) {
    return std::ranges::none_of(rules.rules, [&](const model::TableRule& rule) {
      return rule.limits_columns() && rule.matches(in_rules(former)) && !rule.matches(in_rules(table.name));
    });
  });
  for (const SourceName& former : former_names) {
    for (const SourceColumn& column : table.columns) add_formerly_excluded(hidden, former, column, rules);
  }
  remove_duplicates(hidden);
  forget_equivalent_tables(*this, table.name, rules);
  table_id = hidden.empty() ? "" : table.id;
  layout = hidden.empty() ? NameHashes() : hashes_of(table);
  const bool was_unmatched = !std::exchange(unmatched, "").empty();
  for (const model::TableRule& rule : rules.rules) {
    if (rule.flag == model::pipeline_setting::kExcludeColumns && names_one_column(rule) &&
        is_subject_to(rule, table.name) && !has_seen(rule))
      unmatched = rule.text;
  }
  return released || (was_unmatched && unmatched.empty());
}

bool Exclusions::follow(const SourceTable& table, const model::PipelineRules& rules, Exclusions known) {
  known.settle(table);
  for (HiddenColumn& column : known.hidden) column.last_index = std::max(column.id - 1, 0);
  const auto is_cleared = [&](const HiddenColumn& column) {
    return !column.certain && !has_column_ids(table) && !known.hidden.empty() &&
           known.find(column.name) == nullptr;
  };
  const bool cleared = std::erase_if(hidden, is_cleared) > 0;
  merge(known);
  layout.clear();
  return follow(table, rules) || cleared;
}

void Exclusions::merge(const Exclusions& other) {
  former_names.insert(other.former_names.begin(), other.former_names.end());
  if (hidden.empty() && !other.hidden.empty()) {
    table_id = other.table_id;
    layout = other.layout;
  }
  for (HiddenColumn column : other.hidden) {
    if (other.table_id != table_id) column.id = column.last_index = 0;
    add_hidden(hidden, std::move(column));
  }
}

void Exclusions::rename(const SourceName& table, const std::vector<ColumnRename>& renames,
                        const model::PipelineRules& rules, bool late) {
  for (const ColumnRename& rename : renames) {
    if (rules.excludes(in_rules(table), rename.from)) add_hidden(hidden, {rename.from, rename.from, table});
    for (const SourceName& former : former_names)
      add_formerly_excluded(hidden, former, {rename.from, {}}, rules);
  }
  if (!late) layout = renamed_layout(layout, renames);
  for (HiddenColumn& column : std::vector(hidden)) {
    for (const ColumnRename& rename : renames) {
      if (!equal_ignoring_case(column.name, rename.from)) continue;
      const auto is_suspect = [&](const HiddenColumn& other) {
        return !other.certain && same_origin(other, column);
      };
      if (const HiddenColumn* known = find(rename.to);
          late && column.certain && known != nullptr && is_suspect(*known))
        std::erase_if(hidden, is_suspect);
      column.typed = has_own_type(rules, table, rename.to);
      add_hidden(hidden, successor_of(column, {rename.to, {}}));
    }
  }
}

bool Exclusions::notice(const SourceTable& logged, const SourceTable& catalog,
                        const model::PipelineRules& rules) {
  const size_t known = hidden.size();
  for (size_t i = 0; i < logged.columns.size(); ++i) {
    const HiddenColumn secret{logged.columns[i].name, logged.columns[i].name, catalog.name};
    // With IDs, an earlier column of the same name does not account for this one.
    const auto accounts_for_it = [&](const HiddenColumn& other) {
      return same_origin(other, secret) &&
             (!has_column_ids(catalog) || other.name.empty() || may_have_index(other, i, catalog));
    };
    if (!rules.excludes(in_rules(catalog.name), secret.name) || std::ranges::any_of(hidden, accounts_for_it))
      continue;
    add_hidden(hidden, secret);
    table_id = catalog.id;
    add_suspects(hidden, secret, hashes_of(logged), catalog, rules,
                 has_column_ids(catalog) ? Interval::kLogged : Interval::kObserved);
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

bool Exclusions::has_layout(const SourceTable& table) const {
  return hidden.empty() || layout == hashes_of(table);
}

bool Exclusions::is_subject_to(const model::TableRule& rule, const SourceName& name) const {
  const auto matches = [&](const SourceName& table) { return rule.matches(in_rules(table)); };
  return matches(name) || std::ranges::any_of(former_names, matches);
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
            "column '{}' of {} is excluded, but is part of its key; change --exclude-columns or "
            "--include-columns, or leave the "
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
  const auto may_be = [&](const HiddenColumn& secret) { return may_have_index(secret, column, catalog); };
  return find(logged.columns[column].name) != nullptr || std::ranges::any_of(hidden, may_be);
}

}  // namespace strom::ingest
