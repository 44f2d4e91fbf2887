#include "backup_copy/survey.h"

#include <algorithm>
#include <set>

#include "async/join.h"
#include "base/contains.h"
#include "model/assignment.h"
#include "model/bucket_numbers.h"
#include "model/node_paths.h"
#include "model/partition.h"
#include "model/registration.h"
#include "model/remote_paths.h"

namespace strom::backup_copy {

using async::Task;
using model::Offset;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentBucketSurveys = 8;

std::string last_name(std::string_view path) { return std::string(path.substr(path.rfind('/') + 1)); }

Result<TableNodes> read_table_nodes(const Nodes& nodes, const model::TablePath& path, std::string_view text) {
  const auto registration = STROM_TRY(model::TableRegistration::parse_json(text));
  const model::TableId id = registration.table_id;
  TableNodes table{{}, {}, {node_paths::table(path), node_paths::table_assignment(id)}, {}};
  model::SchemaId newest(0);
  for (const auto& [node, data] : subtree(nodes, node_paths::table(path))) {
    if (data.empty()) continue;
    if (const auto schema = node_paths::parse_schema(node)) newest = std::max(newest, schema->id);
    const auto name = node_paths::parse_partition(node);
    if (!name) continue;
    const model::PartitionId partition =
        STROM_TRY(model::PartitionRegistration::parse_json(data)).partition_id;
    table.subtrees.push_back(node_paths::partition_assignment(partition));
    const auto assignment =
        STROM_TRY(model::PartitionAssignment::parse_json(data_of(nodes, table.subtrees.back())));
    for (const auto& [bucket, replicas] : assignment.buckets)
      table.buckets.push_back({*name, {id, partition, bucket}});
  }
  if (!registration.is_partitioned()) {
    const auto assignment =
        STROM_TRY(model::TableAssignment::parse_json(data_of(nodes, node_paths::table_assignment(id))));
    for (const auto& [bucket, replicas] : assignment.buckets)
      table.buckets.push_back({{path, std::nullopt}, {id, std::nullopt, bucket}});
  }
  auto schema = STROM_TRY(model::Schema::parse_json(data_of(nodes, node_paths::schema(path, newest))));
  table.info = STROM_TRY(model::make_table_info(path, registration, {newest, std::move(schema)}));
  if (const std::string_view lake = data_of(nodes, node_paths::lake_table(id)); !lake.empty())
    table.lake = STROM_TRY(model::LakeTableNode::parse_json(lake));
  return table;
}

Result<std::vector<model::KvSnapshotNode>> snapshots_in(const Nodes& nodes,
                                                        const model::TableBucket& bucket) {
  std::vector<model::KvSnapshotNode> snapshots;
  for (const auto& [path, data] : subtree(nodes, node_paths::snapshots(bucket))) {
    if (!data.empty()) snapshots.push_back(STROM_TRY(model::KvSnapshotNode::parse_json(data)));
  }
  return snapshots;
}

class TableSurveyor {
 public:
  TableSurveyor(const Original& original, SurveyInput input) : original_(original), input_(input) {}

  Task<Result<std::optional<TableSurvey>>> run() {
    for (const std::string& root : table().subtrees) survey_.nodes.merge(subtree(input_.after, root));
    bool is_covered = STROM_CO_TRY(co_await add_lake_node());
    const auto add = [this](BucketName name) { return add_bucket(std::move(name)); };
    for (auto& added :
         co_await async::for_each(original_.loop, table().buckets, kConcurrentBucketSurveys, add))
      is_covered &= STROM_CO_TRY(std::move(added));
    if (!is_covered) co_return std::optional<TableSurvey>();
    std::ranges::sort(survey_.files, {}, &File::path);
    survey_.files.erase(std::ranges::unique(survey_.files).begin(), survey_.files.end());
    co_return std::optional(std::move(survey_));
  }

 private:
  const TableNodes& table() const { return input_.table; }

  void add_files(FoundFiles found) {
    if (!contains(survey_.roots, found.root)) survey_.roots.push_back(std::move(found.root));
    std::ranges::move(found.files, std::back_inserter(survey_.files));
  }

  Task<Result<FoundDocument>> find_offsets_file(const std::string& uri) const {
    const std::string directory =
        model::remote_paths::lake_table_dir(table().info.path, table().info.table_id);
    return find_document(original_, fmt::format("{}/metadata/{}", directory, last_name(uri)), uri);
  }

  Task<Result<model::LakeOffsets>> read_offsets(const model::LakeTableNode& node) const {
    if (node.latest() == nullptr || node.latest()->tiered_file.empty()) co_return node.inline_offsets;
    const FoundDocument found = STROM_CO_TRY(co_await find_offsets_file(node.latest()->tiered_file));
    co_return STROM_CO_TRY(model::LakeOffsetsFile::parse_json(found.text)).offsets;
  }

  Task<Result<bool>> add_lake_node() {
    if (!table().has_lake()) co_return true;
    if (input_.earlier == nullptr || !input_.earlier->has_lake()) co_return false;
    const model::LakeTableNode& pinned = input_.earlier->lake;
    const std::string path = node_paths::lake_table(table().info.table_id);
    survey_.nodes.erase(path);
    if (const std::string_view text = data_of(input_.before, path); !text.empty()) survey_.nodes[path] = text;
    for (const std::string& uri : pinned.files_dropped_by({})) {
      FoundDocument found = STROM_CO_TRY(co_await find_offsets_file(uri));
      add_files({std::move(found.root), {std::move(found.file)}});
    }
    if (pinned.snapshots == table().lake.snapshots) co_return true;
    pinned_offsets_ = STROM_CO_TRY(co_await read_offsets(pinned));
    later_offsets_ = STROM_CO_TRY(co_await read_offsets(table().lake));
    // Only the later lake snapshot may have all rows of a partition that was dropped meanwhile.
    const std::set<std::string> left(table().subtrees.begin(), table().subtrees.end());
    co_return std::ranges::all_of(input_.earlier->subtrees,
                                  [&](const auto& one) { return left.contains(one); });
  }

  // Whether the log has lost rows that only a later lake snapshot has.
  bool lacks_tiered_rows(const model::TableBucket& bucket, Offset log_start) const {
    const auto offset_in = [&](const model::LakeOffsets& offsets) {
      const auto found = offsets.find(bucket);
      return found == offsets.end() ? Offset(0) : found->second;
    };
    return std::min(log_start, offset_in(later_offsets_)) > offset_in(pinned_offsets_);
  }

  // An earlier snapshot is past the end of the log only if the rows in between have expired.
  Result<std::optional<model::KvSnapshotNode>> choose_snapshot(const model::TableBucket& bucket,
                                                               const FoundLog& log) const {
    std::vector<model::KvSnapshotNode> usable = STROM_TRY(snapshots_in(input_.before, bucket));
    const bool may_skip_log = input_.is_last_attempt && !table().has_lake() && !table().info.is_diskless();
    for (model::KvSnapshotNode& later : STROM_TRY(snapshots_in(input_.after, bucket))) {
      if (later.log_offset <= log.end || may_skip_log) usable.push_back(std::move(later));
    }
    const auto newest = std::ranges::max_element(usable, {}, &model::KvSnapshotNode::id);
    if (newest == usable.end() || newest->log_offset < log.start)
      return std::optional<model::KvSnapshotNode>();
    return std::optional(*newest);
  }

  Task<Result<bool>> add_bucket(BucketName name) {
    const model::TableBucket& bucket = name.bucket;
    FoundLog log;
    if (const std::string_view node = data_of(input_.after, node_paths::remote_logs(bucket)); !node.empty()) {
      log = STROM_CO_TRY(
          co_await find_log(original_, name, STROM_CO_TRY(model::RemoteLogNode::parse_json(node))));
      add_files({std::move(log.root), std::move(log.files)});
    }
    if (lacks_tiered_rows(bucket, log.start)) co_return false;
    // A historical partition has a changelog, but no KV snapshots.
    if (!table().info.has_primary_key() || name.path.partition == model::kHistoricalPartition) co_return true;
    erase_subtree(survey_.nodes, node_paths::snapshots(bucket));
    const auto snapshot = STROM_CO_TRY(choose_snapshot(bucket, log));
    if (!snapshot) co_return log.start == Offset(0);
    add_files(STROM_CO_TRY(co_await find_snapshot(original_, name, *snapshot)));
    survey_.nodes[node_paths::snapshot(bucket, snapshot->id)] = snapshot->to_json();
    co_return true;
  }

  const Original& original_;
  const SurveyInput input_;
  // Both are empty if no lake snapshot was registered meanwhile.
  model::LakeOffsets pinned_offsets_;
  model::LakeOffsets later_offsets_;
  TableSurvey survey_;
};

}  // namespace

Result<std::map<model::TableId, TableNodes>> tables_of(const Nodes& nodes) {
  std::map<model::TableId, TableNodes> tables;
  for (const auto& [node, data] : nodes) {
    const auto path = node_paths::parse_table(node);
    if (!path || data.empty()) continue;
    auto table = read_table_nodes(nodes, *path, data);
    if (!table.ok()) return in_context(table.error(), "invalid metadata of table {}", *path);
    const model::TableId id = table->info.table_id;
    tables.emplace(id, *std::move(table));
  }
  return tables;
}

Task<Result<std::optional<TableSurvey>>> survey_table(const Original& original, SurveyInput input) {
  TableSurveyor surveyor(original, input);
  auto survey = co_await surveyor.run();
  if (!survey.ok()) co_return in_context(survey.error(), "failed to copy table {}", input.table.info.path);
  co_return survey;
}

// The hold does not keep these files.
Task<Status> survey_producers(const Original& original, Checkpoint& checkpoint) {
  checkpoint.files.clear();
  for (const auto& [path, data] : subtree(checkpoint.nodes, std::string(node_paths::kProducers))) {
    if (data.empty()) continue;
    const size_t earlier = checkpoint.files.size();
    const auto node = STROM_CO_TRY(model::NumbersNode::parse_json(model::NumbersKind::kProducer, data));
    for (const auto& [table, uri] : node.files) {
      const std::string directory = model::remote_paths::producer_dir(last_name(path), table);
      auto found = co_await find_document(original, async::join_path(directory, last_name(uri)), uri);
      if (found.code() == ErrorCode::kCorruptRecord) {
        erase_subtree(checkpoint.nodes, path);
        checkpoint.files.resize(earlier);
        break;
      }
      if (!found.ok()) co_return found.error();
      if (!contains(checkpoint.roots, found->root)) checkpoint.roots.push_back(found->root);
      checkpoint.files.push_back(std::move(found->file));
    }
  }
  co_return Status();
}

}  // namespace strom::backup_copy
