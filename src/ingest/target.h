// Creating, changing and emptying the tables that a pipeline writes. The stored checkpoint must list a table
// first. Lives on: the worker's loop. Fluss has no counterpart.
#pragma once

#include "client/kv_scanner.h"
#include "ingest/worker.h"
#include "model/column_changes.h"

namespace strom::ingest {

// Whether an error of these functions or of a SourceWriter concerns only its table, which then stops. After
// any other, the driver returns it and replays.
bool stops_table(ErrorCode code);
// Returns "`strom ingest resync PIPELINE TABLE`".
std::string resync_command(const model::Pipeline& pipeline, std::string_view table);

// Returns nothing if the table or the pipeline's database does not exist.
async::Task<Result<std::optional<model::TableInfo>>> find_target(Worker& worker, std::string table);
// Returns the lake format of new targets. Without a lake, it is the one that enabling the lake would choose.
model::LakeFormat target_lake_format(const Worker& worker);
bool is_bucket_key_type(const model::DataType& type, model::LakeFormat format);
// Returns a table with the pipeline's properties and bucket count. A primary-key table is bucketed by the
// first key column that its lake format can bucket by.
model::TableDescriptor target_descriptor(const Worker& worker, model::Schema schema);
// Creates the database and the table unless they exist.
async::Task<Result<model::TableInfo>> create_target(Worker& worker, std::string table,
                                                    model::TableDescriptor descriptor);
inline async::Task<Result<model::TableInfo>> create_target(Worker& worker, std::string table,
                                                           model::Schema schema) {
  return create_target(worker, std::move(table), target_descriptor(worker, std::move(schema)));
}
// Applies the changes, after allowing layout changes if they need that. The table's writer then needs
// refresh_schema().
async::Task<Result<model::TableInfo>> alter_target(Worker& worker, model::TableInfo table,
                                                   model::ColumnChanges changes);

// Converts a value to a type for which model::is_widening() holds.
void widen(format::Value& value, const model::DataType& type);

// Deletes all rows of a primary-key table, a page at a time, after writer.advance(at).
class Eraser {
 public:
  // Returns true when the table is empty and that is acknowledged.
  async::Task<Result<bool>> erase_some(Worker& worker, client::SourceWriter& writer, model::SourcePoint at);
  // Must run to its end before this goes away, unless erase_some() returned true.
  async::Task<void> close();

 private:
  std::unique_ptr<client::KvScanner> scanner_;
};

}  // namespace strom::ingest
