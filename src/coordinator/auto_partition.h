// What the clock asks of auto-partitioned tables: partitions for the time that begins, and the end of those
// that are past retention. The answers are ordinary events, which plan() checks like those of clients. Pure.
// Upstream counterpart: coordinator/AutoPartitionManager.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/event.h"

namespace strom::coordinator {

// Partitions to drop come first, so that they make room within max.partition.num. Nothing for a table that is
// not auto-partitioned, and none are made ahead for a table with several partition keys: their other values
// are not known. At most `max_partitions` are created ahead, whatever the table's options say.
std::vector<Event> auto_partition_events(const TableState& table, Timestamp now, int32_t max_partitions);
// The same for all tables.
std::vector<Event> auto_partition_events(const State& state, Timestamp now, int32_t max_partitions);

inline bool is_auto_partition_option(std::string_view key) {
  return key.starts_with("table.auto-partition.");
}
// Returns the names of the partitions that are past retention if the table has these properties. Invalid
// properties expire none.
std::vector<std::string> expired_partitions(const TableState& table, const model::Properties& properties,
                                            Timestamp now);
// Returns those of them that the table's own properties retain.
std::vector<std::string> newly_expired_partitions(const TableState& table,
                                                  const model::Properties& properties, Timestamp now);

}  // namespace strom::coordinator
