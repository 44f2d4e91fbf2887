#include "coordinator/mirror_guard.h"

#include <algorithm>

#include "model/mirror.h"
#include "model/mirror_guard.h"

namespace strom::coordinator {

namespace {

// The event's own plan reports a missing table.
Status check_table_writer(const TableState* table, uint64_t mirror) {
  if (table == nullptr) return {};
  return model::check_mirror_writer(table->path, table->registration.properties, mirror);
}

// Options, such as indexes and the lake, stay the user's to change. The mark itself has rules of its own.
bool needs_table_writer(const AlterTable& event) {
  if (event.rescale || !event.columns.empty()) return true;
  return event.mirror != 0 && !event.set.contains(model::kMirrorKey) &&
         std::ranges::count(event.reset, model::kMirrorKey) == 0;
}

// A purge that finds no partition on the servers goes on to the lake.
Status check_partition_drop(const TableState* table, const DropPartition& event) {
  Status allowed = check_table_writer(table, event.mirror);
  if (allowed.ok()) return allowed;
  const auto partition = model::resolve_partition(event.path, table->registration.partition_keys, event.spec,
                                                  model::PartitionUse::kExisting);
  return partition.ok() && table->partitions.contains(partition->name()) ? allowed : Status();
}

}  // namespace

Status check_mirror_guard(const State& state, const Event& event) {
  if (const auto* alter = std::get_if<AlterTable>(&event); alter != nullptr && needs_table_writer(*alter))
    return check_table_writer(state.find_table(alter->path), alter->mirror);
  if (const auto* create = std::get_if<CreatePartition>(&event); create != nullptr && create->mirror != 0)
    return check_table_writer(state.find_table(create->path), create->mirror);
  if (const auto* drop = std::get_if<DropPartition>(&event); drop != nullptr && !drop->expiry)
    return check_partition_drop(state.find_table(drop->path), *drop);
  if (const auto* deletion = std::get_if<DeleteRecords>(&event))
    return check_table_writer(state.find_table(deletion->table), 0);
  return {};
}

}  // namespace strom::coordinator
