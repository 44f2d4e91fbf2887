// The column statistics in manifests, by which readers skip files. Format: docs/formats/paimon.md.
#pragma once

#include "columnar/parquet_writer.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

// `columns` are those of `row_type`. Bounds of strings are rounded outwards to `characters`; with 0, only the
// system columns get bounds. Pure; any thread.
Result<Statistics> encode_statistics(const model::DataType& row_type,
                                     std::span<const columnar::ColumnStatistics> columns, int64_t rows,
                                     int64_t characters);

struct Bounds {
  format::Value min;  // null: unknown
  format::Value max;
  bool all_null = false;
};

// Of a field of the latest schema, in a file of any schema. Nothing is known about a null `field`.
Result<Bounds> column_bounds(TableDirectory& directory, const DataFile& file, const Field* field);

}  // namespace strom::paimon
