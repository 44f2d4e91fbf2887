#include "capture.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "model/features.h"
#include "model/node_paths.h"

namespace strom::app {

namespace {

constexpr int kCaptureAttempts = 10;
constexpr size_t kConcurrentTableSurveys = 4;

// One checkpoint of the backup.
struct ClusterState {
  model::Timestamp time;
  backup_copy::Nodes nodes;
  std::map<model::TableId, backup_copy::TableNodes> tables;
};

class StateCapture {
 public:
  explicit StateCapture(CaptureContext context) : context_(std::move(context)) {}

  Result<CapturedState> run(const client::HoldResponse& cluster) {
    backup_copy::Checkpoint& checkpoint = captured_.checkpoint;
    checkpoint.cluster = cluster.cluster;
    checkpoint.roots = cluster.roots;
    checkpoint.backup_dir = cluster.backup_dir;
    checkpoint.warehouses = cluster.warehouses;
    for (attempt_ = 1; attempt_ == 1 || !pending_.empty(); ++attempt_) {
      if (attempt_ > kCaptureAttempts) return pending_.begin()->second;
      STROM_TRY(attempt());
    }
    std::ranges::sort(checkpoint.tables, {}, &backup_copy::TableCopy::id);
    // The backup's own recovery points may be later, because its rounds leave out diskless tables.
    for (const backup_copy::TableCopy& table : checkpoint.tables) {
      backup_copy::set_counter(checkpoint.nodes,
                               fmt::format("{}/{}", model::node_paths::kRecoveryPoints, table.id),
                               checkpoint.recovery_point.value);
    }
    checkpoint.nodes.erase(std::string(model::node_paths::kLastCopy));
    return std::move(captured_);
  }

 private:
  Result<ClusterState> read_state() const {
    const client::HoldResponse taken = STROM_TRY(context_.hold.checkpoint());
    const backup_copy::Original& original = context_.original;
    auto nodes = STROM_TRY(async::run_blocking(original.loop, [&] {
      return backup_copy::read_archive(original.files, original.loop, taken.checkpoint_path);
    }));
    if (!nodes) {
      STROM_TRY(context_.hold.renew());
      return make_error(ErrorCode::kStorage,
                        "{} not found; run the command where the cluster's directories are mounted, and with "
                        "the options of its object store",
                        taken.checkpoint_path);
    }
    auto tables = STROM_TRY(backup_copy::tables_of(*nodes));
    return ClusterState{taken.checkpoint_time, *std::move(nodes), std::move(tables)};
  }

  // A failure counts only if the table still exists after the round.
  void pin_lakes(const ClusterState& before) {
    pin_failures_.clear();
    for (const auto& [id, table] : before.tables) {
      if (!PinnedLakes::is_copied(table) || (attempt_ > 1 && !pending_.contains(id))) continue;
      if (const Status pinned = context_.lakes.pin(table); !pinned.ok()) pin_failures_[id] = pinned.error();
    }
  }

  // Later attempts replace only the nodes of their tables.
  Status adopt_cluster_nodes(const ClusterState& before, const ClusterState& after) {
    backup_copy::Checkpoint& checkpoint = captured_.checkpoint;
    checkpoint.time = after.time;
    if (attempt_ > 1) {
      constexpr std::string_view kCounter = model::node_paths::kPartitionIdCounter;
      backup_copy::set_counter(checkpoint.nodes, kCounter,
                               STROM_TRY(backup_copy::counter_of(after.nodes, kCounter)));
      checkpoint.nodes.merge(backup_copy::subtree(after.nodes, std::string(model::kFeaturesNode)));
      std::erase_if(pending_, [&](const auto& entry) { return !after.tables.contains(entry.first); });
      return {};
    }
    checkpoint.recovery_point = before.time;
    checkpoint.nodes = after.nodes;
    for (const auto& [id, table] : after.tables) {
      pending_[id] = {};
      for (const std::string& root : table.subtrees) backup_copy::erase_subtree(checkpoint.nodes, root);
    }
    return {};
  }

  Status attempt() {
    const ClusterState before = STROM_TRY(read_state());
    if (attempt_ == 1) STROM_TRY(context_.admit(before.nodes));
    pin_lakes(before);
    STROM_TRY(context_.hold.upload_rows());
    const ClusterState after = STROM_TRY(read_state());
    STROM_TRY(adopt_cluster_nodes(before, after));
    std::vector<model::TableId> ids;
    ids.reserve(pending_.size());
    for (const auto& [id, reason] : pending_) ids.push_back(id);
    const auto survey = [&](model::TableId id) {
      const auto earlier = before.tables.find(id);
      return backup_copy::survey_table(
          context_.original, {.before = before.nodes,
                              .after = after.nodes,
                              .earlier = earlier != before.tables.end() ? &earlier->second : nullptr,
                              .table = after.tables.at(id),
                              .is_last_attempt = attempt_ == kCaptureAttempts});
    };
    async::EventLoop& loop = context_.original.loop;
    auto surveys = async::run_blocking(
        loop, [&] { return async::for_each(loop, ids, kConcurrentTableSurveys, survey); });
    for (size_t i = 0; i < ids.size(); ++i) {
      const backup_copy::TableNodes& table = after.tables.at(ids[i]);
      const Status added = add_table(table, STROM_TRY(std::move(surveys[i])));
      if (added.ok()) {
        pending_.erase(ids[i]);
        continue;
      }
      Error failure = in_context(added.error(), "failed to copy table {}", table.info.path);
      // A table that was just dropped may fail in any way, but a store that is down is not tried ten times.
      const bool is_race = added.code() == ErrorCode::kLakeSnapshotNotExist;
      if (!is_race && pending_[ids[i]].code == added.code() && attempt_ > 1) return failure;
      pending_[ids[i]] = failure;
    }
    return {};
  }

  Result<std::optional<backup_copy::LakeCopy>> lake_of(const backup_copy::TableNodes& table) {
    const model::TableInfo& info = table.info;
    const auto failure = pin_failures_.find(info.table_id);
    const bool is_gone = failure != pin_failures_.end() && failure->second.code == ErrorCode::kTableNotExist;
    if (!PinnedLakes::is_copied(table) || (is_gone && !info.options.lake_enabled)) {
      if (table.has_lake()) {
        context_.warnings.push_back(
            fmt::format("the copy lacks the lake table of {}, which {}", info.path,
                        is_gone ? "does not exist" : "is neither Paimon nor Iceberg"));
      }
      return std::optional<backup_copy::LakeCopy>();
    }
    if (failure != pin_failures_.end()) return failure->second;
    return std::optional(STROM_TRY(context_.lakes.describe(info.table_id)));
  }

  Status add_table(const backup_copy::TableNodes& table, std::optional<backup_copy::TableSurvey> survey) {
    STROM_TRY(context_.hold.check());
    if (!survey) {
      return make_error(ErrorCode::kLakeSnapshotNotExist,
                        "its remote log did not cover its KV or lake snapshots in {} attempts; see `strom "
                        "cluster health`, or raise its table.log.ttl",
                        kCaptureAttempts);
    }
    backup_copy::Checkpoint& checkpoint = captured_.checkpoint;
    std::optional<backup_copy::LakeCopy> lake = STROM_TRY(lake_of(table));
    checkpoint.tables.push_back(
        {table.info.path, table.info.table_id, std::move(survey->files), std::move(lake)});
    checkpoint.nodes.merge(survey->nodes);
    for (std::string& root : survey->roots) {
      if (!contains(checkpoint.roots, root)) checkpoint.roots.push_back(std::move(root));
    }
    captured_.subtrees[table.info.table_id] = table.subtrees;
    return {};
  }

  const CaptureContext context_;
  int attempt_ = 0;
  std::map<model::TableId, Error> pending_;  // the tables that are not captured yet, and why
  std::map<model::TableId, Error> pin_failures_;
  CapturedState captured_;
};

}  // namespace

void CapturedState::remove_table(model::TableId table) {
  for (const std::string& root : subtrees.at(table)) backup_copy::erase_subtree(checkpoint.nodes, root);
  std::erase_if(checkpoint.tables, [&](const backup_copy::TableCopy& one) { return one.id == table; });
}

Result<CapturedState> capture_state(CaptureContext context, const client::HoldResponse& cluster) {
  return StateCapture(std::move(context)).run(cluster);
}

}  // namespace strom::app
