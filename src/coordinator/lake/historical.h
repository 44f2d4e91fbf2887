// Which tables can have a historical partition, and when it is created and dropped. Pure. Written down in
// docs/reference/lakehouse.md.
#pragma once

#include <optional>

#include "coordinator/event.h"

namespace strom::coordinator {

bool has_historical_partition(const TableState& table);
// The operator's next step, for the message of a refusal.
std::string how_to_drop_historical_partition(const TableState& table);

// kInvalidConfig if the option is set, but the table cannot have a historical partition.
Status check_historical_table(const model::TableOptions& options, const model::TableDescriptor& table);

// kInvalidAlterTable if the partition exists, and with these options its rows would not reach the lake, or an
// expired partition could be created again.
Status check_historical_alteration(const TableState& table, const model::TableOptions& options);

// Creates the partition if the option is set. Otherwise drops it, which waits until the lake has its rows.
std::optional<Event> historical_partition_event(const TableState& table);

}  // namespace strom::coordinator
