// The historical partition: where a lake table takes writes and lookups for partitions that have expired.
// Pure; any thread. Written down in docs/reference/lakehouse.md.
#pragma once

#include <memory>
#include <string_view>

#include "model/partition.h"
#include "model/table_info.h"

namespace strom::model {

// The partition is a valid time that is past the table's retention, so it cannot be created any more.
bool is_expired_partition(const TableInfo& table, std::string_view name, Timestamp now);
// The same for a time before the current partition's.
bool is_past_partition(const TableInfo& table, std::string_view name, Timestamp now);

// False for a day that its month lacks, such as 20200230, which is_partition_time() accepts. For names that
// it accepts; implemented in auto_partition.cc.
bool is_calendar_time(const AutoPartitionOptions& options, std::string_view name);

// The table as a replica of `path` stores it. The historical partition has a log but no KV store, so there it
// lacks its primary key.
std::shared_ptr<const TableInfo> table_as_stored(const PhysicalTablePath& path,
                                                 std::shared_ptr<const TableInfo> table);

}  // namespace strom::model
