// ExcludedTables: keeps a table that --exclude leaves out from arriving under another name. Each name that it
// takes is withheld from then on, so a rebuilt copy of it stays out too. A table's origin is the name under
// which a pattern matched it. Pure. Lives on: the source's thread, and the driver's between the source's
// calls. Usage: docs/reference/mirrored-tables.md. Format: docs/formats/pipelines.md.
#pragma once

#include <map>
#include <set>

#include "ingest/source.h"

namespace strom::ingest {

class ExcludedTables {
 public:
  // The checkpoint must have room for this many IDs.
  static constexpr size_t kMaxIds = 10'000;

  // It says how far the source's renames are known.
  struct Progress {
    std::string server = {};   // The IDs and the position are this server's. It is empty if unknown.
    LogPosition position = 0;  // Only MySQL has one, before which all renames were followed.
    bool has_gap = false;      // Renames may have been missed, so no table may start before close_gap().
    friend bool operator==(const Progress&, const Progress&) = default;
  };
  // The checkpoint stores this. Both maps give origins.
  struct Record {
    std::map<std::string, SourceName> names = {};
    std::map<std::string, SourceName> ids = {};
    Progress progress = {};
    friend bool operator==(const Record&, const Record&) = default;
  };
  struct ListedTable {
    SourceName name;
    std::string id = {};
    std::string created_as = {};  // The name of its primary key suggests this one, unless it is empty.
  };

  // Forgets the origins that no pattern matches any more. The pipeline must outlive this object.
  ExcludedTables(const model::Pipeline& pipeline, std::vector<model::PipelineTable> owned, Record record);

  // Whether the pipeline excludes anything. If not, the source need not follow renames.
  bool in_use() const { return !pipeline_.exclude.empty(); }
  const Record& record() const { return record_; }
  Progress& progress() { return record_.progress; }
  // Notes that a table has a target. Its shadow table may then replace it.
  void add_mirrored(const SourceName& name) { mirrored_.insert(name); }

  // Takes the renames of a source whose tables have no IDs, in their order.
  void rename(const SourceName& from, const SourceName& to);
  // Takes all tables of a source whose IDs survive a rename, selected or not.
  void follow_ids(const std::string& server, const std::vector<ListedTable>& tables);
  // Takes all tables. If an excluded one is absent after a gap, each new table may be it, and is withheld.
  void close_gap(const std::set<SourceName>& existing);

  // Returns nothing unless the name is excluded or withheld. An exact name in --tables is never withheld.
  std::optional<SourceName> origin(const SourceName& name) const;
  // Skips a selected table if it is withheld, and names the remedy.
  void mark(SourceTable& table) const;

 private:
  bool excludes(const SourceName& name) const;
  bool is_new(const SourceName& name) const;
  void withhold(const SourceName& name, const SourceName& origin);

  const model::Pipeline& pipeline_;
  std::vector<model::PipelineTable> owned_;
  std::set<SourceName> mirrored_;
  Record record_;
};

}  // namespace strom::ingest
