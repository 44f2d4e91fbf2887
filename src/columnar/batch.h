// Arrow record batches of a table's rows and changes. Pure; any thread.
//
// The canonical Arrow type of a column is the one in log batches, with the time zone UTC for TIMESTAMP_LTZ:
//   CHAR, STRING utf8      BINARY(n) fixed_size_binary(n)      BYTES binary      DECIMAL decimal128
//   DATE date32            TIME, TIMESTAMP: seconds at precision 0, ms up to 3, us up to 6, ns above
//   ARRAY list<element>    MAP map<key, value>                 ROW struct
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <arrow/type_fwd.h>

#include "base/result.h"
#include "format/row/value.h"
#include "model/schema.h"

namespace strom::columnar {

using Batch = std::shared_ptr<arrow::RecordBatch>;
using SchemaPtr = std::shared_ptr<arrow::Schema>;
// Each call returns the next batch, which may be empty, and null at the end. One thread at a time.
using BatchStream = std::move_only_function<Result<Batch>()>;

// A change batch has the table's columns, then these four. Users cannot give a column these names.
inline constexpr const char* kBucketColumn = "__bucket";        // int32
inline constexpr const char* kOffsetColumn = "__offset";        // int64; -1 for a row of a KV scan
inline constexpr const char* kTimestampColumn = "__timestamp";  // timestamp[ms, UTC]; -1 likewise
inline constexpr const char* kChangeColumn = "_change_type";    // int8: format::ChangeType

// Registers Arrow's compute functions. Call it once before anything else in this module.
Status initialize_arrow();

std::shared_ptr<arrow::DataType> arrow_type(const model::DataType& type);
SchemaPtr row_schema(const std::vector<model::Column>& columns);
SchemaPtr change_schema(const std::vector<model::Column>& columns);

// The field with this Parquet field ID.
std::shared_ptr<arrow::Field> with_field_id(const std::shared_ptr<arrow::Field>& field, int32_t id);
// -1 if it has none.
int32_t field_id(const arrow::Field& field);

// Converts an array. Fields of structs are matched by name, and a missing one is null. Times and timestamps
// are rounded down to a coarser unit; any other loss or overflow is kCorruptRecord.
Result<std::shared_ptr<arrow::Array>> convert(const std::shared_ptr<arrow::Array>& array,
                                              const std::shared_ptr<arrow::DataType>& type);
// The columns of `schema`, taken from the batch by name and converted; a missing one is null. Errors name the
// column, also for a null in a column that is not nullable.
Result<Batch> conform(const Batch& batch, const SchemaPtr& schema);

// `batches` is not empty, and all have one schema.
Result<Batch> concatenate(const std::vector<Batch>& batches);
Result<Batch> take(const Batch& batch, const std::vector<int32_t>& rows);
// Keeps the rows whose bits are set. It copies whole runs, so it beats take() if few rows go.
Result<Batch> filter_rows(const Batch& batch, std::vector<uint8_t> kept);
// Bytes of the buffers that the batch keeps alive.
size_t memory_of(const arrow::RecordBatch& batch);

// One value of an array that is not nested. Times become milliseconds.
format::Value value_at(const arrow::Array& array, int64_t row);

}  // namespace strom::columnar
