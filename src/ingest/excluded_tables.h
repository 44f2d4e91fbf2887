// ExcludedTables: keeps a table that --exclude leaves out from arriving under another name. Each name that it
// takes is withheld from then on, so a rebuilt copy of it stays out too. A table's origin is the name under
// which a pattern matched it. Pure. Lives on: the source's thread, and the driver's between the source's
// calls. Usage: docs/reference/mirrored-tables.md. Format: docs/formats/pipelines.md.
#pragma once

#include <map>
#include <set>

#include "ingest/excluded_columns.h"

namespace strom::ingest {

class ExcludedTables {
 public:
  // The checkpoint must have room for this many IDs. Beyond them, every table that existed is suspected.
  static constexpr size_t kMaxIds = 10'000;

  // It says how far the source's renames are known.
  struct Progress {
    std::string server = {};   // The IDs and the position are this server's. It is empty if unknown.
    LogPosition position = 0;  // Only MySQL has one, before which all renames were followed.
    bool has_gap = false;      // Renames may have been missed, so no table may start before a listing.
    int64_t newest_id = 0;     // Only PostgreSQL has one: the highest OID of a table in the last listing.
    // An earlier release may have read the catalog after the renames that follow. This is not stored.
    bool is_late = false;
    // In MySQL, these excluded tables have no rows at `position`, except those of a mirrored table.
    std::set<SourceName> empty = {};
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  // The checkpoint stores this. `names` and `ids` give origins.
  struct Record {
    std::map<std::string, SourceName> names = {};
    std::map<std::string, SourceName> ids = {};
    Progress progress = {};
    ExcludedColumns::Entries columns = {};
    int64_t unfollowed = 0;
    friend bool operator==(const Record&, const Record&) = default;
  };
  using ListedTable = ingest::ListedTable;

  // Forgets the origins that no pattern matches any more. The pipeline must outlive this object.
  ExcludedTables(const model::Pipeline& pipeline, std::vector<model::PipelineTable> owned, Record record);

  // Whether the pipeline excludes anything. If not, the source need not follow renames.
  bool in_use() const { return !pipeline_.exclude.empty() || columns_.in_use(); }
  Record record() const {
    return {record_.names, record_.ids, record_.progress, columns_.entries(), columns_.unfollowed()};
  }
  // This object passes on to them what it learns about tables.
  ExcludedColumns& columns() { return columns_; }
  Progress& progress() { return record_.progress; }
  // Notes that a table has a target. Its shadow table may then replace it.
  void add_mirrored(const SourceName& name, const std::optional<std::string>& id = {});

  // Takes the renames of a source whose tables have no IDs, in their order.
  void rename(const SourceName& from, const SourceName& to);
  // Takes a dropped table likewise, or a dropped database if the table's name is empty.
  void drop(const SourceName& name);
  // Takes a move of rows into or out of a partition likewise.
  void share_rows(const SourceName& from, const SourceName& to);
  // These take a table that has no rows, and a write to a table, or to any if the name is empty.
  void note_empty(const SourceName& name);
  void note_write(const SourceName& name);

  // Sets the flags of listed tables, which the calls below need.
  void classify(std::vector<ListedTable>& tables) const;
  // Takes all tables of a source whose IDs survive a rename, selected or not.
  void follow_ids(const std::string& server, const std::vector<ListedTable>& tables);
  // Takes all tables of a source without IDs, after all statements that preceded the listing. If an excluded
  // table is absent and no statement says why, each new table may be it, and is withheld.
  void follow_names(const std::set<SourceName>& existing);

  // Returns nothing unless the name is excluded or withheld. An exact name in --tables is never withheld.
  std::optional<SourceName> origin(const SourceName& name) const;
  // Whether the rows of `from` must not arrive as a partition of `to`.
  bool keeps_out(const SourceName& from, const SourceName& to) const;
  // Whether the last listing had this excluded table, and no statement has removed it since.
  bool has_listed(const SourceName& name) const { return record_.ids.contains(name.to_string()); }
  // Skips a selected table if it is withheld, and names the remedy.
  void mark(SourceTable& table) const;

 private:
  bool excludes(const SourceName& name) const;
  bool is_new(const SourceName& name) const;
  bool may_become(const SourceName& origin, const SourceName& name) const;
  void withhold(const SourceName& name, const SourceName& origin);
  void withhold_new(const std::set<SourceName>& existing, const SourceName& absent);
  void close_gap(const std::set<SourceName>& existing);

  const model::Pipeline& pipeline_;
  std::vector<model::PipelineTable> owned_;
  std::set<SourceName> mirrored_;
  std::set<SourceName> departed_;  // Statements have dropped or renamed these since follow_names().
  ExcludedColumns columns_;
  Record record_;  // Its `columns` are empty.
};

}  // namespace strom::ingest
