#include "ingest/excluded_columns.h"

#include <algorithm>

namespace strom::ingest {

namespace {

constexpr size_t kMaxKeptRenames = 100;
constexpr size_t kMaxFollowedTables = 5000;

// Estimates what an entry adds to a compressed checkpoint.
size_t stored_size(const SourceName& name, const ExcludedColumns::Entry& entry) {
  size_t bytes = 16 + name.table.size() + sizeof(uint32_t) * entry.exclusions.layout.size();
  for (const HiddenColumn& column : entry.exclusions.hidden) bytes += 8 + column.name.size();
  for (const ColumnRename& rename : entry.renames) bytes += rename.from.size() + rename.to.size();
  return bytes;
}

// Takes a table's exclusions along to another name. A shadow is suspected because of the table that it
// replaces, whose own entry judges the swap better.
void carry(Exclusions carried, const SourceName& from, Exclusions& exclusions, const SourceName& to) {
  const bool is_shadow = from.table != to.table && from.table.contains(to.table);
  std::erase_if(carried.hidden, [&](const HiddenColumn& column) {
    return is_shadow && !column.certain && (from.table.starts_with('_') || !exclusions.hidden.empty());
  });
  carried.former_names.insert(from);
  exclusions.merge(carried);
}

}  // namespace

ExcludedColumns::ExcludedColumns(model::PipelineRules rules, Entries entries, int64_t unfollowed)
    : rules_(std::move(rules)),
      in_use_(std::ranges::any_of(rules_.rules, &model::TableRule::limits_columns)),
      entries_(in_use_ ? std::move(entries) : Entries()),
      unfollowed_(in_use_ ? unfollowed : 0) {
  for (const auto& [name, entry] : entries_) names_[entry.id] = name;
}

// A rule for all tables needs no entry to survive a rename.
bool ExcludedColumns::is_named_by_rule(const SourceName& name) const {
  return std::ranges::any_of(rules_.rules, [&](const model::TableRule& rule) {
    return rule.limits_columns() && rule.table != "*" && rule.matches(in_rules(name));
  });
}

bool ExcludedColumns::has_appeared(const ListedTable& table) const {
  const auto seen = seen_.find(table.name);
  return seen == seen_.end() ? has_listed_ || table.is_new : seen->second != table.id;
}

void ExcludedColumns::add_mirrored(const SourceName& name, const std::optional<std::string>& id) {
  mirrored_.insert(name);
  if (id) seen_[name] = *id;
}

void ExcludedColumns::learn(const SourceName& name, const std::string& id, const Exclusions& exclusions) {
  if (!in_use_ || (exclusions.hidden.empty() && !is_named_by_rule(name))) return;
  entries_.try_emplace(name, Entry{.id = id}).first->second.exclusions.merge(exclusions);
  names_.try_emplace(id, name);
}

void ExcludedColumns::rename_columns(const SourceName& table, const std::vector<ColumnRename>& renames,
                                     bool late) {
  // Any table may turn out to be the shadow of one in which the name is hidden.
  const auto matters = [&](const ColumnRename& rename) {
    const auto names_it = [&](const model::TableRule& rule) {
      return rule.limits_columns() && rule.matches_column(rename.from);
    };
    const auto hides_it = [&](const auto& entry) {
      return entry.second.exclusions.find(rename.from) != nullptr;
    };
    return rules_.excludes(in_rules(table), rename.from) ||
           (entries_.size() < kMaxFollowedTables &&
            (std::ranges::any_of(rules_.rules, names_it) || std::ranges::any_of(entries_, hides_it)));
  };
  if (!entries_.contains(table) && std::ranges::none_of(renames, matters)) return;
  Entry& entry = entries_[table];
  entry.exclusions.rename(table, renames, rules_, late);
  if (entry.renames.size() < kMaxKeptRenames) std::ranges::copy(renames, std::back_inserter(entry.renames));
}

void ExcludedColumns::share_rows(const SourceName& from, const SourceName& to) {
  const auto found = entries_.find(from);
  if (found == entries_.end() && !is_named_by_rule(from)) return;
  const Entry source = found == entries_.end() ? Entry() : found->second;
  Entry& entry = entries_[to];
  for (const ColumnRename& rename : source.renames) entry.exclusions.rename(to, {rename}, rules_);
  carry(source.exclusions, from, entry.exclusions, to);
  entry.renames = source.renames;
}

void ExcludedColumns::rename_table(const SourceName& from, const SourceName& to) {
  if (from == to) return;
  share_rows(from, to);
  drop_table(from);
  if (const auto found = entries_.find(to); found != entries_.end()) found->second.departed = false;
}

void ExcludedColumns::drop_table(const SourceName& name) {
  for (auto at = entries_.lower_bound(name); at != entries_.end() && at->first.schema == name.schema; ++at) {
    if (!name.table.empty() && at->first != name) break;
    Entry& entry = at->second;
    entry.departed = true;
    entry.renames.clear();
    // Unrelated tables may pass through the same temporary name, so only the hidden names stay there.
    if (entry.id.empty() && !mirrored_.contains(at->first))
      entry.exclusions = {.hidden = entry.exclusions.hidden};
  }
}

bool ExcludedColumns::has_rule(const SourceName& name) const {
  return std::ranges::any_of(rules_.rules, [&](const model::TableRule& rule) {
    return rule.limits_columns() && rule.matches(in_rules(name));
  });
}

bool ExcludedColumns::needs_columns(const ListedTable& table) const {
  return in_use_ &&
         (names_.contains(table.id) || (!table.root && (has_appeared(table) || may_hide(table.name))));
}

// The stream shows the name under which each change was made, but not the rows that a default filled.
bool ExcludedColumns::is_unseen(const ListedTable& table, const SourceColumn& column) const {
  const bool is_streamed = streamed_.contains(table.id) && !rules_.append_only(in_rules(table.name));
  if (!has_rule(table.name) || (is_streamed && !column.has_default)) return false;
  const auto* same = find_id(table.id);
  if (same != nullptr && same->second.last_column > 0) return column.id > same->second.last_column;
  return table.was_created && !seen_.contains(table.name);
}

bool ExcludedColumns::explains(const std::vector<ListedTable>& tables) const {
  const auto must_exist = [](const auto& entry) {
    return !entry.second.id.empty() && !entry.second.departed;
  };
  auto absent = std::ranges::count_if(entries_, must_exist);
  for (const ListedTable& table : tables) {
    if (in_use_ && has_appeared(table)) return false;  // It may be a copy, whose renames are still to come.
    const auto found = entries_.find(table.name);
    if (found == entries_.end()) continue;
    if (!found->second.exclusions.has_layout(table.outline())) return false;
    if (must_exist(*found)) --absent;
  }
  return absent == 0;
}

const ExcludedColumns::Entries::value_type* ExcludedColumns::find_id(const std::string& id) const {
  const auto name = names_.find(id);
  return name == names_.end() ? nullptr : &*entries_.find(name->second);
}

// Suspects the columns that are hidden in the tables that this one may be, or may be a copy of. Related
// tables take precedence over those with only the same columns.
Exclusions ExcludedColumns::of_originals(const SourceTable& table, bool is_new,
                                         const std::vector<ColumnRename>& renames,
                                         const std::set<SourceName>& vanished, bool after_gap) const {
  Exclusions from_related;
  Exclusions from_others;
  for (const auto& [name, entry] : entries_) {
    // During a gap, a vanished table may have taken the name of any other.
    if (!is_new && !vanished.contains(name)) continue;
    const bool related = is_new && (vanished.contains(name) || table.name.table.contains(name.table));
    Exclusions& result = related ? from_related : from_others;
    const auto is_covered = [&](const HiddenColumn& column) { return result.find(column.name) != nullptr; };
    // The same migrations have built both, as in a schema per tenant.
    const bool is_twin = name.table == table.name.table && !vanished.contains(name) && renames.empty() &&
                         (entry.last_column == 0 || entry.last_column == table.columns.back().id) &&
                         entry.exclusions.has_layout(table);
    const bool may_be_copy = related && !is_twin;
    if (!may_be_copy && std::ranges::all_of(entry.exclusions.hidden, is_covered)) continue;
    Exclusions original = entry.exclusions;
    for (const ColumnRename& rename : renames) original.rename(name, {rename}, rules_);
    if (!original.resembles(table, related)) continue;
    original.former_names.clear();
    if (!may_be_copy) original.table_id.clear();  // Its columns' IDs say nothing about this table's.
    for (HiddenColumn& column : original.hidden) column.certain = false;
    original.follow(table, rules_, after_gap && vanished.contains(name));
    result.merge(original);
    result.follow(table, rules_);
  }
  return from_related.empty() ? from_others : from_related;
}

ExcludedColumns::Entry ExcludedColumns::followed(const ListedTable& listed,
                                                 const std::set<SourceName>& vanished, bool after_gap) const {
  const SourceTable table = listed.outline();
  const auto own = entries_.find(table.name);
  Entry entry = own == entries_.end() ? Entry() : own->second;
  Exclusions& exclusions = entry.exclusions;
  bool is_known = !exclusions.hidden.empty();
  if (has_appeared(listed) && !listed.created_as.empty())
    exclusions.former_names.insert({table.name.schema, listed.created_as});
  exclusions.follow(table, rules_, after_gap);
  if (const auto* same = after_gap || entry.id == table.id ? nullptr : find_id(table.id)) {
    Exclusions carried = same->second.exclusions;
    is_known = is_known || !carried.hidden.empty();
    carried.former_names.insert(same->first);
    carried.follow(table, rules_);
    carry(std::move(carried), same->first, exclusions, table.name);
  }
  if (const bool is_new = !is_known && has_appeared(listed); is_new || after_gap)
    exclusions.merge(of_originals(table, is_new, entry.renames, vanished, after_gap));
  entry.last_column = table.columns.back().id;
  entry.id = table.id;
  entry.departed = false;
  return entry;
}

// A rule may have matched a new table or column under a name that no listing has shown.
void ExcludedColumns::suspect_unseen(const ListedTable& table, bool after_gap) {
  const bool is_new = !table.root && !seen_.contains(table.name) && has_appeared(table);
  if (!is_new && table.altered.empty()) return;
  Exclusions& exclusions = entries_.at(table.name).exclusions;
  for (const model::TableRule& rule : rules_.rules) {
    if (rule.flag != model::pipeline_setting::kExcludeColumns || exclusions.find(rule.column) != nullptr)
      continue;
    const size_t dot = rule.table.find('.');
    const SourceName named{dot == std::string::npos ? table.name.schema : rule.table.substr(0, dot),
                           rule.table.substr(dot + 1)};
    const bool applies = rule.matches(in_rules(table.name));
    if (applies ? names_one_column(rule) : !is_new || named.table.contains('*') || knows_table(rule))
      continue;
    for (size_t i = 0; i < table.columns.size(); ++i) {
      const std::string& name = table.columns[i].name;
      if (std::ranges::count(table.key, i) > 0 || exclusions.find(name) != nullptr) continue;
      if (applies ? !after_gap && std::ranges::count(table.altered, i) > 0 : rule.matches_column(name))
        exclusions.hidden.push_back({.name = name,
                                     .origin = rule.column,
                                     .origin_table = applies ? table.name : named,
                                     .certain = false});
    }
  }
  exclusions.follow(table.outline(), rules_);
}

// The tables that the pipeline reads keep their entries. The others share a third of the checkpoint, and
// those come last whose hidden columns a rule for all tables would find again.
void ExcludedColumns::limit_size(const std::vector<ListedTable>& tables) {
  Entries kept;
  for (const ListedTable& table : tables) {
    if (table.is_selected && (mirrored_.contains(table.name) || kept.size() < model::kMaxPipelineTables))
      kept.insert(entries_.extract(table.name));
  }
  std::vector<SourceName> names;
  names.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) names.push_back(name);
  std::ranges::partition(names, [&](const SourceName& name) {
    const auto has_no_rule = [&](const HiddenColumn& column) {
      return !rules_.excludes(in_rules(name), column.name);
    };
    return mirrored_.contains(name) || is_named_by_rule(name) ||
           std::ranges::any_of(entries_.at(name).exclusions.hidden, has_no_rule);
  });
  size_t bytes = 0;
  for (const SourceName& name : names) {
    bytes += stored_size(name, entries_.at(name));
    if (bytes <= model::kMaxPipelineCheckpointBytes / 3) kept.insert(entries_.extract(name));
  }
  unfollowed_ = std::max<int64_t>(unfollowed_, std::ssize(entries_));
  entries_ = std::move(kept);
}

void ExcludedColumns::follow(const std::vector<ListedTable>& tables, bool after_gap) {
  if (!in_use_) return;
  std::map<SourceName, std::string> seen;
  std::set<std::string_view> ids;
  for (const ListedTable& table : tables) {
    STROM_CHECK(!table.id.empty(), "a listed table has an ID");
    ids.insert(table.id);
    if (!table.root) seen[table.name] = table.id;
  }
  std::set<SourceName> vanished;
  Entries next;
  for (const auto& [name, entry] : entries_) {
    const bool exists = seen.contains(name);
    if (!exists && !entry.id.empty() && (after_gap || !ids.contains(entry.id))) vanished.insert(name);
    if (exists || !entry.departed || mirrored_.contains(name))
      (next[name] = entry).id = exists ? entry.id : "";
  }
  std::vector<const ListedTable*> read;
  for (const ListedTable& table : tables) {
    if (table.columns.empty() || !(after_gap || needs_columns(table))) continue;
    next[table.name] = followed(table, vanished, after_gap);
    read.push_back(&table);
  }
  entries_ = std::move(next);
  for (const ListedTable* table : read) {
    if (table->root) share_rows(table->name, *table->root);
    suspect_unseen(*table, after_gap);
  }
  for (const ListedTable* table : read) {
    const Entry& entry = entries_.at(table->name);
    const bool is_needed = entry.exclusions != Exclusions() || !entry.renames.empty() ||
                           is_named_by_rule(table->name) ||
                           (table->is_selected && entry.last_column > 0 && has_rule(table->name));
    if (!is_needed) entries_.erase(table->name);
  }
  limit_size(tables);
  names_.clear();
  for (const auto& [name, entry] : entries_) names_[entry.id] = name;
  seen_ = std::move(seen);
  has_listed_ = true;
}

Exclusions ExcludedColumns::of(const SourceTable& table) const {
  // The table may have been renamed since the listing.
  const auto name = names_.find(table.id);
  const auto found = entries_.find(name == names_.end() ? table.name : name->second);
  Exclusions exclusions = found == entries_.end() ? Exclusions() : found->second.exclusions;
  exclusions.follow(table, rules_);
  return exclusions;
}

bool ExcludedColumns::knows_table(const model::TableRule& rule) const {
  return std::ranges::any_of(
      entries_, [&](const auto& entry) { return entry.second.exclusions.is_subject_to(rule, entry.first); });
}

}  // namespace strom::ingest
