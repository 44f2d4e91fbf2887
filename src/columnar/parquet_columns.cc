#include "columnar/parquet_columns.h"

#include <algorithm>

#include <arrow/io/interfaces.h>
#include <arrow/type.h>
#include <arrow/util/key_value_metadata.h>
#include <parquet/arrow/schema.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>
#include <parquet/types.h>

#include "columnar/arrow_status.h"
#include "columnar/parquet_footer.h"
#include "columnar/parquet_statistics.h"
#include "columnar/store_file.h"

namespace strom::columnar {

namespace {

bool has_common_leaves(const parquet::SchemaDescriptor& schema, const parquet::arrow::SchemaField& field) {
  if (!field.is_leaf()) {
    return std::ranges::all_of(field.children,
                               [&](const auto& child) { return has_common_leaves(schema, child); });
  }
  const parquet::ColumnDescriptor& leaf = *schema.Column(field.column_index);
  const parquet::LogicalType& type = *leaf.logical_type();
  // Parquet defines a timestamp that has only a converted type as UTC, but DuckDB reads it without a zone.
  if (type.is_timestamp() &&
      dynamic_cast<const parquet::TimestampLogicalType&>(type).is_from_converted_type())
    return false;
  return leaf.physical_type() != parquet::Type::INT96 &&
         (type.is_none() || type.is_string() || type.is_int() || type.is_decimal() || type.is_date() ||
          type.is_time() || type.is_timestamp());
}

Result<std::optional<FileColumns>> columns_in_footer(const parquet::FileMetaData& footer,
                                                     const PlainFile& file, const arrow::FieldVector& wanted,
                                                     const std::set<size_t>& bounded) {
  const std::optional<FileColumns> uncertain;
  // With this key, some readers take binary columns for geometries.
  const auto& metadata = footer.key_value_metadata();
  if (footer.num_rows() != file.rows || (metadata != nullptr && metadata->Contains("geo"))) return uncertain;
  parquet::arrow::SchemaManifest manifest;
  STROM_TRY(from_arrow(parquet::arrow::SchemaManifest::Make(
      footer.schema(), metadata, parquet::ArrowReaderProperties(false), &manifest)));
  FileColumns result;
  arrow::FieldVector stored;
  for (const auto& field : manifest.schema_fields) {
    stored.push_back(field.field);
    result.stored_names.push_back(field.field->name());
  }
  const ColumnRules rules = file.rules();
  const auto resolved = STROM_TRY(resolve_columns(stored, wanted, rules, [](size_t) { return false; }));
  for (size_t i = 0; i < resolved.size(); ++i) {
    if (const auto position = resolved[i].stored) {
      if (!has_common_leaves(*footer.schema(), manifest.schema_fields[*position])) return uncertain;
      result.columns.push_back({stored[*position], resolved[i].type});
      const parquet::arrow::SchemaField& field = manifest.schema_fields[*position];
      if (!bounded.contains(i) || !field.is_leaf()) continue;
      ColumnStatistics statistics = leaf_statistics(footer, field.column_index, *field.field->type());
      result.columns.back().min = std::move(statistics.min);
      result.columns.back().max = std::move(statistics.max);
      for (int index = 0; index < footer.num_row_groups(); ++index) {
        const auto group = footer.RowGroup(index);
        result.columns.back().groups.push_back(
            {group->num_rows(),
             chunk_statistics(*group->ColumnChunk(field.column_index), *field.field->type())});
      }
    } else {
      if (rules.defaults.contains(field_id(*wanted[i])) || !wanted[i]->nullable()) return uncertain;
      result.columns.emplace_back();
    }
  }
  return std::optional(std::move(result));
}

}  // namespace

Result<std::optional<FileColumns>> file_columns(lake::Store& store, const PlainFile& file,
                                                const arrow::FieldVector& wanted,
                                                const std::set<size_t>& bounded) {
  try {
    const auto footer =
        read_footer(store, file.path, file.bytes, open_store_file(store, file.path, file.bytes));
    return columns_in_footer(*footer, file, wanted, bounded);
  } catch (const std::exception& thrown) {
    return make_error(ErrorCode::kCorruptRecord, "cannot read {}: {}", file.path, thrown.what());
  }
}

}  // namespace strom::columnar
