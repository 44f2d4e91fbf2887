// Exclusions: the columns of one source table whose values must reach no target. A rule gives only a name, so
// this follows the column through renames and table swaps: by its ID where there is one, by the renames in
// the log, and otherwise by withholding every column that it may have become. Pure. Format:
// docs/formats/pipelines.md.
#pragma once

#include <set>

#include "ingest/source.h"
#include "model/pipeline_rules.h"

namespace strom::ingest {

struct HiddenColumn {
  std::string name;
  // The entry lasts while a rule excludes this column of this table.
  std::string origin;
  SourceName origin_table;
  int32_t id = 0;
  // With an ID: the highest index that the column can have in the part of the log that is still to be read.
  int32_t last_index = 0;
  bool certain = true;  // It is false if the column is withheld on suspicion.
  bool typed = false;   // A --column-type rule named it before it was hidden, and so does not release it.

  friend bool operator==(const HiddenColumn&, const HiddenColumn&) = default;
};

struct Exclusions {
  std::vector<HiddenColumn> hidden = {};  // Dropped columns stay, and so do earlier names without IDs.
  // These describe the table at the last follow(), if anything is hidden.
  std::string table_id = {};
  std::vector<uint32_t> layout = {};       // a hash of each column's name
  std::string unmatched = {};              // a rule whose column was never seen; only the key is mirrored
  std::set<SourceName> former_names = {};  // The rules for these names of the table still apply.

  // Applies new rules to the columns that a target has, which the source may have renamed since. Returns
  // whether that hides further columns.
  bool recall(const SourceTable& mirrored, const model::PipelineRules& rules);
  // Takes each description from the catalog. Returns whether a hidden column has become visible. After a gap,
  // renames may have been missed.
  bool follow(const SourceTable& table, const model::PipelineRules& rules, bool after_gap = false);
  // Does the same, but leaves all suspicion to `known`, which has followed this description.
  bool follow(const SourceTable& table, const model::PipelineRules& rules, Exclusions known);
  // Also hides what `other` hides.
  void merge(const Exclusions& other);
  // Takes the renames of one statement, before the description that shows them. If they come `late`, that
  // may have been followed already, and they clear the columns that it made suspect.
  void rename(const SourceName& table, const std::vector<ColumnRename>& renames,
              const model::PipelineRules& rules, bool late = false);
  // Takes a definition from the log, which may have an excluded column that no catalog reading has shown.
  // Returns whether that hides further columns.
  bool notice(const SourceTable& logged, const SourceTable& catalog, const model::PipelineRules& rules);
  // Records that the rest of the log has no definition older than `catalog`.
  void settle(const SourceTable& catalog);

  bool empty() const { return hidden.empty() && unmatched.empty(); }
  // Whether a new table may be this one under another name, or a copy of it. If it is `related`, as by its
  // name, it needs only a hidden column or most of the columns, and otherwise all.
  bool resembles(const SourceTable& table, bool related) const;
  // Whether nothing is hidden, or the table has the expected columns.
  bool has_layout(const SourceTable& table) const;
  // Whether the rule matches the table's present name or a former one.
  bool is_subject_to(const model::TableRule& rule, const SourceName& name) const;
  // Whether the rule's column has existed in the table.
  bool has_seen(const model::TableRule& rule) const;
  const HiddenColumn* find(std::string_view name) const;
  // Returns a table that follow() has taken, without its hidden columns. A hidden key is a problem.
  SourceTable visible(SourceTable table) const;
  // Whether a column of a definition in the log may be a hidden one. `catalog` is at least as new.
  bool hides(const SourceTable& logged, size_t column, const SourceTable& catalog) const;

  friend bool operator==(const Exclusions&, const Exclusions&) = default;
};

inline model::RuleTable in_rules(const SourceName& name) { return {name.schema, name.table}; }
// Whether a rule has no wildcard.
bool names_one_column(const model::TableRule& rule);

}  // namespace strom::ingest
