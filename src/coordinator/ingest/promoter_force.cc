// Forced promotions, which need neither the source nor a worker. A topic is sealed first, so that its final
// offsets are read while nobody writes it. A seal is never taken back: Pipelines finishes what is left.
#include <algorithm>

#include "async/join.h"
#include "coordinator/ingest/mirror_rules.h"
#include "coordinator/ingest/promoter.h"
#include "coordinator/replica_reports.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr size_t kSealsAtOnce = 256;

bool is_sealed(const TableState& table) { return model::mirror_of(table.registration.properties)->sealed; }

std::optional<BucketId> bucket_without_leader(const State& state, const TableState& table) {
  for (const auto& [id, bucket] : table.buckets) {
    if (!state.is_reachable(bucket.leadership.leader)) return id;
  }
  return std::nullopt;
}

// Returns nothing unless each leader has reported a log that is committed up to its end.
std::optional<model::ShardOffsets> sealed_ends(const TableState& table,
                                               const std::map<TableBucket, BucketReports>& reports) {
  const model::TopicOptions topic = table_info(table).options.topic;
  model::ShardOffsets ends;
  for (const auto& [id, bucket] : table.buckets) {
    const auto found = reports.find({table.id(), std::nullopt, id});
    if (found == reports.end() || !found->second.contains(bucket.leadership.leader)) return std::nullopt;
    const ReplicaReport& leader = found->second.at(bucket.leadership.leader);
    if (leader.role != ReplicaReport::Role::kLeader || leader.epoch != bucket.leadership.leader_epoch ||
        leader.committed.value_or(leader.log_end) < leader.log_end)
      return std::nullopt;
    ends[model::shard_name(id.value)] = std::max(leader.log_end, topic.start_offset(id)).value;
  }
  return ends;
}

}  // namespace

Task<Status> Promoter::seal(std::vector<std::string> tables) {
  std::vector<AlterTable> events;
  for (const std::string& name : tables) {
    const TableState* table = marked_table(state(), pipeline(), name);
    if (table != nullptr && !is_sealed(*table) && !bucket_without_leader(state(), *table))
      events.push_back(mark_event(*table, model::MirrorMark{pipeline().name, pipeline().id, true}));
  }
  const std::vector<Status> outcomes = co_await async::for_each(
      context_.loop, std::move(events), kSealsAtOnce,
      [this](AlterTable event) { return context_.coordinator.submit(std::move(event)); });
  for (const Status& outcome : outcomes) STROM_CO_TRY(outcome);
  co_return Status();
}

Task<Promotions> Promoter::forced_promotions(std::vector<std::string> tables) {
  ReportQuestions questions;
  for (const std::string& name : tables) {
    const TableState* table = marked_table(state(), pipeline(), name);
    if (table == nullptr || !is_sealed(*table)) continue;
    for (const auto& [id, bucket] : table->buckets) {
      if (state().is_reachable(bucket.leadership.leader))
        questions[bucket.leadership.leader].push_back({table->id(), std::nullopt, id});
    }
  }
  std::map<TableBucket, BucketReports> reports;
  if (!questions.empty() && context_.control != nullptr) {
    reports = co_await ask_replicas(context_.loop, *context_.control, state(), std::move(questions),
                                    scope_.stop_source());
  }
  Promotions promotions;
  for (const std::string& name : tables) {
    const TableState* table = marked_table(state(), pipeline(), name);
    model::Promotion promotion{
        .time = context_.now(), .table_id = table != nullptr ? table->id() : TableId(-1), .forced = true};
    if (const auto lag = mirror().lags().targets.find(name); lag != mirror().lags().targets.end())
      promotion.lag = lag->second;
    if (table != nullptr && pipeline().reads_topics()) {
      auto ends = sealed_ends(*table, reports);
      if (!ends) continue;
      promotion.final_offsets = *std::move(ends);
    }
    promotions[name] = std::move(promotion);
  }
  co_return promotions;
}

Task<Status> Promoter::force(std::vector<std::string> tables) {
  const auto turn = co_await writes_.next();
  std::erase_if(tables, [this](const std::string& table) { return mirror().is_promoted(table); });
  if (tables.empty() || runner_.stopping()) co_return Status();
  if (pipeline().reads_topics()) {
    STROM_CO_TRY(co_await seal(tables));
    if (!STROM_CO_TRY(co_await announce(tables))) co_return Status();
  }
  Promotions promotions = co_await forced_promotions(std::move(tables));
  if (promotions.empty()) co_return Status();
  Status committed = co_await commit(std::move(promotions));
  // The worker may have stopped these targets when their leaders refused its writes.
  runner_.restart_worker();
  co_return committed;
}

model::PromotionResult Promoter::stored_result(const Targets& targets) const {
  model::PromotionResult result{pipeline().id, pipeline().reads_topics()};
  for (const model::PipelineTable& target : targets) {
    model::TargetOutcome& outcome =
        result.targets.emplace_back(model::TargetOutcome{target.source, target.table});
    if (const auto found = mirror().promotions().find(target.table); found != mirror().promotions().end()) {
      outcome.state = model::promotion_state::kPromoted;
      outcome.promotion = found->second;
      continue;
    }
    const TableState* table = marked_table(state(), pipeline(), target.table);
    const auto bucket = table != nullptr ? bucket_without_leader(state(), *table) : std::nullopt;
    outcome.state = model::promotion_state::kFailing;
    outcome.reason = fmt::format("{}; see `strom cluster health`{}",
                                 bucket ? fmt::format("partition {} has no leader in this cluster", *bucket)
                                        : "its leaders in this cluster have not confirmed their end offsets",
                                 table != nullptr && is_sealed(*table)
                                     ? ". It takes no writes, and is promoted once they respond"
                                     : "");
  }
  return result;
}

}  // namespace strom::coordinator
