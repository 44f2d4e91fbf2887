#include "server/backup/restore_local.h"

#include "model/assignment.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "server/backup/descriptor_files.h"

namespace strom::server::backup {

using async::Task;
using model::local_paths::BucketDir;
namespace node_paths = model::node_paths;

namespace {

constexpr int kPartitionLogDepth = 4;  // DATABASE/TABLE/PARTITION/log-BUCKET

// Keeps the highest bucket of each table and partition. What cannot be listed is left to the server's start.
Task<void> find_local_logs(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                           std::map<Subject, BucketDir>& found) {
  std::vector<std::string> parents{""};
  for (int depth = 0; depth < kPartitionLogDepth; ++depth) {
    for (const std::string& parent : std::exchange(parents, {})) {
      const auto entries = co_await files.list(loop, async::join_path(root, parent));
      if (!entries.ok()) continue;
      for (const fs::FileEntry& entry : *entries) {
        // Strom's own directories have a dot, which no database has.
        if (!entry.is_directory || (depth == 0 && entry.name.contains('.'))) continue;
        const auto log = model::local_paths::parse_bucket_dir(parent + entry.name);
        if (!log) {
          parents.push_back(parent + entry.name + "/");
          continue;
        }
        const auto& [table, partition, bucket] = log->bucket;
        const Subject subject{partition.has_value(), partition ? partition->value : table.value};
        BucketDir& highest = found.try_emplace(subject, *log).first->second;
        highest.bucket.bucket = std::max(highest.bucket.bucket, bucket);
      }
    }
  }
}

// Another bucket count than the table's shows a lost log, or a rescale whose other effects are unknown.
bool add_local_partition(const BucketDir& last, model::ServerId server, Nodes& nodes) {
  const auto table = model::TableRegistration::parse_json(data_of(nodes, node_paths::table(last.path.path)));
  if (!table.ok() || table->table_id != last.bucket.table ||
      table->bucket_count != last.bucket.bucket.value + 1)
    return false;
  const model::PartitionId id = *last.bucket.partition;
  model::PartitionAssignment assignment{table->table_id, {}};
  for (int32_t bucket = 0; bucket < table->bucket_count; ++bucket)
    assignment.buckets[model::BucketId(bucket)] = {server};
  nodes[node_paths::partition_assignment(id)] = assignment.to_json();
  model::PartitionRegistration partition{table->table_id, id, table->remote_data_dir};
  if (table->bucket_count_epoch > 0) partition.bucket_count = table->bucket_count;
  nodes[node_paths::partition(last.path.path, *last.path.partition)] = partition.to_json();
  set_counter(nodes, node_paths::kPartitionIdCounter, id.value + 1);
  return true;
}

}  // namespace

Task<Status> adopt_local_logs(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                              Nodes& nodes, Findings& findings) {
  std::map<Subject, BucketDir> found;
  for (const std::string& root : request.data_dirs) co_await find_local_logs(files, loop, root, found);
  // Once the counter has passed a partition that was not added, the server would take it for dropped.
  bool adds = request.standalone.has_value();
  for (const auto& [subject, last] : found) {
    if (subject.id < STROM_CO_TRY(counter_of(nodes, subject.counter_node()))) continue;
    if (subject.is_partition) adds = adds && add_local_partition(last, *request.standalone, nodes);
    if (subject.is_partition && adds) continue;
    findings.warnings.push_back(
        fmt::format("{} has local logs but no descriptor, so it is not restored; move {} out of the data "
                    "directory, or the server does not start",
                    last.path, async::parent_path(model::local_paths::log_dir(last.path, last.bucket))));
  }
  co_return Status();
}

}  // namespace strom::server::backup
