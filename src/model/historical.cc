#include "model/historical.h"

namespace strom::model {

namespace {

bool is_older_partition(const TableInfo& table, std::string_view name, Timestamp now, int32_t units_ago) {
  const AutoPartitionOptions& options = table.options.auto_partition;
  if (!table.is_auto_partitioned() || units_ago < 0 || !is_partition_time(options, name)) return false;
  const Result<TimeZone> zone = options.zone();
  return zone.ok() && name < auto_partition_value(options, *zone, now, -units_ago);
}

}  // namespace

bool is_expired_partition(const TableInfo& table, std::string_view name, Timestamp now) {
  return is_older_partition(table, name, now, table.options.auto_partition.num_retention);
}

bool is_past_partition(const TableInfo& table, std::string_view name, Timestamp now) {
  return is_older_partition(table, name, now, 0);
}

std::shared_ptr<const TableInfo> table_as_stored(const PhysicalTablePath& path,
                                                 std::shared_ptr<const TableInfo> table) {
  if (path.partition != kHistoricalPartition || !table->has_primary_key()) return table;
  auto stored = std::make_shared<TableInfo>(*table);
  stored->schema =
      Schema::make({.columns = table->schema.columns(), .highest_field_id = table->schema.highest_field_id()})
          .value();
  return stored;
}

}  // namespace strom::model
