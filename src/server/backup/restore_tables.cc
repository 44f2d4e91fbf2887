#include "server/backup/restore_tables.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/restored_ends.h"
#include "model/garbage.h"
#include "model/lake_lineage.h"
#include "model/node_paths.h"
#include "model/node_table.h"
#include "model/partition.h"
#include "model/table_info.h"
#include "server/backup/bucket_files.h"
#include "server/backup/old_salvage.h"
#include "server/backup/restore_salvage.h"

namespace strom::server::backup {

using async::Task;
using model::LeaderAndIsr;
using model::ServerId;
using model::TableBucket;
using model::TablePath;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentBucketSearches = 16;
constexpr int64_t kSnapshotIdMargin = 1000;
// The auto-increment IDs that may have been reserved since the counter was last copied.
constexpr int64_t kIntIdMargin = 10'000'000;
constexpr int64_t kBigintIdMargin = 10'000'000'000;

// See coordinator::awaits_restore_election().
LeaderAndIsr restored_state(const LeaderAndIsr& old, const std::vector<ServerId>& replicas, int32_t epoch) {
  LeaderAndIsr state{.leader_epoch = model::LeaderEpoch(old.leader_epoch.value + kEpochMargin),
                     .coordinator_epoch = model::CoordinatorEpoch(epoch),
                     .bucket_epoch = model::BucketEpoch(old.bucket_epoch.value + kEpochMargin)};
  state.loss_epoch = state.leader_epoch;
  const std::vector<ServerId>& unclean = old.isr.empty() ? old.unclean : old.isr;
  for (const ServerId server : replicas) {
    if (contains(unclean, server) || contains(old.eligible, server)) state.unclean.push_back(server);
  }
  if (state.unclean.empty()) state.unclean = replicas;
  return state;
}

// The lake may hold a commit that was not registered. Its offsets may lie past the restored logs and be used
// again, so it must not be registered later. Returns whether there can be such a commit.
bool disown_unfinished_round(model::LakeTableNode& node) {
  if (node.prepared.empty()) return false;
  const int64_t registered =
      node.latest() == nullptr ? 0 : model::offsets_file_number(node.latest()->tiered_file);
  if (model::offsets_file_number(node.prepared.back().name) <= registered) return false;
  node.add_loss(true);
  return true;
}

class TableRestore {
 public:
  TableRestore(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
               const WalSurvey& wal, Nodes& nodes, Findings& findings)
      : files_(files), loop_(loop), request_(request), wal_(wal), nodes_(nodes), findings_(findings) {}

  Task<Result<std::vector<RestoredTable>>> run();

 private:
  Status take_old_nodes();
  Task<Status> add_table(TablePath path, model::TableRegistration registration);
  Task<Result<model::LakeOffsets>> restore_lake_node(const model::TableInfo& table);
  Status add_buckets(const model::TableInfo& table, const model::PhysicalTablePath& path, Subject subject,
                     const model::LakeOffsets& lake);
  Status add_query(BucketQuery query);
  Status raise_auto_increment(const model::TableInfo& table, int64_t buckets);
  Status adopt(const TableBucket& bucket, BucketFiles found);
  Status raise_restored_end(const TableBucket& bucket, model::Offset end);
  enum class Salvage : uint8_t { kNow, kUnchecked };
  Status note_salvaged_state(const BucketQuery& query, Salvage salvage);
  Status adopt_tail(const BucketQuery& query, const BucketFiles& found);

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const RestoreRequest& request_;
  const WalSurvey& wal_;
  Nodes& nodes_;
  Findings& findings_;
  Nodes old_;  // the assignments and all below them
  std::map<TableBucket, std::set<int64_t>> ended_snapshots_;
  std::map<ServerId, int64_t> load_;
  std::vector<BucketQuery> queries_;
  std::map<TableBucket, LeaderAndIsr> diskless_;  // their old states
  std::map<model::TableId, RestoredTable> tables_;
};

Status TableRestore::take_old_nodes() {
  for (const std::string& root : model::node_roots(model::InRestore::kRebuilt)) {
    old_.merge(subtree(nodes_, root));
    erase_subtree(nodes_, root);
  }
  for (const auto& [path, data] : subtree(nodes_, std::string(node_paths::kGarbage))) {
    if (data.empty()) continue;
    const model::Garbage garbage = STROM_TRY(model::parse_garbage(data));
    if (const auto* snapshot = std::get_if<model::SnapshotGarbage>(&garbage))
      ended_snapshots_[snapshot->bucket].insert(snapshot->id);
  }
  return {};
}

Task<Result<model::LakeOffsets>> TableRestore::restore_lake_node(const model::TableInfo& table) {
  const std::string path = node_paths::lake_table(table.table_id);
  const std::string_view text = data_of(old_, path);
  if (text.empty()) co_return model::LakeOffsets();
  nodes_[path] = text;
  auto node = model::LakeTableNode::parse_json(text);
  const bool may_lose_rows = !table.is_diskless() || request_.accept_loss;
  if (node.ok() && may_lose_rows && disown_unfinished_round(*node)) {
    nodes_[path] = node->to_json();
    findings_.warnings.push_back(fmt::format(
        "a tiering round of table {0} was interrupted; if health reports lake_unverified after the "
        "start, run `strom lake repair {0}`",
        table.path));
  }
  if (!node.ok() || node->latest() == nullptr) co_return model::LakeOffsets();
  const std::string& uri = node->latest()->tiered_file;
  if (uri.empty()) co_return node->inline_offsets;
  const coordinator::LakeOffsetsFiles lake(loop_, files_, table.path, table.table_id);
  auto offsets = co_await lake.read(uri);
  if (offsets.ok() && *offsets) co_return **std::move(offsets);
  if (!offsets.ok() && offsets.code() != ErrorCode::kUnknownServerError) co_return offsets.error();
  findings_.damage.push_back(
      offsets.ok() ? fmt::format("the lake offsets file {} of table {} is missing", uri, table.path)
                   : offsets.error().message);
  co_return model::LakeOffsets();
}

Status TableRestore::add_query(BucketQuery query) {
  if (const std::string_view log = data_of(old_, node_paths::remote_logs(query.bucket)); !log.empty())
    query.named_log = STROM_TRY(model::RemoteLogNode::parse_json(log));
  for (const auto& [path, data] : subtree(old_, node_paths::snapshots(query.bucket))) {
    if (data.empty()) continue;
    const int64_t id = STROM_TRY(model::KvSnapshotNode::parse_json(data)).id;
    query.named_snapshot = std::max(query.named_snapshot.value_or(id), id);
  }
  query.ended_snapshots = ended_snapshots_[query.bucket];
  queries_.push_back(std::move(query));
  return {};
}

Status TableRestore::add_buckets(const model::TableInfo& table, const model::PhysicalTablePath& path,
                                 Subject subject, const model::LakeOffsets& lake) {
  if (data_of(old_, subject.assignment_node()).empty())
    return make_error(ErrorCode::kCorruptRecord, "{} has no assignment of its buckets", path);
  const auto partition = subject.is_partition ? std::optional(model::PartitionId(subject.id)) : std::nullopt;
  model::BucketAssignments buckets = STROM_TRY(assignment_in(old_, subject));
  for (auto& [id, replicas] : buckets) {
    if (table.is_diskless()) replicas.resize(1);
  }
  if (!request_.servers.empty()) buckets = reassign(std::move(buckets), request_.servers, load_);
  set_assignment(nodes_, subject, table.table_id, buckets);
  const int32_t epoch = coordinator_epoch_of(nodes_);
  for (const auto& [id, replicas] : buckets) {
    BucketQuery query{
        .path = path,
        .bucket = {table.table_id, partition, id},
        .has_kv_store = table.has_primary_key() && path.partition != model::kHistoricalPartition};
    const std::string node = node_paths::leader_and_isr(query.bucket);
    LeaderAndIsr old;
    if (!data_of(old_, node).empty()) old = STROM_TRY(LeaderAndIsr::parse_json(data_of(old_, node)));
    if (std::max(old.leader_epoch.value, old.bucket_epoch.value) > INT32_MAX - 2 * kEpochMargin)
      return make_error(ErrorCode::kCorruptRecord, "the epochs of bucket {} of {} would overflow", id, path);
    nodes_[node] = restored_state(old, replicas, epoch).to_json();
    if (table.is_diskless()) diskless_[query.bucket] = old;
    // The new cluster could not tell whether release 0.4 has salvaged such a table before.
    if (request_.is_new_cluster && query.has_kv_store && old.loss_epoch.value >= 0 &&
        !counts_rows(table.options))
      STROM_TRY(note_salvaged_state(query, Salvage::kUnchecked));
    const auto tiered = lake.find(query.bucket);
    if (table.options.lake_enabled) query.lake_end = tiered != lake.end() ? tiered->second : model::Offset(0);
    // A leader continues after the rows of the lake, and after deleted records.
    STROM_TRY(raise_restored_end(query.bucket, std::max(query.lake_end.value_or(model::Offset(0)),
                                                        table.options.topic.start_offset(id))));
    if (!table.is_diskless()) nodes_[coordinator::pending_end_node(query.bucket)] = "";
    STROM_TRY(add_query(std::move(query)));
  }
  tables_.at(table.table_id).buckets += static_cast<int64_t>(buckets.size());
  return {};
}

// The margin never takes more than an eighth of the IDs that are left.
Status TableRestore::raise_auto_increment(const model::TableInfo& table, int64_t buckets) {
  for (const std::string& name : table.schema.auto_increment_columns()) {
    const model::Column& column = table.schema.columns()[*table.schema.index_of(name)];
    const std::string counter = node_paths::auto_increment_counter(table.path, column.id);
    const int64_t reserved = STROM_TRY(counter_of(nodes_, counter));
    const bool is_int = column.type.root == model::TypeRoot::kInteger;
    const int64_t most = std::max<int64_t>((is_int ? INT32_MAX : INT64_MAX) - reserved, 0) / 8;
    // Each bucket reserves a whole range at a time.
    const int64_t range = std::min(table.options.auto_increment_cache_size, most / (2 * buckets + 1));
    const int64_t margin = (is_int ? kIntIdMargin : kBigintIdMargin) + 2 * buckets * range;
    set_counter(nodes_, counter, reserved + std::min(margin, most));
  }
  return {};
}

Task<Status> TableRestore::add_table(TablePath path, model::TableRegistration registration) {
  const model::SchemaId schema_id(newest_schema(nodes_, path));
  auto schema = model::Schema::parse_json(data_of(nodes_, node_paths::schema(path, schema_id)));
  if (!schema.ok()) co_return make_error(ErrorCode::kCorruptRecord, "table {} has no valid schema", path);
  const model::TableInfo table =
      STROM_CO_TRY(model::make_table_info(path, registration, {schema_id, *std::move(schema)}));
  tables_[table.table_id].path = path;
  tables_[table.table_id].is_whole = table.is_diskless();
  const model::LakeOffsets lake = STROM_CO_TRY(co_await restore_lake_node(table));
  if (!table.is_partitioned())
    STROM_CO_TRY(add_buckets(table, {path, std::nullopt}, {.id = table.table_id.value}, lake));
  for (const auto& [name, partition] : STROM_CO_TRY(partitions_in(nodes_, path))) {
    const Subject subject{.is_partition = true, .id = partition.partition_id.value};
    STROM_CO_TRY(add_buckets(table, {path, name}, subject, lake));
  }
  co_return raise_auto_increment(table, tables_.at(table.table_id).buckets);
}

Status TableRestore::raise_restored_end(const TableBucket& bucket, model::Offset end) {
  const std::string node = coordinator::restored_end_node(bucket);
  const int64_t known = STROM_TRY(counter_of(nodes_, node));
  set_counter(nodes_, node, std::max(known, end.value));
  return {};
}

Status TableRestore::adopt(const TableBucket& bucket, BucketFiles found) {
  STROM_TRY(raise_restored_end(bucket, found.end()));
  if (found.log) nodes_[node_paths::remote_logs(bucket)] = found.log->to_json();
  for (const model::KvSnapshotNode& snapshot : found.snapshots)
    nodes_[node_paths::snapshot(bucket, snapshot.id)] = snapshot.to_json();
  for (const auto& [id, document] : found.given_up) {
    if (!request_.now || request_.is_new_cluster) break;  // The backup copy still has them.
    const int64_t keep_ms = std::min<int64_t>(request_.keep_time.count(), INT64_MAX / 2);
    const model::SnapshotGarbage garbage{bucket, id, document, *request_.now + keep_ms};
    nodes_[node_paths::garbage(model::garbage_name(garbage))] = model::garbage_to_json(garbage);
    findings_.warnings.push_back(
        fmt::format("the KV snapshot {} is not used, and stays for strom.orphans.keep-time", document));
  }
  const std::string counter = node_paths::snapshot_id_counter(bucket);
  const int64_t next = std::max(found.next_snapshot_id, STROM_TRY(counter_of(old_, counter)));
  if (next > 0) set_counter(nodes_, counter, next + kSnapshotIdMargin);
  tables_.at(bucket.table).remote_offsets += found.end().value;
  std::ranges::move(found.damage, std::back_inserter(findings_.damage));
  return {};
}

// A diskless bucket needs no election by log length, and starts a loss epoch only if rows may be lost.
Status TableRestore::adopt_tail(const BucketQuery& query, const BucketFiles& found) {
  const LeaderAndIsr& old = diskless_.at(query.bucket);
  std::string& node = nodes_[node_paths::leader_and_isr(query.bucket)];
  LeaderAndIsr state = STROM_TRY(LeaderAndIsr::parse_json(node));
  const model::Offset remote_end = std::max(model::Offset(0), found.log ? found.log->end : model::Offset(0));
  auto [tail, damage, is_proven] = wal_.restore(query.bucket, old, remote_end, state.leader_epoch);
  const model::Offset end = tail.spans.back().start;
  const model::Offset known = std::max(found.end(), query.lake_end.value_or(end));
  if (damage.empty() && end < known)
    damage = fmt::format("its log ends at offset {}, but its KV snapshot or lake copy at {}", end, known);
  // The leader then finds the gap too, and the operator's election continues the log after it.
  tail.spans.back().start = std::max(end, known);
  state.wal = std::move(tail);
  state.isr = std::exchange(state.unclean, {});
  state.leader = state.isr.front();
  RestoredTable& table = tables_.at(query.bucket.table);
  table.remote_offsets += std::max(end, found.end()) - found.end();
  table.is_proven &= is_proven;
  STROM_TRY(raise_restored_end(query.bucket, end));
  if (damage.empty() && found.damage.empty()) {
    state.loss_epoch = old.loss_epoch;
  } else {
    table.is_whole = false;
  }
  if (!damage.empty()) {
    findings_.damage.push_back(fmt::format("bucket {} of {}: {}", query.bucket.bucket, query.path, damage));
    findings_.has_wal_damage = true;
  }
  node = state.to_json();
  return {};
}

// The lake may have the changes that the KV store has lost.
Status TableRestore::note_salvaged_state(const BucketQuery& query, Salvage salvage) {
  const auto stored = nodes_.find(node_paths::lake_table(query.bucket.table));
  if (stored == nodes_.end() || stored->second.empty()) return {};
  auto node = STROM_TRY(model::LakeTableNode::parse_json(stored->second));
  if (salvage == Salvage::kUnchecked && !node.may_lack_losses) return {};
  if (!node.may_outlive_state()) node.add_loss(false);
  model::note_lake_only_rows(node);
  stored->second = node.to_json();
  return {};
}

Task<Result<std::vector<RestoredTable>>> TableRestore::run() {
  STROM_CO_TRY(take_old_nodes());
  for (auto& [path, registration] : STROM_CO_TRY(tables_in(nodes_)))
    STROM_CO_TRY(co_await add_table(path, std::move(registration)));
  auto found =
      co_await async::for_each(loop_, queries_, kConcurrentBucketSearches, [this](BucketQuery query) {
        return find_bucket_files(files_, loop_, request_.remote_roots, std::move(query));
      });
  for (size_t i = 0; i < queries_.size(); ++i) {
    BucketFiles files = STROM_CO_TRY(std::move(found[i]));
    // Another manifest than the copy's is left from an interrupted salvage.
    if (request_.is_new_cluster && (!files.damage.empty() || files.log != queries_[i].named_log)) {
      files = STROM_CO_TRY(co_await salvage_bucket(files_, loop_, request_.remote_roots, queries_[i],
                                                   request_.now.value_or(model::Timestamp(0))));
      if (queries_[i].has_kv_store && !files.damage.empty())
        STROM_CO_TRY(note_salvaged_state(queries_[i], Salvage::kNow));
    }
    if (diskless_.contains(queries_[i].bucket)) STROM_CO_TRY(adopt_tail(queries_[i], files));
    STROM_CO_TRY(adopt(queries_[i].bucket, std::move(files)));
  }
  std::vector<RestoredTable> tables;
  for (auto& [id, table] : tables_) {
    const int64_t point =
        STROM_CO_TRY(counter_of(nodes_, fmt::format("{}/{}", node_paths::kRecoveryPoints, id)));
    if (point > 0) table.recovery_point = model::Timestamp(point);
    tables.push_back(std::move(table));
  }
  std::ranges::sort(tables, {}, &RestoredTable::path);
  co_return tables;
}

}  // namespace

Result<model::BucketAssignments> assignment_in(const Nodes& nodes, Subject subject) {
  const std::string_view text = data_of(nodes, subject.assignment_node());
  if (text.empty()) return model::BucketAssignments();
  if (subject.is_partition) return STROM_TRY(model::PartitionAssignment::parse_json(text)).buckets;
  return STROM_TRY(model::TableAssignment::parse_json(text)).buckets;
}

void set_assignment(Nodes& nodes, Subject subject, model::TableId table, model::BucketAssignments buckets) {
  nodes[subject.assignment_node()] = subject.is_partition
                                         ? model::PartitionAssignment{table, std::move(buckets)}.to_json()
                                         : model::TableAssignment{std::move(buckets)}.to_json();
}

model::BucketAssignments reassign(model::BucketAssignments buckets, const std::vector<ServerId>& servers,
                                  std::map<ServerId, int64_t>& load) {
  for (auto& [id, replicas] : buckets) {
    const size_t wanted = replicas.size();
    std::erase_if(replicas, [&](ServerId server) { return !contains(servers, server); });
    std::vector<ServerId> spare = servers;
    std::erase_if(spare, [&](ServerId server) { return contains(replicas, server); });
    while (replicas.size() < wanted && !spare.empty()) {
      replicas.push_back(*std::ranges::min_element(spare, {}, [&](ServerId server) { return load[server]; }));
      std::erase(spare, replicas.back());
    }
    for (const ServerId server : replicas) ++load[server];
  }
  return buckets;
}

Task<Result<std::vector<RestoredTable>>> restore_tables(fs::FileSystem& files, async::EventLoop& loop,
                                                        const RestoreRequest& request, const WalSurvey& wal,
                                                        Nodes& nodes, Findings& findings) {
  TableRestore restore(files, loop, request, wal, nodes, findings);
  co_return co_await restore.run();
}

}  // namespace strom::server::backup
