// RowReader: the rows of log batches as JSON. A batch names its schema by number; the schema and the table's
// log format come from the metadata store beside the log, or from the user.
#pragma once

#include <map>
#include <vector>

#include "format/log_batch.h"
#include "model/schema.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

class RowReader {
 public:
  // For the log to which the segment `source` belongs. kInvalidConfig says what to give when there is no
  // schema.
  static Result<RowReader> make(const Source& source, const RowOptions& options);

  // {"offset":0,"change":"+A","row":{"a":1}} for each. `batch` is a whole one.
  Result<std::vector<Json>> rows(ByteView batch) const;
  // Returns {"a":1} for a value of a KV store.
  Result<Json> stored_row(ByteView value) const;

 private:
  Status ask_servers(const ServerArguments& servers, const model::local_paths::BucketDir& bucket);
  Result<const model::DataType*> row_type(model::SchemaId schema) const;

  model::TableOptions table_;
  model::LogFormat format_ = model::LogFormat::kArrow;
  std::map<model::SchemaId, model::DataType> row_types_;
  std::optional<model::DataType> given_;  // by the user, for batches of any schema
};

}  // namespace strom::app::dump
