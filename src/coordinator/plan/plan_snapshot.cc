// Snapshots of primary-key tables: which are committed, which stay, and the remote files of those that don't.
#include <algorithm>
#include <set>

#include "base/contains.h"
#include "coordinator/plan.h"
#include "model/node_paths.h"
#include "model/remote_paths.h"

namespace strom::coordinator {

using metastore::Operation;
using model::KvSnapshotNode;
namespace node_paths = model::node_paths;

namespace {

bool is_leased(const State& state, const TableBucket& bucket, int64_t snapshot) {
  return std::ranges::any_of(state.leases, [&](const auto& entry) {
    const LeaseState& lease = entry.second;
    auto found = lease.snapshots.find(bucket);
    return (found != lease.snapshots.end() && found->second == snapshot) ||
           lease.unread.contains(bucket.table);
  });
}

// Those of `all`, oldest first, that are neither among the newest nor leased.
std::vector<KvSnapshotNode> surplus(const State& state, size_t retained, const TableBucket& bucket,
                                    const std::vector<KvSnapshotNode>& all) {
  std::vector<KvSnapshotNode> found;
  for (size_t i = 0; i + retained < all.size(); ++i) {
    if (!is_leased(state, bucket, all[i].id)) found.push_back(all[i]);
  }
  return found;
}

// Adds that `all` are the snapshots of a bucket from now on, but for `surplus`, which nobody needs. The
// servers keep the changelog from the oldest on: the newest may turn out to be damaged, and clients read
// others. INV-7.
void keep_snapshots(const State& state, const BucketPlace& place, const TableBucket& bucket,
                    std::vector<KvSnapshotNode> all, const std::vector<KvSnapshotNode>& surplus, Plan& plan,
                    model::Timestamp keep_until = model::kNoTimestamp) {
  for (const KvSnapshotNode& ended : surplus) {
    plan.writes.push_back(Operation::remove_tree(node_paths::snapshot(bucket, ended.id)));
    add_garbage(model::SnapshotGarbage{bucket, ended.id, ended.metadata_path, keep_until}, plan);
    std::erase(all, ended);
  }
  for (ServerId replica : place.bucket->replicas) {
    if (state.servers.contains(replica) && !all.empty())
      plan.sends.push_back(NotifySnapshot{replica, bucket, all.front().log_offset});
  }
  plan.changes.push_back(
      PutSnapshots{place.table->path, place.partition_name(), bucket.bucket, std::move(all)});
}

// INV-4: only who leads the bucket now may commit.
Status check_epochs(const State& state, const CommitKvSnapshot& event, const LeaderAndIsr& leadership) {
  if (event.coordinator_epoch > state.epoch || event.leader_epoch > leadership.leader_epoch) {
    return make_error(ErrorCode::kInvalidCoordinator,
                      "bucket {}: stale coordinator: the request has coordinator epoch {} and leader epoch "
                      "{}, this coordinator has {} and {}",
                      event.bucket, event.coordinator_epoch, event.leader_epoch, state.epoch,
                      leadership.leader_epoch);
  }
  if (event.leader_epoch < leadership.leader_epoch) {
    return make_error(ErrorCode::kFencedLeaderEpoch,
                      "bucket {}: stale leader epoch {} in snapshot; the current epoch is {}", event.bucket,
                      event.leader_epoch, leadership.leader_epoch);
  }
  return {};
}

// The log before the newest snapshot may be gone, so that an older state could not be brought up to date.
// INV-7.
Status check_newer(const CommitKvSnapshot& event, const std::vector<KvSnapshotNode>& snapshots) {
  if (snapshots.empty()) return {};
  const KvSnapshotNode& newest = snapshots.back();
  if (event.snapshot.id > newest.id && event.snapshot.log_offset >= newest.log_offset) return {};
  return make_error(ErrorCode::kInvalidUpdateVersion,
                    "bucket {}: snapshot {} at offset {} is older than the newest, {} at offset {}",
                    event.bucket, event.snapshot.id, event.snapshot.log_offset, newest.id, newest.log_offset);
}

}  // namespace

Plan plan_commit_kv_snapshot(const State& state, const Settings& settings, const CommitKvSnapshot& event) {
  Plan plan;
  const auto place = state.find_bucket(event.bucket);
  if (!place) {
    plan.reply = make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} does not exist", event.bucket);
    return plan;
  }
  if (!place->table->schema.has_primary_key()) {
    plan.reply = make_error(ErrorCode::kNonPrimaryKeyTable,
                            "table {} has no primary key, so it has no snapshots", place->table->path);
    return plan;
  }
  plan.reply = check_epochs(state, event, place->bucket->leadership);
  // Sent again, since the first answer was lost.
  if (!plan.reply.ok() || contains(place->bucket->snapshots, event.snapshot)) return plan;
  plan.reply = check_newer(event, place->bucket->snapshots);
  if (!plan.reply.ok()) return plan;

  plan.writes.push_back(Operation::put(node_paths::snapshot(event.bucket, event.snapshot.id),
                                       to_buffer(event.snapshot.to_json())));
  std::vector<KvSnapshotNode> snapshots = place->bucket->snapshots;
  snapshots.push_back(event.snapshot);
  const auto ended = surplus(state, settings.snapshots_retained, event.bucket, snapshots);
  keep_snapshots(state, *place, event.bucket, std::move(snapshots), ended, plan);
  return plan;
}

Plan plan_end_kv_snapshots(const State& state, const Settings& settings, const EndKvSnapshots& event) {
  Plan plan{.removes_in_steps = true};
  for (const TableBucket& bucket : event.buckets) {
    const auto place = state.find_bucket(bucket);
    if (!place) continue;
    const auto ended = surplus(state, settings.snapshots_retained, bucket, place->bucket->snapshots);
    if (!ended.empty()) keep_snapshots(state, *place, bucket, place->bucket->snapshots, ended, plan);
  }
  return plan;
}

void discard_snapshots_after(const State& state, const BucketPlace& place, const TableBucket& bucket,
                             model::Offset end, model::Timestamp keep_until, Plan& plan) {
  std::vector<KvSnapshotNode> abandoned = place.bucket->snapshots;
  std::erase_if(abandoned, [end](const KvSnapshotNode& snapshot) { return snapshot.log_offset <= end; });
  if (!abandoned.empty())
    keep_snapshots(state, place, bucket, place.bucket->snapshots, abandoned, plan, keep_until);
}

std::vector<TableBucket> surplus_snapshots(const State& state, size_t retained, size_t limit) {
  std::vector<TableBucket> found;
  auto look_at = [&](TableId table, std::optional<PartitionId> partition, const Buckets& buckets) {
    for (const auto& [id, bucket] : buckets) {
      if (found.size() == limit) return;
      const TableBucket name{table, partition, id};
      if (!surplus(state, retained, name, bucket.snapshots).empty()) found.push_back(name);
    }
  };
  for (const auto& [path, table] : state.tables) {
    look_at(table.id(), std::nullopt, table.buckets);
    for (const auto& [name, partition] : table.partitions)
      look_at(table.id(), partition.registration.partition_id, partition.buckets);
  }
  return found;
}

void add_garbage(model::Garbage garbage, Plan& plan) {
  plan.writes.push_back(Operation::put(node_paths::garbage(model::garbage_name(garbage)),
                                       to_buffer(model::garbage_to_json(garbage))));
  plan.changes.push_back(PutGarbage{std::move(garbage)});
}

void add_snapshots_to_garbage(const Settings& settings, const TableState& table,
                              const PartitionState* partition, Plan& plan) {
  std::vector<std::string> logs = remote_log_directories(settings, table, partition);
  if (auto lake = partition == nullptr ? lake_directory(settings, table) : std::nullopt)
    logs.push_back(*std::move(lake));
  if (!table.schema.has_primary_key() && logs.empty()) return;
  std::set<std::string> roots = {settings.remote_data_dir};
  auto add_root = [&](const std::optional<std::string>& root) {
    if (root) roots.insert(*root);
  };
  std::optional<PartitionId> id;
  std::string directory = model::remote_paths::kv_table_dir(table.path, table.id());
  if (partition != nullptr) {
    id = partition->registration.partition_id;
    directory = model::remote_paths::kv_partition_dir({table.path, partition->name}, table.id(), *id);
    add_root(partition->registration.remote_data_dir);
  } else {
    add_root(table.registration.remote_data_dir);
    for (const auto& [name, one] : table.partitions) add_root(one.registration.remote_data_dir);
  }
  model::TableGarbage garbage{table.id(), id, std::move(logs)};
  if (!table.schema.has_primary_key()) roots.clear();
  for (const std::string& root : roots) garbage.directories.push_back(root + "/" + directory);
  add_garbage(std::move(garbage), plan);
}

Plan plan_garbage_deleted(const State& state, const GarbageDeleted& event) {
  Plan plan;
  for (const std::string& name : event.names) {
    if (!state.garbage.contains(name)) continue;
    plan.writes.push_back(Operation::remove_tree(node_paths::garbage(name)));
    plan.changes.push_back(EraseGarbage{name});
  }
  return plan;
}

}  // namespace strom::coordinator
