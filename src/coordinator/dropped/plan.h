// The coordinator's decisions about dropped tables, and about tables that are attached with existing data.
// Pure. Rationale: docs/decisions/0090-undrop.md. Fluss has no counterpart.
//     table --drop--> kept --expiry--> expired --purge of its lake table, if any--> gone
//       ^----undrop----'
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

// Returns whether the table's leaders must refuse writes before a drop that is kept. Those of a diskless
// table upload their logs, and those of a topic wait for the markers of open transactions, which a dropped
// topic no longer gets.
bool needs_drop_seal(const State& state, const TableState& table);
bool is_sealed_for_drop(const TableState& table, const PartitionSeal& seal, Timestamp now);
// Adds to `plan` that the table is dropped, but keeps an entry.
Status keep_table(const State& state, const TableState& table, const KeepDropped& keep, Timestamp now,
                  Plan& plan);
// These are its steps. An entry counts only once the table's node is empty, which keep_as() does last.
Result<DroppedState> entry_of(const State& state, const TableState& table, const KeepDropped& keep,
                              Timestamp now);
void begin_keeping_tables(const State& state, Plan& plan);
void copy_table_nodes(const DroppedState& dropped, const NodeData& nodes, Plan& plan);
void keep_as(const State& state, const TableState& table, DroppedState dropped, Plan& plan);
void put_entry(DroppedState dropped, Plan& plan);
Plan plan_change_dropped(const State& state, const Settings& settings, const ChangeDropped& event,
                         Timestamp now);
Plan plan_undrop_table(const State& state, const Settings& settings, const UndropTable& event,
                       const Input& input);
Plan plan_attach_table(const State& state, const Settings& settings, const AttachTable& event,
                       const Input& input);

// Returns the table with the replicas and leaders that it has after an undrop.
Result<TableState> undropped_table(const State& state, const Settings& settings, const DroppedState& dropped,
                                   uint64_t random);
// What the servers must learn of buckets that come with their data.
struct Announcement {
  MetadataUpdate update;
  std::vector<BucketLeadership> leaders;
  std::map<ServerId, std::vector<ReplicaStop>> strays;
};
// Adds to `plan` the assignment and the leaders of a partition, or with null of the table's own buckets.
void store_buckets(const State& state, const TableState& table, const PartitionState* partition,
                   Announcement& news, Plan& plan);
void announce(const State& state, Announcement news, Plan& plan);

// Returns why an undrop may lose acknowledged rows, as far as the metadata shows it.
std::optional<std::string> undrop_risk(const State& state, const DroppedState& dropped);
// Returns the control requests that close the server's replicas of a dropped table and keep their files.
std::vector<ReplicaStop> closing_stops(const TableState& table, ServerId server);
std::vector<ReplicaStop> closing_stops(const PartitionState& partition, ServerId server);
// Returns whether the table's data must stay, because its drop can be undone.
bool is_kept(const State& state, TableId id);
// Returns the entries of that name, the latest drop first.
std::vector<const DroppedState*> dropped_named(const State& state, const TablePath& path);

// Calls `visit(const TableBucket&, bucket state)` for each bucket of a TableState, which may be const.
template <class Table, class Visit>
void each_bucket_of(Table& table, Visit visit) {
  for (auto& [id, bucket] : table.buckets) visit(TableBucket{table.id(), std::nullopt, id}, bucket);
  for (auto& [name, partition] : table.partitions) {
    for (auto& [id, bucket] : partition.buckets)
      visit(TableBucket{table.id(), partition.registration.partition_id, id}, bucket);
  }
}

}  // namespace strom::coordinator
