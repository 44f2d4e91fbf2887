// model::with_table_name() for the coordinator's state. Pure.
#pragma once

#include "coordinator/state.h"
#include "model/table_names.h"

namespace strom::coordinator {

inline Error with_table_name(Error error, TableId id, const State& state) {
  const TableState* table = state.find_table(id);
  if (table == nullptr) return error;
  return model::with_table_name(std::move(error), id, table->path, [&state](PartitionId partition) {
    const auto found = state.partition_names.find(partition);
    return found == state.partition_names.end() ? std::nullopt : std::optional(found->second);
  });
}

}  // namespace strom::coordinator
