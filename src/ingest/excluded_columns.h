// ExcludedColumns: the Exclusions of all tables of a source, selected or not. It follows the IDs in
// PostgreSQL's catalog, and the renames in MySQL's binlog, which the source reads ahead of any rows. Pure.
// Lives on: the source's thread, and the driver's between the source's calls. Usage:
// docs/reference/mirrored-tables.md. Format: docs/formats/pipelines.md.
#pragma once

#include <map>
#include <set>

#include "ingest/exclusions.h"

namespace strom::ingest {

// A table in the source's catalog, selected or not.
struct ListedTable {
  SourceName name;
  std::string id = {};
  std::string created_as = {};          // The name of its primary key suggests this one, unless it is empty.
  std::optional<SourceName> root = {};  // It is a partition of this table.
  std::vector<SourceColumn> columns = {};  // They have no types. It is empty if they were not read.
  std::vector<size_t> key = {};
  std::vector<size_t> altered = {};  // These unseen columns may have had values under another name.
  bool is_partitioned = false;       // Only MySQL sets it.
  bool brings_rows = false;          // It was excluded, and may have had rows when it became a partition.
  bool is_selected = false;
  bool was_created = false;  // Its ID shows that it was created after the last listing.
  bool is_new = false;       // The checkpoint does not show that the table existed under this name.

  SourceTable outline() const { return {name, id, columns, key}; }
};

class ExcludedColumns {
 public:
  struct Entry {
    std::string id = {};  // It is empty if the last listing lacked the table.
    Exclusions exclusions = {};
    // These also apply to the exclusions of a table that this one replaces or is a copy of.
    std::vector<ColumnRename> renames = {};
    int32_t last_column = 0;  // the ID of the last column in the last listing
    bool departed = false;    // The table is known to have been renamed or dropped.
    friend bool operator==(const Entry&, const Entry&) = default;
  };
  using Entries = std::map<SourceName, Entry>;

  ExcludedColumns(model::PipelineRules rules, Entries entries, int64_t unfollowed);

  bool in_use() const { return in_use_; }
  const Entries& entries() const { return entries_; }
  // Returns the most tables for which the checkpoint has had no room. It never falls, because a table also
  // loses its entry through a rename that was missed.
  int64_t unfollowed() const { return unfollowed_; }
  // Notes that a table has a target, so its entry outlasts it. The ID is empty if the table is gone, and
  // absent if it is unknown.
  void add_mirrored(const SourceName& name, const std::optional<std::string>& id);
  // Takes the IDs of the tables whose changes the stream delivers before their rows are read again.
  void set_streamed(std::set<std::string> ids) { streamed_ = std::move(ids); }
  // Takes what only a checkpoint, a target or the stream has shown of a table.
  void learn(const SourceName& name, const std::string& id, const Exclusions& exclusions);

  // These take the statements of a source without IDs, in their order.
  void rename_columns(const SourceName& table, const std::vector<ColumnRename>& renames, bool late = false);
  void share_rows(const SourceName& from, const SourceName& to);
  void rename_table(const SourceName& from, const SourceName& to);
  void drop_table(const SourceName& name);  // It drops a database if the table's name is empty.

  // Whether follow() needs the table's columns.
  bool needs_columns(const ListedTable& table) const;
  // Whether no listing has had this column, and the stream may not show under which name it got its values.
  bool is_unseen(const ListedTable& table, const SourceColumn& column) const;
  // Whether the tables are as the statements so far have left them. If not, follow() must guess.
  bool explains(const std::vector<ListedTable>& tables) const;
  // Takes all tables. After a gap, neither IDs nor the statements so far identify them.
  void follow(const std::vector<ListedTable>& tables, bool after_gap);

  // Returns the exclusions of a table that the source has described.
  Exclusions of(const SourceTable& table) const;
  // Whether a table has exclusions, or may get some from a rule.
  bool may_hide(const SourceName& name) const { return entries_.contains(name) || has_rule(name); }
  // Whether a rule's table exists under any name, or was mirrored.
  bool knows_table(const model::TableRule& rule) const;

 private:
  bool has_rule(const SourceName& name) const;
  bool is_named_by_rule(const SourceName& name) const;
  bool has_appeared(const ListedTable& table) const;
  Entry followed(const ListedTable& listed, const std::set<SourceName>& vanished, bool after_gap) const;
  Exclusions of_originals(const SourceTable& table, bool is_new, const std::vector<ColumnRename>& renames,
                          const std::set<SourceName>& vanished, bool after_gap) const;
  void suspect_unseen(const ListedTable& table, bool after_gap);
  void limit_size(const std::vector<ListedTable>& tables);
  const Entries::value_type* find_id(const std::string& id) const;

  model::PipelineRules rules_;
  bool in_use_;
  Entries entries_;
  int64_t unfollowed_;
  std::map<std::string, SourceName> names_;  // of the entries, by ID
  std::set<SourceName> mirrored_;
  std::set<std::string> streamed_;
  std::map<SourceName, std::string> seen_;  // the IDs in the last listing, or else in the checkpoint
  bool has_listed_ = false;
};

}  // namespace strom::ingest
