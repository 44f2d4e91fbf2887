// ColumnLinks: which column of a target holds which column of its source table, and the changes with which
// the target follows the source. Running readers fetch columns by position, so a column that is no longer
// needed stays as a leftover, which a repair nulls:
//
//   source   id  a INT      b     ->   id  a DATE        (b is dropped)
//   target   id  a INT      b     ->   id  a__old INT    b    a DATE
//
// Every step follows from the links and the target as it is, so a worker may die between any two. Pure.
// Format: docs/formats/pipelines.md.
#pragma once

#include "ingest/database/columns.h"
#include "model/column_changes.h"
#include "model/table_info.h"

namespace strom::ingest::database {

struct ColumnLink {
  int32_t column = model::kNoFieldId;  // its ID in the target, once it exists there
  int32_t source_id = 0;
  std::string name = {};    // in the source; empty if it is the target's
  std::string former = {};  // before a rename that the stream has not passed
  bool pinned = false;      // The user chose the type in the target.

  friend bool operator==(const ColumnLink&, const ColumnLink&) = default;
};

// Both are empty if the target's rows stay right.
struct ColumnFindings {
  std::string doubt = {};     // why they need a repair
  std::string conflict = {};  // a change that gives up a column or its name, which needs consent
};

struct AlterOptions {
  bool widens = true;  // Otherwise a wider type is treated like any other.
  bool drops_leftovers = false;
};

struct ColumnLinks {
  std::vector<ColumnLink> links = {};  // in the source's order
  int64_t target_id = -1;
  std::string table_id = {};  // of the source table, if its columns have IDs

  // Must precede the other calls. An unknown target is linked by name, and keeps suitable types if it has
  // replaced another or is `unused`. Returns whether the target has lost a linked column.
  bool bind(const model::TableInfo& target, bool unused);
  // Returns the linked columns, with the names and IDs that the source last had for them.
  std::vector<SourceColumn> source_columns(const model::Schema& schema) const;
  // Whether only the log can tell if columns were renamed.
  bool needs_renames(const SourceTable& table, const model::Schema& schema) const;
  // Takes the renames of one statement in the log.
  void rename(const std::vector<ColumnRename>& renames, const model::Schema& schema);

  // Links the columns of a description. Store the links and the doubt before the target is altered.
  ColumnFindings match(const SourceTable& table, const model::Schema& schema,
                       const model::PipelineRules& rules, AlterOptions options);
  // Returns the next alteration after match() with the same table and options, and none at the end.
  model::ColumnChanges next_changes(const SourceTable& table, const model::Schema& schema,
                                    const model::PipelineRules& rules, AlterOptions options);

  // Routes the columns of a definition in the log, which is at most as new as `catalog`.
  std::vector<ColumnRoute> routes(const SourceTable& logged, const SourceTable& catalog,
                                  const model::Schema& schema, const model::PipelineRules& rules) const;
  // Returns the next alteration that replaces the columns which a rule excludes by empty ones, and none at
  // the end. Updating their rows instead would write each value to the changelog once more.
  model::ColumnChanges next_erasure(const SourceName& table, const model::Schema& schema,
                                    const model::PipelineRules& rules) const;

  friend bool operator==(const ColumnLinks&, const ColumnLinks&) = default;
};

// Whether the user has not forbidden dropping and widening columns of the target.
bool may_change_layout(const model::TableInfo& target);
// Whether two definitions have the same names and types in the same order.
bool same_columns(const SourceTable& a, const SourceTable& b);

}  // namespace strom::ingest::database
