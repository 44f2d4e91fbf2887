// Runs DROP and UNDROP, and replaces a table. Calls block; any thread except the connection's loop. Errors
// have the codes of query_errors.h. docs/reference/sql.md is the manual.
#pragma once

#include "client/dropped_tables.h"
#include "sql/write/schema_statements.h"
#include "sql/write/write_control.h"

namespace strom::sql {

// For DROP TABLE, DROP DATABASE and UNDROP TABLE.
Status drop_or_undrop(SqlCatalog& catalog, const ClusterStatement& statement);

// Replaces a table by a drop and a CREATE, and brings the old table back if the new one cannot be filled.
class TableReplacement {
 public:
  // What to do if the servers cannot keep the old table.
  enum class IfNotKept : uint8_t { kRefuse, kDelete };

  // Drops `old` and creates the new table. The coordinator must have accepted the definition already, as it
  // does before it reports an existing table. After an error the old table is back, unless the error says
  // otherwise. The source outlives the result.
  static Result<TableReplacement> begin(const WriteControl& control, const model::TableInfo& old,
                                        const model::TableDescriptor& descriptor, IfNotKept if_not_kept);

  // Keeps the new table, tiers its rows, and says for how long the old one can be undropped.
  void commit(const WriteControl& control) const;
  // Drops the new table and undrops the old one. Returns `failure` with what became of them.
  Error roll_back(const Error& failure) const;

 private:
  TableReplacement(const scan::Source& source, const model::TableInfo& old)
      : source_(&source), path_(old.path), old_id_(old.table_id) {}

  Status drop_old(IfNotKept if_not_kept, bool has_lake);
  Status create_new(const model::TableDescriptor& descriptor);
  Status restore_old() const;

  const scan::Source* source_;
  model::TablePath path_;
  model::TableId old_id_;
  std::optional<model::TableId> new_id_;
  bool kept_ = false;
  bool tiers_ = false;  // The new table has a lake.
};

}  // namespace strom::sql
