#include "server/backup/restore.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "async/join.h"
#include "base/contains.h"
#include "coordinator/ingest/store.h"
#include "coordinator/release_guard.h"
#include "coordinator/restored_ends.h"
#include "metastore/tree.h"
#include "model/bucket_numbers.h"
#include "model/cluster_marker.h"
#include "model/features.h"
#include "model/group_table.h"
#include "model/lake_table_node.h"
#include "model/mirror.h"
#include "model/node_paths.h"
#include "model/option_traits.h"
#include "model/store_generation.h"
#include "model/topic_options.h"
#include "model/transaction_table.h"
#include "server/backup/descriptor_files.h"
#include "server/backup/rebase.h"
#include "server/backup/restore_copy.h"
#include "server/backup/restore_in_place.h"
#include "server/backup/restore_local.h"
#include "server/backup/restore_new_cluster.h"
#include "server/backup/restore_schemas.h"
#include "server/backup/restore_tables.h"
#include "server/backup/restore_wal.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;
using model::ClusterMarker;
namespace node_paths = model::node_paths;

namespace {

constexpr std::string_view kCacheAdvice =
    ". That discards the rows of diskless buckets that only a server's disk has. If the metadata and that "
    "disk survive, start the servers instead, and run `strom cluster elect TABLE BUCKET --accept-loss` for "
    "each bucket that stays offline";
constexpr size_t kListedDamage = 10;
constexpr size_t kConcurrentDocumentWrites = 16;

Error foreign_source(std::string_view source, std::string_view found, const RestoreRequest& request,
                     std::string_view cluster) {
  return make_error(ErrorCode::kInvalidConfig,
                    "{} belongs to {}, but remote.data.dir {} belongs to cluster {}; check the configuration",
                    source, found.empty() ? "a cluster without an ID" : fmt::format("cluster {}", found),
                    request.remote_roots.front(), cluster);
}

Result<Progress> progress_in(const Nodes& nodes) {
  const std::string_view text = data_of(nodes, node_paths::kBackupProgress);
  return text.empty() ? Progress{.generation = 0} : Progress::parse_json(text);
}

// Returns the ID in the name of a table's or partition's directory.
std::optional<int64_t> id_after(std::string_view separator, const fs::FileEntry& entry) {
  const size_t at = entry.name.rfind(separator);
  if (!entry.is_directory || at == std::string::npos) return std::nullopt;
  return parse_decimal(std::string_view(entry.name).substr(at + separator.size()));
}

class Planner {
 public:
  Planner(fs::FileSystem& files, async::EventLoop& loop, RestoreRequest request, const Nodes& existing)
      : files_(files), loop_(loop), request_(std::move(request)), existing_(existing) {}

  Task<Result<RestorePlan>> run();

 private:
  Task<Status> identify_cluster();
  Task<Result<Nodes>> read_checkpoint();
  Task<Status> choose_base();
  Task<Status> raise_store_generation();
  Task<Status> choose_roots();
  Task<Status> add_recorded_roots(const std::vector<std::string>& spared);
  Task<Status> check_directories(std::string parent);
  Status note_id(Subject subject, const std::string& directory);
  Task<Status> drop_incomplete(model::NumbersKind kind, std::string_view root);
  Status finish_nodes();
  Status conclude();

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  RestoreRequest request_;
  const Nodes& existing_;
  bool has_run_ = false;  // A server has used the metadata store or a local data directory.
  bool has_base_ = false;
  Findings findings_;
  RestorePlan plan_;
};

Task<Status> Planner::identify_cluster() {
  has_run_ = !cluster_of(existing_).empty();
  for (const std::string& directory : request_.data_dirs)
    has_run_ |= STROM_CO_TRY(co_await read_marker(files_, loop_, directory)).has_value();
  if (!has_run_) STROM_CO_TRY(co_await check_no_unfinished_attempt(files_, loop_));
  const std::string& root = request_.remote_roots.front();
  const auto marked = STROM_CO_TRY(co_await read_marker(files_, loop_, root));
  if (!marked) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "remote.data.dir {} has no valid {}, so it is not the remote storage of a cluster; "
                         "check the option, and that the storage is mounted",
                         root, ClusterMarker::kFile);
  }
  plan_.cluster = *marked;
  std::vector<std::string> others = request_.data_dirs;
  others.insert(others.end(), request_.remote_roots.begin() + 1, request_.remote_roots.end());
  if (!request_.backup_root.empty()) others.push_back(request_.backup_root);
  for (const std::string& directory : others) {
    const auto found = STROM_CO_TRY(co_await read_marker(files_, loop_, directory));
    if (found && found != marked) co_return foreign_source(directory, *found, request_, plan_.cluster);
  }
  std::string stored = cluster_of(existing_);
  if (stored.empty()) stored = data_of(existing_, node_paths::kRestoring);
  // A server that was started on an empty store may have given it an ID, and nothing else.
  if (stored != plan_.cluster && !subtree(existing_, std::string(node_paths::kDatabases)).empty())
    co_return foreign_source("the metadata store", stored, request_, plan_.cluster);
  has_base_ = stored == plan_.cluster;
  co_return Status();
}

Task<Result<Nodes>> Planner::read_checkpoint() {
  if (request_.backup_root.empty()) co_return Nodes();
  const Directory directory(files_, loop_, request_.backup_root);
  const Directory::Listing listing = STROM_CO_TRY(co_await directory.list());
  constexpr std::string_view kRemedy =
      "to restore the tables without users and ACLs, from their descriptors, add `-D strom.backup.dir=`";
  if (listing.checkpoints.empty()) {
    co_return make_error(ErrorCode::kInvalidConfig, "strom.backup.dir {} has no checkpoint; {}",
                         request_.backup_root, kRemedy);
  }
  const CheckpointId id = listing.checkpoints.back();
  auto nodes = co_await directory.read(id);
  if (nodes.code() == ErrorCode::kCorruptRecord)
    co_return reword(nodes.error(), "{}; {}", nodes.error().message, kRemedy);
  if (!nodes.ok()) co_return nodes;
  if (cluster_of(*nodes) != plan_.cluster)
    co_return foreign_source(directory.path_of(id), cluster_of(*nodes), request_, plan_.cluster);
  const Progress progress = STROM_CO_TRY(progress_in(*nodes));
  if (progress.generation != id.generation || progress.number != id.number) {
    co_return make_error(ErrorCode::kCorruptRecord,
                         "{} holds checkpoint {} of generation {}; was it renamed?", directory.path_of(id),
                         progress.number, progress.generation);
  }
  plan_.checkpoint = id;
  plan_.generation = listing.generation;
  co_return nodes;
}

// The store is the newer source if it has confirmed the checkpoint.
Task<Status> Planner::choose_base() {
  Nodes checkpoint = STROM_CO_TRY(co_await read_checkpoint());
  Progress stored{.generation = 0};
  if (has_base_) stored = STROM_CO_TRY(progress_in(existing_));
  plan_.generation = std::max(plan_.generation, stored.generation);
  if (plan_.checkpoint && std::pair(plan_.checkpoint->generation, plan_.checkpoint->number) >
                              std::pair(stored.generation, stored.number)) {
    plan_.nodes = std::move(checkpoint);
    has_base_ = true;
  } else if (has_base_) {
    plan_.nodes = existing_;
    plan_.nodes.merge(subtree(checkpoint, std::string(node_paths::kRecoveryPoints)));
  }
  plan_.nodes[std::string(ClusterMarker::kNode)] = ClusterMarker{plan_.cluster}.to_json();
  co_return Status();
}

// The sources may be older than the cluster's last move, and servers would then refuse the restored store.
Task<Status> Planner::raise_store_generation() {
  using model::StoreGeneration;
  uint32_t highest = StoreGeneration::parse(data_of(plan_.nodes, StoreGeneration::kNode)).number;
  std::vector<std::string> directories = request_.data_dirs;
  directories.push_back(request_.remote_roots.front());
  for (const std::string& directory : directories) {
    const auto content =
        STROM_CO_TRY(co_await files_.read(loop_, async::join_path(directory, StoreGeneration::kFile)));
    if (content) highest = std::max(highest, StoreGeneration::parse(as_text(*content)).number);
  }
  if (highest > 0)
    plan_.nodes[std::string(StoreGeneration::kNode)] = StoreGeneration{highest + 1}.to_string();
  co_return Status();
}

Task<Status> Planner::choose_roots() {
  if (request_.is_new_cluster) co_return Status();
  const std::vector<std::string> spared =
      STROM_CO_TRY(co_await separate_from_original(files_, loop_, request_, plan_.nodes, findings_));
  STROM_CO_TRY(co_await add_recorded_roots(spared));
  plan_.is_copy = !spared.empty();
  if (!plan_.is_copy) co_return Status();
  co_return co_await rebase_in_place(files_, loop_, request_, spared, plan_.nodes);
}

// remote.data.dirs can change at run time, and files stay in a directory that was removed from it. One that
// does not respond may also be a former remote.data.dir, so only files that are then missing count as damage.
Task<Status> Planner::add_recorded_roots(const std::vector<std::string>& spared) {
  std::set<std::optional<std::string>> recorded;
  for (const auto& [path, table] : STROM_CO_TRY(tables_in(plan_.nodes))) {
    recorded.insert(table.remote_data_dir);
    for (const auto& [name, partition] : STROM_CO_TRY(partitions_in(plan_.nodes, path)))
      recorded.insert(partition.remote_data_dir);
  }
  for (const std::optional<std::string>& given : recorded) {
    if (!given || contains(spared, canonical_location(files_, *given))) continue;
    const auto root = files_.resolve_root(*given);
    if (root.ok() && contains(request_.remote_roots, *root)) continue;
    RootUse use = RootUse::kUnknown;
    if (root.ok()) use = co_await probe_root(files_, loop_, *root, plan_.cluster);
    if (use == RootUse::kUnknown || use == RootUse::kNone) {
      findings_.warnings.push_back(
          fmt::format("tables were created in {}, which is not available; unless it was moved to one of the "
                      "configured directories, their rows there are not restored",
                      *given));
      continue;
    }
    // A directory with descriptors is an earlier remote.data.dir, from which the files were moved.
    if (use == RootUse::kSecondary) request_.remote_roots.push_back(*root);
  }
  co_return Status();
}

Status Planner::note_id(Subject subject, const std::string& directory) {
  if (subject.id < STROM_TRY(counter_of(plan_.nodes, subject.counter_node()))) return {};
  findings_.damage.push_back(fmt::format("{} has neither a descriptor nor a checkpoint", directory));
  set_counter(plan_.nodes, subject.counter_node(), subject.id + 1);
  return {};
}

// Raises the ID counters past the directories PARENT/DATABASE/TABLE-ID/PARTITION-pID.
Task<Status> Planner::check_directories(std::string parent) {
  for (const fs::FileEntry& database : STROM_CO_TRY(co_await files_.list(loop_, parent))) {
    if (!database.is_directory) continue;
    const std::string tables = async::join_path(parent, database.name);
    for (const fs::FileEntry& table : STROM_CO_TRY(co_await files_.list(loop_, tables))) {
      const auto id = id_after("-", table);
      if (!id) continue;
      const std::string directory = async::join_path(tables, table.name);
      STROM_CO_TRY(note_id({.id = *id}, directory));
      for (const fs::FileEntry& partition : STROM_CO_TRY(co_await files_.list(loop_, directory))) {
        if (const auto found = id_after("-p", partition))
          STROM_CO_TRY(note_id({true, *found}, async::join_path(directory, partition.name)));
      }
    }
  }
  co_return Status();
}

// The files of leases and producers are deleted at once when they end, so a missing one means that it ended.
Task<Status> Planner::drop_incomplete(model::NumbersKind kind, std::string_view root) {
  for (const auto& [path, data] : subtree(plan_.nodes, std::string(root))) {
    if (data.empty()) continue;
    for (const auto& [table, file] : STROM_CO_TRY(model::NumbersNode::parse_json(kind, data)).files) {
      if (!STROM_CO_TRY(co_await files_.read(loop_, file))) erase_subtree(plan_.nodes, path);
    }
  }
  co_return Status();
}

// The original cluster may still run, and a second reader of its slot would take changes away from it.
Status pause_pipelines(Nodes& nodes, Findings& findings) {
  for (const auto& [path, data] : subtree(nodes, std::string(model::kPipelinesNode))) {
    if (data.empty()) continue;
    auto pipeline = STROM_TRY(model::Pipeline::parse_json(data));
    pipeline.paused = pipeline.restored = true;
    pipeline.pause_reason = "the cluster was restored, and the original may still read the source";
    ++pipeline.revision;
    nodes[path] = pipeline.to_json();
    findings.warnings.push_back(
        pipeline.mirrors()
            ? fmt::format("mirror {0} is restored paused; run `strom ingest resume {0}`, or `strom ingest "
                          "promote {0} "
                          "--all --force` if its source is gone",
                          pipeline.name)
            : fmt::format(
                  "pipeline {0} is restored paused; once the original cluster is gone, run `strom ingest "
                  "resume {0} --force`",
                  pipeline.name));
  }
  // Tables may hold the source IDs of pipelines that were created after the checkpoint. Without a checkpoint,
  // only the epoch shows that earlier restores have skipped IDs too.
  constexpr auto kSkipped = static_cast<int64_t>(model::kMaxPipelines);
  const int64_t created = STROM_TRY(counter_of(nodes, node_paths::kPipelineCounter));
  const int64_t restores = coordinator_epoch_of(nodes) / kEpochMargin;
  set_counter(nodes, node_paths::kPipelineCounter, std::max(created + kSkipped, restores * kSkipped));
  return {};
}

// The servers clamp the positions, because only they know whose disks have survived.
Status mark_stored_positions(Nodes& nodes, std::optional<model::Timestamp> now, Findings& findings) {
  for (const auto& [path, data] : subtree(nodes, std::string(node_paths::kProducers))) {
    if (data.empty()) continue;
    nodes[std::string(node_paths::kRestoredProducers) + path.substr(node_paths::kProducers.size())] = data;
  }
  if (!data_of(nodes, node_paths::table(model::transaction_table_path())).empty()) {
    findings.warnings.emplace_back(
        "Kafka transactions that were open are aborted when the servers start, and transactional producers "
        "are fenced until they initialize again");
  }
  const std::string_view groups = data_of(nodes, node_paths::table(model::group_table_path()));
  if (groups.empty()) return {};
  const int32_t buckets = STROM_TRY(model::TableRegistration::parse_json(groups)).bucket_count;
  const std::string time = now ? fmt::to_string(now->value) : "";
  for (int32_t bucket = 0; bucket < buckets; ++bucket)
    nodes[fmt::format("{}/{}", node_paths::kRestoredGroups, bucket)] = time;
  findings.warnings.emplace_back(
      "offsets of consumer groups that are past the end of a restored log are moved back to it when the "
      "servers start; they log each as `clamped a group's offset`");
  return {};
}

Status Planner::finish_nodes() {
  Nodes& nodes = plan_.nodes;
  erase_nodes(nodes, model::InRestore::kRemoved);
  nodes[std::string(node_paths::kRestore)] = fmt::format("{}", fmt::join(request_.servers, ","));
  STROM_TRY(restore_features(nodes, plan_.cluster));
  STROM_TRY(pause_pipelines(nodes, findings_));
  STROM_TRY(mark_stored_positions(nodes, request_.now, findings_));
  // The original cluster may write further indexes until this one starts.
  set_counter(nodes, node_paths::kIndexVersion,
              STROM_TRY(counter_of(nodes, node_paths::kIndexVersion)) + kEpochMargin);
  if (plan_.generation > 0) {
    Progress progress = STROM_TRY(progress_in(nodes));
    progress.generation = plan_.generation + 1;
    nodes[std::string(node_paths::kBackupProgress)] = progress.to_json();
  }
  std::vector<std::string> parents;
  for (const auto& [path, data] : nodes) {
    for (std::string up = metastore::parent_of(path); up != "/" && !nodes.contains(up);
         up = metastore::parent_of(up))
      parents.push_back(up);
  }
  for (std::string& parent : parents) nodes.try_emplace(std::move(parent));
  return {};
}

Status Planner::conclude() {
  std::vector<std::string>& damage = findings_.damage;
  plan_.warnings = std::move(findings_.warnings);
  if (damage.empty() || request_.accept_loss) {
    std::ranges::move(damage, std::back_inserter(plan_.warnings));
    return {};
  }
  const size_t count = damage.size();
  if (count > kListedDamage) {
    damage.resize(kListedDamage);
    damage.push_back(fmt::format("and {} more", count - kListedDamage));
  }
  return make_error(
      ErrorCode::kCorruptRecord,
      "the backup is incomplete or corrupt, and nothing was changed:\n  {}\nPut the files back and "
      "check that remote.data.dirs lists every remote directory, or restore the rest with "
      "--accept-loss{}",
      fmt::join(damage, "\n  "), findings_.has_wal_damage ? kCacheAdvice : "");
}

Task<Result<RestorePlan>> Planner::run() {
  STROM_CO_TRY(co_await identify_cluster());
  STROM_CO_TRY(co_await choose_base());
  Nodes& nodes = plan_.nodes;
  const std::string root = request_.remote_roots.front();
  const Spool spool = co_await read_spool(files_, loop_, request_.data_dirs, plan_.cluster);
  const bool described =
      STROM_CO_TRY(co_await merge_descriptors(files_, loop_, root, spool, nodes, findings_));
  if (!has_base_ && !described && findings_.damage.empty()) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "nothing to restore from: the metadata store is empty, strom.backup.dir is not set, "
                         "and {}/{} has no table descriptors",
                         root, kDescriptorDir);
  }
  if (!has_base_) {
    findings_.warnings.emplace_back(
        "without a checkpoint, users, ACLs and dynamic configuration are not restored");
  }
  STROM_CO_TRY(co_await adopt_local_logs(files_, loop_, request_, nodes, findings_));
  const int32_t epoch = coordinator_epoch_of(nodes);
  const int32_t own_epoch = cluster_of(existing_) == plan_.cluster ? coordinator_epoch_of(existing_) : 0;
  if ((has_run_ || !request_.standalone) && !request_.is_new_cluster &&
      has_restore_between(own_epoch, epoch)) {
    findings_.warnings.emplace_back(
        "another restore has superseded an older copy of this cluster, and the newer copy is fenced in turn. "
        "If the older disks start, their logs move to orphaned.logs where the newer copy has uploaded other "
        "rows. Its other rows, and its KV snapshots and lake commits from before 0.5.0, are not compared; to "
        "keep them, start its disks instead");
  }
  if (epoch > INT32_MAX - 2 * kEpochMargin)
    co_return make_error(ErrorCode::kCorruptRecord, "the coordinator epoch {} would overflow", epoch);
  const remote::wal::Store wal{files_, loop_};
  const coordinator::ReleaseGuard guard{files_, loop_};
  const model::CoordinatorEpoch last_restore = STROM_CO_TRY(co_await guard.last_restore());
  nodes[std::string(node_paths::kCoordinatorEpoch)] =
      fmt::to_string(std::max(epoch + kEpochMargin, last_restore.value));
  STROM_CO_TRY(co_await merge_schema_copies(files_, loop_, root, nodes, findings_));
  STROM_CO_TRY(co_await raise_store_generation());
  STROM_CO_TRY(co_await choose_roots());
  for (const std::string& remote : request_.remote_roots) {
    for (const std::string_view kind : {"log", "kv", "lake"})
      STROM_CO_TRY(co_await check_directories(async::join_path(remote, kind)));
  }
  WalSurvey survey;
  STROM_CO_TRY(co_await survey.read(wal, nodes));
  for (const model::TableBucket& bucket : survey.buckets()) {
    const std::string where = fmt::format("bucket {} in {}", bucket, wal.directory());
    STROM_CO_TRY(note_id({.id = bucket.table.value}, where));
    if (bucket.partition) STROM_CO_TRY(note_id({true, bucket.partition->value}, where));
  }
  plan_.tables = STROM_CO_TRY(co_await restore_tables(files_, loop_, request_, survey, nodes, findings_));
  STROM_CO_TRY(co_await drop_incomplete(model::NumbersKind::kLease, node_paths::kKvSnapshotLeases));
  STROM_CO_TRY(co_await drop_incomplete(model::NumbersKind::kProducer, node_paths::kProducers));
  if (plan_.is_copy) plan_.documents = STROM_CO_TRY(co_await rebase_snapshot_documents(files_, loop_, nodes));
  STROM_CO_TRY(finish_nodes());
  STROM_CHECK(coordinator_epoch_of(nodes) >= last_restore.value, "the restored cluster would be fenced");
  STROM_CO_TRY(conclude());
  co_return std::move(plan_);
}

}  // namespace

Status restore_features(Nodes& nodes, const std::string& cluster) {
  const std::string prefix = fmt::format("{}/", model::kFeaturesNode);
  for (const auto& [path, table] : STROM_TRY(tables_in(nodes))) {
    for (const std::string& feature : model::features_of_options(table.properties, table.custom_properties))
      nodes.try_emplace(prefix + feature);
    // The checkpoint may be older than the first mirror of a topic, and then has kOnlyTableMirrors.
    if (table.properties.contains(model::kMirrorKey) && table.properties.contains(model::kKafkaTopicKey))
      nodes[prefix + std::string(model::feature::kMirrors)].clear();
    if (table.refill.is_used() || model::successor_number(path.table))
      nodes.try_emplace(prefix + std::string(model::feature::kRefills));
    if (path == model::group_table_path())
      nodes.try_emplace(prefix + std::string(model::feature::kConsumerGroups));
    if (path == model::transaction_table_path())
      nodes.try_emplace(prefix + std::string(model::feature::kKafkaTransactions));
    const auto lake =
        model::LakeTableNode::parse_json(data_of(nodes, node_paths::lake_table(table.table_id)));
    if (lake.ok() && lake->removal) nodes.try_emplace(prefix + std::string(model::feature::kLakeRemovals));
  }
  const auto used = nodes.lower_bound(prefix);
  if (used != nodes.end() && used->first.starts_with(prefix))
    nodes[std::string(ClusterMarker::kNode)] = ClusterMarker{cluster}.to_gated_json();
  return {};
}

Task<Result<RestorePlan>> plan_restore(fs::FileSystem& files, async::EventLoop& loop, RestoreRequest request,
                                       const Nodes& existing) {
  Planner planner(files, loop, std::move(request), existing);
  co_return co_await planner.run();
}

Task<Status> write_documents(fs::FileSystem& files, async::EventLoop& loop, const Documents& documents) {
  const auto write = [&](const Documents::value_type* document) {
    return files.write(loop, document->first, Buffer(document->second.begin(), document->second.end()));
  };
  std::vector<const Documents::value_type*> all;
  for (const auto& document : documents) all.push_back(&document);
  for (Status& written : co_await async::for_each(loop, std::move(all), kConcurrentDocumentWrites, write))
    STROM_CO_TRY(std::move(written));
  co_return Status();
}

Task<Result<RestorePlan>> take_over_backup(fs::FileSystem& files, async::EventLoop& loop,
                                           RestoreRequest request, const Nodes& existing, RestorePlan plan) {
  const model::CoordinatorEpoch epoch(coordinator_epoch_of(plan.nodes));
  const coordinator::ReleaseGuard guard{files, loop};
  STROM_CHECK(plan.nodes.contains(node_paths::kCoordinatorEpoch), "the plan has no epoch for the fence");
  STROM_CO_TRY(co_await guard.record_restore(epoch));
  STROM_CO_TRY(co_await seal_all_streams({files, loop}));
  plan = STROM_CO_TRY(co_await plan_restore(files, loop, request, existing));
  STROM_CO_TRY(co_await write_documents(files, loop, plan.documents));
  if (!plan.checkpoint) co_return plan;
  const Directory directory(files, loop, request.backup_root);
  STROM_CO_TRY(co_await directory.fence(plan.checkpoint->generation));
  Directory::Listing listing = STROM_CO_TRY(co_await directory.list());
  if (listing.checkpoints.empty() || listing.checkpoints.back() != *plan.checkpoint)
    plan = STROM_CO_TRY(co_await plan_restore(files, loop, std::move(request), existing));
  const Progress progress = STROM_CO_TRY(progress_in(plan.nodes));
  const CheckpointId first{.generation = progress.generation,
                           .number = progress.number,
                           .epoch = coordinator_epoch_of(plan.nodes)};
  STROM_CO_TRY(co_await directory.write(first, encode_archive(plan.nodes)));
  co_return plan;
}

}  // namespace strom::server::backup
