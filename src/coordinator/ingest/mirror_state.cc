#include "coordinator/ingest/mirror_state.h"

#include <algorithm>

#include "model/mirror_report.h"

namespace strom::coordinator {

namespace {

// A waiting client repeats its request every second.
constexpr async::Duration kPromotionLease = std::chrono::seconds(5);
constexpr async::Duration kLateSaveInterval = std::chrono::seconds(10);

// Ranges only grow, so that the alarm outlasts a source that is shut down or has deleted the records.
bool merge_late_range(model::ShardRange seen, model::Promotion& promotion) {
  if (const auto accepted = promotion.accepted.find(seen.shard); accepted != promotion.accepted.end())
    seen.from = std::max(seen.from, accepted->second);
  if (seen.to <= seen.from) return false;
  std::vector<model::ShardRange>& late = promotion.late;
  const auto known =
      std::ranges::lower_bound(late, seen.shard, model::ShorterFirst(), &model::ShardRange::shard);
  if (known == late.end() || known->shard != seen.shard) {
    late.insert(known, std::move(seen));
    return true;
  }
  return std::exchange(known->to, std::max(known->to, seen.to)) < seen.to;
}

// Returns why no target is ready, whatever the last report says.
std::string pipeline_obstacle(const model::PipelineStatus& status) {
  if (status.pipeline.paused) return "the pipeline is paused";
  if (!status.report.common_error().empty()) return "the pipeline is failing";
  return status.reported ? "" : "the worker has not reported yet";
}

// A promotion syncs the schemas and the groups, so it cannot succeed while either fails.
std::string copier_failure(const model::MirrorReport& report) {
  if (report.schemas && !report.schemas->error.empty()) return report.schemas->error;
  return report.groups ? report.groups->error : "";
}

}  // namespace

model::Promotion with_late_accepted(model::Promotion promotion) {
  for (const model::ShardRange& range : promotion.late) promotion.accepted[range.shard] = range.to;
  promotion.late.clear();
  return promotion;
}

void MirrorState::record(const std::string& table, model::Promotion promotion) {
  promotions_[table] = std::move(promotion);
  requests_.erase(table);
  lags_.targets.erase(table);
  ++version_;
}

int64_t MirrorState::request(const std::string& table, async::Instant now) {
  Request& request = requests_[table];
  if (request.number == 0) request.number = ++version_;
  request.expires = now + kPromotionLease;
  return request.number;
}

void MirrorState::withdraw(const std::string& table) {
  if (!pinned_ && requests_.erase(table) > 0) ++version_;
}

void MirrorState::expire_requests(async::Instant now) {
  const auto has_expired = [now](const auto& entry) { return entry.second.expires < now; };
  if (!pinned_ && std::erase_if(requests_, has_expired) > 0) ++version_;
}

void MirrorState::watch_groups(const std::vector<std::string>& groups) {
  for (const std::string& group : groups) {
    if (std::erase(groups_, group) == 0) ++version_;
    groups_.push_back(group);
    if (groups_.size() > 10 * model::kMaxSyncNames) groups_.erase(groups_.begin());
  }
}

model::SharedDocument<model::MirrorOrders> MirrorState::orders() const {
  model::MirrorOrders orders{.version = version_, .promoted = promotions_, .groups = groups_};
  for (auto& [table, promotion] : orders.promoted) {
    promotion.late.clear();
    promotion.notes.clear();
  }
  for (const auto& [table, request] : requests_) orders.requests[table] = request.number;
  model::SharedDocument<model::MirrorOrders> shared;
  shared.set(std::move(orders));
  return shared;
}

void MirrorState::take_report(const model::PipelineReport& report, model::Timestamp now) {
  for (const model::IngestTableReport& table : report.tables) {
    const model::MirrorProgress& progress = *table.mirror;
    if (const auto promoted = promotions_.find(table.table); promoted != promotions_.end()) {
      for (const model::ShardRange& range : progress.late) {
        if (merge_late_range(range, promoted->second)) unsaved_.insert(table.table);
      }
    } else if (progress.lag_records && !progress.failing && report.error_of(table).empty() &&
               table.state != model::IngestTableState::kStopped) {
      lags_.targets[table.table] = {*progress.lag_records, now};
    }
  }
  if (lags_.targets.size() <= model::kMaxPipelineTables) return;
  std::erase_if(lags_.targets, [&report](const auto& entry) {
    return std::ranges::count(report.tables, entry.first, &model::IngestTableReport::table) == 0;
  });
}

std::set<std::string> MirrorState::take_unsaved(async::Instant now) {
  if (unsaved_.empty() || now < next_save_) return {};
  next_save_ = now + kLateSaveInterval;
  return std::exchange(unsaved_, {});
}

void MirrorState::complete_target(const model::PipelineStatus& status,
                                  model::IngestTableReport& table) const {
  const bool stopped = table.state == model::IngestTableState::kStopped;
  if (const auto promoted = promotions_.find(table.table); promoted != promotions_.end()) {
    // Deleting the source is the last step of a move. The error may quote a row, which a note must not.
    if (!table.error.empty()) table.notes.emplace_back("its source cannot be watched for late records");
    table.error.clear();
    table.state = model::IngestTableState::kStreaming;
    table.mirror.set(
        {.lag_records = 0, .lag = Millis(0), .gaps = table.mirror->gaps, .promotion = promoted->second});
    return;
  }
  std::string obstacle = stopped ? "it is stopped" : pipeline_obstacle(status);
  if (obstacle.empty() && table.mirror->ready) obstacle = table.retrying;
  const std::string failure = table.mirror->ready ? copier_failure(*status.report.mirror) : "";
  if (obstacle.empty() && failure.empty() && table.mirror && table.mirror->lag_records) return;
  model::MirrorProgress progress = *table.mirror;
  if (!failure.empty()) {
    progress.ready = false;
    progress.failing = true;
    progress.not_ready = failure;
  }
  if (const auto known = lags_.targets.find(table.table);
      !progress.lag_records && known != lags_.targets.end())
    progress.lag_records = known->second.records;
  if (!obstacle.empty() || !table.mirror) {
    progress.ready = false;
    progress.not_ready = obstacle.empty() ? "the worker has not opened it yet" : obstacle;
  }
  table.mirror.set(std::move(progress));
}

void MirrorState::complete(model::PipelineStatus& status) const {
  model::PipelineReport& report = status.report;
  for (model::IngestTableReport& table : report.tables) complete_target(status, table);
  const auto is_done = [this](const model::IngestTableReport& table) { return is_promoted(table.table); };
  if (report.tables.empty() || !std::ranges::all_of(report.tables, is_done)) return;
  report.lag = Millis(0);
  report.lag_records = 0;
  status.lagging = false;
  // Only a client that has stayed behind still needs a person.
  for (model::SourceWarning& warning : report.warnings) {
    warning.urgent = warning.urgent &&
                     (warning.code == "recreated_after_promotion" || warning.code == "group_active_on_both");
  }
  if (report.error.empty()) return;
  report.warnings.push_back(
      {std::string(model::kSourceUnwatched),
       "late records cannot be noticed: " + std::exchange(report.error, {}),
       fmt::format("All targets are promoted. Once the source is shut down, run `strom ingest drop {}`.",
                   status.pipeline.name)});
  report.needs_user = false;
}

}  // namespace strom::coordinator
