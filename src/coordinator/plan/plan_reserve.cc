// The IDs of a table that is restored from a backup copy.
#include "coordinator/plan.h"
#include "model/node_paths.h"

namespace strom::coordinator {

Plan plan_reserve_table(const State& state, const Settings&, const ReserveTable& event, Timestamp) {
  Plan plan;
  const SetNextIds next{state.next_table_id + 1, state.next_partition_id + event.partitions};
  plan.writes.push_back(metastore::Operation::put(std::string(model::node_paths::kTableIdCounter),
                                                  model::encode_counter(next.next_table_id)));
  plan.writes.push_back(metastore::Operation::put(std::string(model::node_paths::kPartitionIdCounter),
                                                  model::encode_counter(next.next_partition_id)));
  plan.changes.emplace_back(next);
  add_garbage(model::TableGarbage{.table = TableId(state.next_table_id),
                                  .partition = std::nullopt,
                                  .directories = {},
                                  .not_before = event.until,
                                  .attempt = event.attempt,
                                  .first_partition = PartitionId(state.next_partition_id)},
              plan);
  return plan;
}

}  // namespace strom::coordinator
