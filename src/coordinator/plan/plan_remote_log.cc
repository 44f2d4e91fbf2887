// Remote logs: which manifest of a bucket is committed, and the files of dropped tables.
#include <set>

#include "coordinator/plan.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"
#include "model/remote_log_paths.h"

namespace strom::coordinator {

namespace {

Status check_manifest_commit(const CommitRemoteLog& event, const BucketState& bucket) {
  // INV-4: only the current leader may commit.
  if (event.leader_epoch != bucket.leadership.leader_epoch) {
    return make_error(ErrorCode::kFencedLeaderEpoch,
                      "bucket {}: the manifest has leader epoch {}; the current epoch is {}", event.bucket,
                      event.leader_epoch, bucket.leadership.leader_epoch);
  }
  // INV-7: a delayed request must not replace a later manifest, whose segments may exist nowhere else.
  const std::string current = bucket.remote_log ? bucket.remote_log->manifest_path : "";
  if (event.previous_path == current || event.node.manifest_path == current) return {};
  return make_error(ErrorCode::kInvalidUpdateVersion,
                    "bucket {}: the manifest replaces '{}', but the committed manifest is '{}'", event.bucket,
                    event.previous_path, current);
}

// Adds the directories of a table or partition, from the paths of its manifests.
void add_log_directories(const Settings& settings, const Buckets& buckets, const std::string& relative,
                         std::set<std::string>& directories) {
  for (const auto& [id, bucket] : buckets) {
    if (!bucket.remote_log) continue;
    directories.insert(settings.remote_data_dir + "/" + relative);
    const std::string& path = bucket.remote_log->manifest_path;
    const size_t at = path.rfind("/" + relative + "/");
    if (at != std::string::npos) directories.insert(path.substr(0, at + 1) + relative);
  }
}

}  // namespace

Plan plan_commit_remote_log(const State& state, const CommitRemoteLog& event) {
  Plan plan;
  const auto place = state.find_bucket(event.bucket);
  if (!place) {
    plan.reply = make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} does not exist", event.bucket);
    return plan;
  }
  plan.reply = check_manifest_commit(event, *place->bucket);
  if (!plan.reply.ok()) return plan;
  plan.writes.push_back(metastore::Operation::put(model::node_paths::remote_logs(event.bucket),
                                                  to_buffer(event.node.to_json())));
  plan.changes.push_back(
      PutRemoteLog{place->table->path, place->partition_name(), event.bucket.bucket, event.node});
  consolidate_tail(*place, event.bucket, event.node.end, plan);
  return plan;
}

std::vector<std::string> remote_log_directories(const Settings& settings, const TableState& table,
                                                const PartitionState* partition) {
  std::set<std::string> directories;
  if (partition != nullptr) {
    const std::string relative = model::remote_paths::log_table_dir({table.path, partition->name}, table.id(),
                                                                    partition->registration.partition_id);
    add_log_directories(settings, partition->buckets, relative, directories);
  } else {
    const std::string relative =
        model::remote_paths::log_table_dir({table.path, std::nullopt}, table.id(), std::nullopt);
    add_log_directories(settings, table.buckets, relative, directories);
    for (const auto& [name, one] : table.partitions)
      add_log_directories(settings, one.buckets, relative, directories);
  }
  return {directories.begin(), directories.end()};
}

}  // namespace strom::coordinator
