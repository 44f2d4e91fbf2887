// The parameters and results of queries by key as Arrow data. Pure; any thread.
#pragma once

#include "columnar/batch.h"
#include "serve/key_query.h"

namespace strom::sql {

// Returns the type that DuckDB exports for a column of this type, in a session with this time zone.
std::shared_ptr<arrow::DataType> exported_type(const model::DataType& type, const std::string& time_zone);
columnar::SchemaPtr exported_schema(const serve::KeyDescription& description, const std::string& time_zone);
// The batch has `schema`, which is the result's exported_schema().
Result<columnar::Batch> exported_batch(const serve::KeyResult& result, const columnar::SchemaPtr& schema);

// Returns nothing if a parameter is named, or has a type that no key has.
std::optional<std::vector<serve::KeyParameter>> key_parameters(const arrow::RecordBatch& batch, int64_t row);

}  // namespace strom::sql
