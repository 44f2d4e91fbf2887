// The IDs of a table that is restored from a backup copy.
#include "coordinator/plan.h"
#include "coordinator/reservations.h"
#include "model/node_paths.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"

namespace strom::coordinator {

namespace {

// No client's attempt starts like this.
constexpr std::string_view kSuperseded = " ";
// Clocks differ, and the cleaner may have begun to delete the files of a reservation that is almost due.
constexpr Millis kReservationMargin = std::chrono::hours(1);

std::vector<std::string> reserved_directories(const Settings& settings, const TablePath& path, TableId id) {
  namespace remote_paths = model::remote_paths;
  const std::string root = settings.remote_data_dir + "/";
  return {root + remote_paths::log_table_dir({path, std::nullopt}, id, std::nullopt),
          root + remote_paths::kv_table_dir(path, id), root + remote_paths::lake_table_dir(path, id)};
}

}  // namespace

Reservations reservations_of(const State& state, const Settings& settings, const ReserveTable& event,
                             Timestamp now) {
  Reservations found;
  for (const auto& [name, garbage] : state.garbage) {
    const auto* table = std::get_if<model::TableGarbage>(&garbage);
    if (table == nullptr || table->attempt.empty() ||
        table->directories != reserved_directories(settings, event.path, table->table))
      continue;
    if (table->attempt == event.attempt && table->not_before.value > now.value + kReservationMargin.count()) {
      found.own = *table;
    } else {
      found.others.push_back(*table);
    }
  }
  return found;
}

Plan plan_reserve_table(const State& state, const Settings& settings, const ReserveTable& event,
                        Timestamp now) {
  Plan plan;
  Reservations found = reservations_of(state, settings, event, now);
  // The new attempt deletes their lake tables, so they must not be attached any more.
  for (model::TableGarbage& other : found.others) {
    if (other.attempt.starts_with(kSuperseded)) continue;
    other.attempt.insert(0, kSuperseded);
    add_garbage(std::move(other), plan);
  }
  if (!found.own) {
    const TableId id(state.next_table_id);
    found.own = model::TableGarbage{.table = id,
                                    .partition = std::nullopt,
                                    .directories = reserved_directories(settings, event.path, id),
                                    .attempt = event.attempt,
                                    .first_partition = PartitionId(state.next_partition_id)};
    const SetNextIds next{id.value + 1, state.next_partition_id + event.partitions};
    plan.writes.push_back(metastore::Operation::put(std::string(model::node_paths::kTableIdCounter),
                                                    model::encode_counter(next.next_table_id)));
    plan.writes.push_back(metastore::Operation::put(std::string(model::node_paths::kPartitionIdCounter),
                                                    model::encode_counter(next.next_partition_id)));
    plan.changes.emplace_back(next);
  }
  found.own->not_before = event.until;
  add_garbage(*std::move(found.own), plan);
  return plan;
}

}  // namespace strom::coordinator
