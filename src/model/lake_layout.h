// LakeLayout: the table options that arrange an Iceberg table for queries. Pure; any thread.
// Manual: docs/reference/lakehouse.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "model/table_descriptor.h"

namespace strom::model {

inline constexpr std::string_view kLakePartitionByKey = "table.datalake.partition-by";
inline constexpr std::string_view kLakePartitionRetentionKey = "table.datalake.partition-retention";
inline constexpr std::string_view kLakeSortByKey = "table.datalake.sort-by";
inline constexpr std::string_view kIcebergVersionKey = "iceberg.format-version";
inline constexpr size_t kMaxLakeSortColumns = 16;

namespace feature {
// An Iceberg table may have a layout or a format version that an older coordinator's worker cannot write.
inline constexpr std::string_view kLakeLayout = "lake-layout";
}  // namespace feature

enum class TimeTransform : uint8_t { kYear, kMonth, kDay, kHour };
// The names are those of Iceberg's partition transforms.
std::string_view transform_name(TimeTransform transform);
std::optional<TimeTransform> parse_time_transform(std::string_view name);

struct LakeLayout {
  struct Partitioning {
    TimeTransform transform = TimeTransform::kDay;
    std::string column;
  };
  struct SortKey {
    std::string column;
    bool descending = false;
    bool nulls_last = false;

    friend bool operator==(const SortKey&, const SortKey&) = default;
  };

  std::optional<Partitioning> partition_by;
  std::optional<Millis> retention;
  std::vector<SortKey> sort_by;

  // Checks only the syntax. kInvalidConfig names the option.
  static Result<LakeLayout> parse(const Properties& properties);
  // Returns the key of an option that names the column, if any does.
  std::optional<std::string_view> option_naming(std::string_view column) const;
};

// Returns kInvalidConfig, with the remedy, unless the options fit the table's kind, format and columns.
Status check_lake_layout(const TableDescriptor& table);
bool wants_iceberg_version_3(const Properties& custom_properties);
// Whether the table needs feature::kLakeLayout.
bool uses_lake_layout(const TableDescriptor& table);
// Returns what a user must know who sets this option to this value, if anything.
std::optional<std::string> lake_layout_warning(std::string_view key, std::string_view value,
                                               bool has_primary_key);

}  // namespace strom::model
