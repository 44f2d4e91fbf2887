#include "capture.h"

#include <algorithm>
#include <set>

#include "async/join.h"
#include "base/contains.h"
#include "model/features.h"
#include "model/node_paths.h"

namespace strom::app {

namespace {

constexpr int kCaptureAttempts = 10;
constexpr size_t kConcurrentTableSurveys = 4;
constexpr Millis kOverwritePollPause{2000};
constexpr Millis kOverwritePatience = std::chrono::minutes(10);  // for all tables together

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

  // Returns a state in which no pending table is in the middle of an overwrite, unless that takes too long.
  Result<ClusterState> await_overwrites() {
    const auto is_awaited = [&](const auto& entry) {
      const model::Refill& refill = entry.second.info.refill;
      return pending_.contains(entry.first) && refill.is_active() &&
             refill.step != model::Refill::Step::kLost;
    };
    for (;; waited_ += kOverwritePollPause) {
      ClusterState state = STROM_TRY(read_state());
      if (waited_ >= kOverwritePatience || std::ranges::none_of(state.tables, is_awaited)) return state;
      STROM_TRY(context_.hold.pause(kOverwritePollPause));
    }
  }

  // Only a restore of the whole cluster can finish an overwrite.
  Status check_settled(const ClusterState& before, const model::TableInfo& table) {
    const auto earlier = before.tables.find(table.table_id);
    const model::Refill& refill = table.refill;
    const bool has_moved =
        earlier != before.tables.end() && (earlier->second.info.refill.count != refill.count ||
                                           earlier->second.info.refill.step != refill.step);
    const bool may_end = refill.is_active() && refill.step != model::Refill::Step::kLost &&
                         waited_ < kOverwritePatience && attempt_ < kCaptureAttempts;
    if (has_moved || may_end)
      return Error{ErrorCode::kLakeSnapshotNotExist, "it was overwritten during every attempt"};
    if (refill.is_active()) {
      context_.warnings.push_back(fmt::format(
          "the copy has {} in the middle of an overwrite, so `strom table restore` cannot restore it",
          table.path));
    }
    return {};
  }

  // Gives the place of each pending table that is gone to the table that now has its name.
  void follow_names(const ClusterState& after) {
    std::set<model::TablePath> names;
    for (const auto& [id, path] : paths_) {
      if (!after.tables.contains(id) && pending_.erase(id) > 0) names.insert(path);
    }
    for (const auto& [id, table] : after.tables) {
      if (!names.contains(table.info.path)) continue;
      if (captured_.subtrees.contains(id)) captured_.remove_table(id);  // It was a successor.
      paths_[id] = table.info.path;
      pending_[id] =
          pin_failures_[id] = {ErrorCode::kLakeSnapshotNotExist, "it was replaced during every attempt"};
    }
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
      for (const std::string_view counter :
           {model::node_paths::kTableIdCounter, model::node_paths::kPartitionIdCounter})
        backup_copy::set_counter(checkpoint.nodes, counter,
                                 STROM_TRY(backup_copy::counter_of(after.nodes, counter)));
      checkpoint.nodes.merge(backup_copy::subtree(after.nodes, std::string(model::kFeaturesNode)));
      follow_names(after);
      return {};
    }
    checkpoint.recovery_point = before.time;
    checkpoint.nodes = after.nodes;
    for (const auto& [id, table] : after.tables) {
      pending_[id] = {};
      paths_[id] = table.info.path;
      for (const std::string& root : table.subtrees) backup_copy::erase_subtree(checkpoint.nodes, root);
    }
    return {};
  }

  Status attempt() {
    const ClusterState before = STROM_TRY(await_overwrites());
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
      Status added = check_settled(before, table.info);
      if (added.ok()) added = add_table(table, STROM_TRY(std::move(surveys[i])));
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
  std::map<model::TableId, model::TablePath> paths_;
  Millis waited_{0};  // for overwrites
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
