#include "iceberg/row_order.h"

#include <arrow/api.h>

namespace strom::iceberg {

namespace {

constexpr int64_t kMinSampledRows = 16;
constexpr double kAscendingShare = 0.9;

// Compares rows that are far apart, since concurrent writers disturb the order of neighbours.
Result<double> ascending_share(const arrow::RecordBatch& rows, const std::vector<std::string>& columns) {
  const columnar::Keys values = STROM_TRY(columnar::Keys::of(rows, columns));
  const size_t half = values.size() / 2;
  size_t ascending = 0;
  for (size_t row = 0; row < half; ++row) ascending += values[row] < values[row + half] ? 1 : 0;
  return static_cast<double>(ascending) / static_cast<double>(half);
}

bool is_time_column(const Layout& layout, const Field& column) {
  const bool is_time =
      column.kind == Kind::kDate || column.kind == Kind::kTimestamp || column.kind == Kind::kTimestampTz;
  return is_time && !is_system_column(column.name) &&
         std::ranges::count(layout.spec, column.id, &PartitionField::source_id) == 0;
}

bool is_text_column(const Field& column) {
  return column.kind == Kind::kString || column.kind == Kind::kBinary;
}

}  // namespace

std::vector<columnar::SortColumn> sort_columns(const Layout& layout) {
  std::vector<columnar::SortColumn> order;
  order.reserve(layout.order.fields.size());
  for (const SortField& field : layout.order.fields)
    order.push_back({layout.schema.find(field.source_id)->name, field.descending, field.nulls_last});
  return order;
}

Result<std::optional<const Field*>> choose_time_order(const Layout& layout, const arrow::RecordBatch& rows) {
  if (rows.num_rows() < kMinSampledRows) return std::optional<const Field*>();
  std::vector<std::string> key;
  key.reserve(layout.key.size());
  for (const Field& field : layout.key) key.push_back(field.name);
  const Field* chosen = nullptr;
  double best = 0;
  for (const Field& column : layout.schema.columns) {
    if (!is_time_column(layout, column) || rows.GetColumnByName(column.name) == nullptr) continue;
    const double share = STROM_TRY(ascending_share(rows, {column.name}));
    if (chosen != nullptr && (share < kAscendingShare || share <= best)) continue;
    chosen = &column;
    best = share;
  }
  // If no time follows arrival, these rows are a copy or updates. Random text keys then ascend as a database
  // reads them, and serial numbers look random in a KV store, so the key's type decides.
  const bool keeps_key = best >= kAscendingShare ? STROM_TRY(ascending_share(rows, key)) >= kAscendingShare
                                                 : std::ranges::none_of(layout.key, is_text_column);
  return std::optional(keeps_key ? nullptr : chosen);
}

}  // namespace strom::iceberg
