#include "ingest/excluded_tables.h"

#include <algorithm>
#include <charconv>

#include <fmt/ranges.h>

#include "base/shell_word.h"
#include "base/strings.h"
#include "ingest/names.h"

namespace strom::ingest {

namespace {

// A source that rotates excluded tables must not fill the checkpoint with their names.
constexpr size_t kMaxRotatedNames = 1000;
// This entry of Record::ids stands for the tables that did not fit.
constexpr const char* kOtherIds = "*";

constexpr std::string_view kWorkWords =
    " BACKUP BAK BUILD COPY DBT DEL GHO IMPORT LHMA LHMN LOAD MIGRATION NEW NEXT OLD OSC PARTITIONED PGOSC"
    " REBUILD SHADOW STAGE STAGING STG SWAP TABLE TEMP TMP V VRP VT WORK ";

bool is_hex_word(std::string_view word) { return trim(word, "0123456789ABCDEFabcdef").empty(); }

struct ShadowTraits {
  bool is_work = false;  // The table is excluded as a work table, so an ID after a work word needs no digit.
  bool is_cut = false;   // The name has the greatest length, so its last word may be incomplete.
};

// Whether the text has only numbers and words that say nothing about a table's contents.
bool has_only_work_words(std::string_view text, ShadowTraits traits = {}) {
  const std::string upper = to_upper(text);
  bool follows_work_word = false;
  for (std::string_view rest = upper; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find_first_of("_-$#* "));
    if (traits.is_cut && word == rest && kWorkWords.contains(fmt::format(" {}", word))) return true;
    rest.remove_prefix(std::min(rest.size(), word.size() + 1));
    const std::string_view stem = word.substr(0, word.find_first_of("0123456789"));
    // A short mix of letters and digits is a word, such as 2FA or B2B, and not a random ID.
    const bool is_id =
        is_hex_word(word) &&
        (stem == word ? traits.is_work && follows_work_word && word.size() >= 6 : word.size() >= 4);
    if (is_id || trim(word, "0123456789").empty()) continue;
    if (!kWorkWords.contains(fmt::format(" {} ", stem)) || !is_hex_word(word.substr(stem.size())))
      return false;
    follows_work_word = true;
  }
  return true;
}

// Whether pg-osc, LHM, gh-ost, pt-online-schema-change or dbt puts these texts around a table's name.
bool is_form_of_tool(std::string_view before, std::string_view after, bool is_cut) {
  if (before == "pgosc_st_") {
    constexpr size_t kSuffixSize = 7;  // an underscore and six hexadecimal digits
    return (is_cut ? after.size() <= kSuffixSize : after.size() == kSuffixSize) &&
           (after.empty() || (after.front() == '_' && is_hex_word(after.substr(1))));
  }
  if (before == "lhmn_") return after.empty();
  if (before.empty()) return after == "__dbt_tmp";
  if (!trim(before, "_").empty()) return false;
  return after == "_gho" || after == "_new" || (is_cut && std::string_view("_new").starts_with(after));
}

// Whether the shadow's name is `part` between work words, or in the form of a known tool.
bool surrounds_with_work(std::string_view shadow, std::string_view part, ShadowTraits traits) {
  for (size_t at = shadow.find(part); at != std::string_view::npos; at = shadow.find(part, at + 1)) {
    const std::string_view before = shadow.substr(0, at);
    const std::string_view after = shadow.substr(at + part.size());
    if (is_form_of_tool(before, after, traits.is_cut)) return true;
    if (traits.is_cut && !traits.is_work) continue;
    if (has_only_work_words(before, {.is_work = traits.is_work}) && has_only_work_words(after, traits))
      return true;
  }
  return false;
}

// Tools name a shadow table after its table: _orders_gho, lhmn_orders, staging.orders. A name that would be
// too long lacks its own end, or that of the table's name. The rest of such a name proves little, so it
// counts only for a table that is excluded as a work table.
bool is_named_after(std::string_view shadow, std::string_view table, bool is_work) {
  constexpr size_t kUnshortened = 40;
  constexpr size_t kLongestName = 63;
  if (shadow == table) return true;
  const bool is_cut = shadow.size() >= kLongestName;
  for (; !surrounds_with_work(shadow, table, {.is_work = is_work, .is_cut = is_cut});
       table.remove_suffix(1)) {
    if (!is_cut || table.size() <= kUnshortened) return false;
  }
  return true;
}

// Whether a pattern such as `_*` or `*_tmp` excludes the table, and no other pattern does. With
// `in_any_schema`, a pattern for its whole schema may match too.
bool is_excluded_as_work(const model::Pipeline& pipeline, const SourceName& name,
                         bool in_any_schema = false) {
  bool is_work = false;
  for (const std::string_view pattern : pipeline.exclude) {
    const std::string_view table = pattern.substr(pattern.find('.') + 1);
    if (!matches_pattern(pattern, name) || (table == "*" && in_any_schema)) continue;
    is_work = table != "*" && table.contains('*') && has_only_work_words(table);
    if (!is_work) break;
  }
  return is_work;
}

bool is_shadow_name(const model::Pipeline& pipeline, const SourceName& shadow, const SourceName& name) {
  const bool is_work = is_excluded_as_work(pipeline, shadow, /*in_any_schema=*/true);
  return is_named_after(shadow.table, name.table, is_work) ||
         (is_work && has_only_work_words(shadow.table, {.is_work = true}));
}

// Whether a work table was built for this name.
bool is_first_build(const model::Pipeline& pipeline, const SourceName& shadow, const SourceName& name) {
  return shadow.table != name.table && is_excluded_as_work(pipeline, shadow) &&
         is_named_after(shadow.table, name.table, /*is_work=*/true);
}

// A table such as orders_p2024 was built to become a partition of `orders`.
bool is_named_as_partition(const SourceName& part, const SourceName& name) {
  return part.table.starts_with(name.table) &&
         trim(std::string_view(part.table).substr(name.table.size()), "_0123456789pyqmwd").empty() &&
         part.table.find_first_of("0123456789", name.table.size()) != std::string::npos;
}

int64_t numeric_id(const ListedTable& table) {
  int64_t id = 0;
  std::from_chars(table.id.data(), table.id.data() + table.id.size(), id);
  return id;
}

}  // namespace

ExcludedTables::ExcludedTables(const model::Pipeline& pipeline, std::vector<model::PipelineTable> owned,
                               Record record)
    : pipeline_(pipeline),
      owned_(std::move(owned)),
      columns_(model::PipelineRules::of(pipeline), std::exchange(record.columns, {}), record.unfollowed),
      record_(in_use() ? std::move(record) : Record()) {
  const auto is_released = [this](const auto& entry) { return !excludes(entry.second); };
  std::erase_if(record_.names, is_released);
  std::erase_if(record_.ids, is_released);
  std::erase_if(progress().empty, [this](const SourceName& name) { return !excludes(name); });
}

void ExcludedTables::add_mirrored(const SourceName& name, const std::optional<std::string>& id) {
  mirrored_.insert(name);
  columns_.add_mirrored(name, id);
}

bool ExcludedTables::excludes(const SourceName& name) const {
  return std::ranges::any_of(pipeline_.exclude,
                             [&](const std::string& pattern) { return matches_pattern(pattern, name); });
}

// No table is new to a pipeline that is being created.
bool ExcludedTables::is_new(const SourceName& name) const {
  return !owned_.empty() && !mirrored_.contains(name) && selects_table(pipeline_, name) &&
         std::ranges::count(owned_, name.to_string(), &model::PipelineTable::source) == 0;
}

std::optional<SourceName> ExcludedTables::origin(const SourceName& name) const {
  const auto found = record_.names.find(name.to_string());
  if (excludes(name)) return found == record_.names.end() ? name : found->second;
  if (found == record_.names.end() || selects_exactly(pipeline_, name)) return std::nullopt;
  return found->second;
}

// A table that its shadow replaces stays what it was: mirrored, excluded or withheld.
bool ExcludedTables::may_become(const SourceName& origin, const SourceName& name) const {
  return name == origin || is_first_build(pipeline_, origin, name) ||
         (is_shadow_name(pipeline_, origin, name) && (mirrored_.contains(name) || this->origin(name)));
}

void ExcludedTables::withhold(const SourceName& name, const SourceName& origin) {
  STROM_CHECK(excludes(origin), "a pattern matches each origin");
  if (may_become(origin, name)) return;
  // The origin is kept under an excluded name too, because a swap may pass through a shadow's name.
  if (excludes(name) && record_.names.size() >= kMaxRotatedNames &&
      std::ranges::none_of(mirrored_,
                           [&](const SourceName& table) { return is_shadow_name(pipeline_, name, table); }))
    return;
  record_.names[name.to_string()] = origin;
}

bool ExcludedTables::keeps_out(const SourceName& from, const SourceName& to) const {
  const std::optional<SourceName> excluded = origin(from);
  return excluded && !is_named_as_partition(*excluded, to) && !may_become(*excluded, to) &&
         !selects_exactly(pipeline_, to);
}

void ExcludedTables::withhold_new(const std::set<SourceName>& existing, const SourceName& absent) {
  for (const SourceName& name : existing) {
    if (is_new(name) && !origin(name)) withhold(name, absent);
  }
}

void ExcludedTables::drop(const SourceName& name) {
  columns_.drop_table(name);
  note_write(name);
  if (name.table.empty())
    std::erase_if(record_.ids, [&](const auto& entry) { return entry.first.starts_with(name.to_string()); });
  record_.ids.erase(name.to_string());
  if (origin(name) && departed_.size() < kMaxIds) departed_.insert(name);
}

void ExcludedTables::share_rows(const SourceName& from, const SourceName& to) {
  columns_.share_rows(from, to);
  const std::optional<SourceName> excluded = origin(from);
  if (excluded ? progress().empty.contains(from) : mirrored_.contains(from)) return;
  note_write(to);
  if (excluded && !is_named_as_partition(*excluded, to)) withhold(to, *excluded);
}

void ExcludedTables::note_empty(const SourceName& name) {
  if (excludes(name) && progress().empty.size() < kMaxRotatedNames) progress().empty.insert(name);
}

void ExcludedTables::note_write(const SourceName& name) {
  if (name.table.empty()) progress().empty.clear();
  progress().empty.erase(name);
}

void ExcludedTables::rename(const SourceName& from, const SourceName& to) {
  columns_.rename_table(from, to);
  note_write(to);
  if (from != to) drop(from);
  if (const std::optional<SourceName> excluded = origin(from)) {
    if (excludes(from)) record_.names.erase(from.to_string());
    return withhold(to, *excluded);
  }
  // A mirrored table may pass through a name that an excluded one has used before.
  if (mirrored_.contains(from)) record_.names.erase(to.to_string());
}

void ExcludedTables::classify(std::vector<ListedTable>& tables) const {
  for (ListedTable& table : tables) {
    table.is_selected = !table.root && selects_table(pipeline_, table.name);
    table.brings_rows = table.root && record_.ids.contains(table.id) && !origin(*table.root);
    table.was_created = record_.progress.newest_id != 0 && numeric_id(table) > record_.progress.newest_id;
    table.is_new = table.was_created || (table.is_selected ? is_new(table.name) : record_.progress.has_gap);
  }
}

void ExcludedTables::follow_names(const std::set<SourceName>& existing) {
  std::map<std::string, SourceName> absent = std::exchange(record_.ids, {});
  for (const SourceName& name : existing) absent.erase(name.to_string());
  for (const auto& [name, excluded] : absent) {
    if (!is_excluded_as_work(pipeline_, excluded)) withhold_new(existing, excluded);
  }
  close_gap(existing);
  for (const SourceName& name : existing) {
    if (const auto excluded = origin(name);
        excluded && !departed_.contains(name) && record_.ids.size() < kMaxIds)
      record_.ids[name.to_string()] = *excluded;
  }
  departed_.clear();
  progress().is_late = false;
}

void ExcludedTables::follow_ids(const std::string& server, const std::vector<ListedTable>& tables) {
  std::map<std::string, SourceName> earlier = std::exchange(record_.ids, {});
  const std::string former = std::exchange(progress().server, server);
  const bool has_moved = !former.empty() && former != server;
  if (has_moved) {
    earlier.clear();
    progress().has_gap = true;
  }
  std::set<SourceName> existing;
  for (const ListedTable& table : tables) {
    if (table.root) continue;
    existing.insert(table.name);
    if (excludes(table.name) && !progress().has_gap) record_.names.erase(table.name.to_string());
    const SourceName first{table.name.schema, table.created_as};
    if (const auto known = earlier.find(table.id); known != earlier.end()) {
      withhold(table.name, known->second);
    } else if (!first.table.empty() && excludes(first) && is_new(table.name)) {
      withhold(table.name, first);
    } else if (earlier.contains(kOtherIds) && !table.was_created && is_new(table.name)) {
      withhold(table.name, earlier.at(kOtherIds));
    }
  }
  for (const ListedTable& table : tables) {
    if (table.brings_rows && earlier.contains(table.id) && !origin(*table.root) &&
        !is_named_as_partition(earlier.at(table.id), *table.root))
      withhold(*table.root, earlier.at(table.id));
  }
  close_gap(existing);
  progress().newest_id = 1;
  for (const ListedTable& table : tables) {
    progress().newest_id = std::max(progress().newest_id, numeric_id(table));
    if (const auto excluded = origin(table.root.value_or(table.name)))
      record_.ids[record_.ids.size() < kMaxIds ? table.id : kOtherIds] = *excluded;
  }
  for (const auto& [name, entry] : columns_.entries()) {
    if (!existing.contains(name)) columns_.drop_table(name);
  }
  columns_.follow(tables, has_moved);
}

void ExcludedTables::close_gap(const std::set<SourceName>& existing) {
  if (!std::exchange(progress().has_gap, false)) return;
  for (const std::string& pattern : pipeline_.exclude) {
    const size_t dot = pattern.find('.');
    const SourceName absent = dot == std::string::npos
                                  ? SourceName{"*", pattern}
                                  : SourceName{pattern.substr(0, dot), pattern.substr(dot + 1)};
    const auto matches = [&](const SourceName& name) {
      return matches_pattern(pattern, name) || matches_pattern(pattern, origin(name).value_or(name));
    };
    if (absent.table.contains('*') || std::ranges::any_of(existing, matches)) continue;
    withhold_new(existing, absent);
  }
}

void ExcludedTables::mark(SourceTable& table) const {
  // The table may have been renamed again since follow_ids().
  const auto known = record_.ids.find(table.id);
  const std::optional<SourceName> excluded = known == record_.ids.end() ? origin(table.name) : known->second;
  if (!excluded) return;
  const std::string name = table.name.to_string();
  const std::string selected =
      pipeline_.include.empty() ? "*" : fmt::to_string(fmt::join(pipeline_.include, ","));
  table.problem.clear();
  table.withheld = true;
  table.skipped = fmt::format(
      "{0} may have the rows of the excluded table {1}; to mirror it, run `strom ingest alter {2} --tables "
      "{3}`, "
      "or to leave it out, `strom ingest alter {2} --exclude {4}`",
      name, excluded->to_string(), pipeline_.name, single_quoted(selected + "," + name), single_quoted(name));
}

}  // namespace strom::ingest
