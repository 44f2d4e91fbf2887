#include "coordinator/ingest/promoter.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/ingest/mirror_rules.h"
#include "model/mirror_report.h"

namespace strom::coordinator {

using async::Task;
using model::PromotionResult;
using model::TargetOutcome;
namespace promotion_state = model::promotion_state;

namespace {

constexpr async::Duration kPromotionPoll = std::chrono::seconds(1);
constexpr size_t kPromotionsAtOnce = 256;

bool all_in_state(const PromotionResult& result, std::initializer_list<std::string_view> states) {
  return std::ranges::all_of(result.targets, [&](const TargetOutcome& target) {
    return std::ranges::count(states, std::string_view(target.state)) > 0;
  });
}

std::vector<std::string> target_names(const std::vector<model::PipelineTable>& targets) {
  std::vector<std::string> names;
  std::ranges::transform(targets, std::back_inserter(names), &model::PipelineTable::table);
  return names;
}

const model::IngestTableReport* report_of(const model::PipelineReport& report, const std::string& table) {
  const auto found = std::ranges::find(report.tables, table, &model::IngestTableReport::table);
  return found == report.tables.end() ? nullptr : &*found;
}

// A source that the worker has refused is only in its report. A table of that name is not the pipeline's.
bool is_refused_source(const State& state, const PipelineRunner& runner, const std::string& table) {
  return !runner.mirror().is_promoted(table) && marked_table(state, runner.pipeline(), table) == nullptr &&
         std::ranges::count(runner.checkpoint().tables, table, &model::PipelineTable::table) == 0;
}

}  // namespace

Result<Promoter::Targets> Promoter::chosen_targets(const model::PromotionRequest& request) const {
  const std::string& name = pipeline().name;
  if (!pipeline().mirrors())
    return make_error(ErrorCode::kInvalidConfig,
                      "pipeline {} is not a mirror of topics or of Fluss tables, "
                      "so it has nothing to promote; `strom ingest drop` ends it",
                      name);
  if (!request.pipeline_id.empty() && request.pipeline_id != pipeline().id)
    return make_error(ErrorCode::kInvalidConfig, "pipeline {} was dropped during the promotion", name);
  if (request.all != request.targets.empty())
    return make_error(ErrorCode::kInvalidConfig, "expected either the targets to promote, or --all");
  const Targets known = mirror_targets(state(), runner_);
  const auto has_no_copy = [&](const model::PipelineTable& target) {
    return request.force && is_refused_source(state(), runner_, target.table);
  };
  Targets chosen = request.all ? known : Targets();
  std::erase_if(chosen, has_no_copy);
  for (const std::string& given : request.targets) {
    model::PipelineTable target = STROM_TRY(named_target(pipeline(), known, given));
    if (has_no_copy(target)) {
      return make_error(ErrorCode::kInvalidConfig,
                        "pipeline {0} has no copy of {1} to promote; `strom ingest status {0}` says why",
                        name, target.source);
    }
    if (request.accept_late && !mirror().is_promoted(target.table))
      return make_error(ErrorCode::kInvalidConfig, "{} is not promoted, so it has no late records", given);
    if (!contains(chosen, target)) chosen.push_back(std::move(target));
  }
  if (chosen.empty())
    return make_error(ErrorCode::kInvalidConfig, "pipeline {0} has no targets; see `strom ingest status {0}`",
                      name);
  return chosen;
}

// This also opens the target's request, or extends its lease.
TargetOutcome Promoter::assess(const model::PipelineTable& target, const model::PipelineStatus& status) {
  const auto outcome = [&target](std::string_view state, std::string reason = {}) {
    return TargetOutcome{target.source, target.table, std::string(state), std::move(reason)};
  };
  if (const auto found = mirror().promotions().find(target.table); found != mirror().promotions().end())
    return {target.source, target.table, std::string(promotion_state::kPromoted), "", found->second};
  const TableState* table = marked_table(state(), pipeline(), target.table);
  if (table != nullptr && model::mirror_of(table->registration.properties)->sealed)
    return outcome(promotion_state::kFailing, "its forced promotion waits for its leaders");
  if (pipeline().paused) {
    return outcome(promotion_state::kRefused,
                   fmt::format("the pipeline is paused; run `strom ingest resume {}`, or add --force if the "
                               "source is gone",
                               pipeline().name));
  }
  const int64_t number = mirror().request(target.table, context_.loop.now());
  const model::IngestTableReport* report = report_of(status.report, target.table);
  if (const std::string error(report != nullptr ? status.report.error_of(*report)
                                                : status.report.common_error());
      !error.empty())
    return outcome(status.report.needs_user ? promotion_state::kRefused : promotion_state::kFailing, error);
  if (status.reported && report != nullptr && report->state == model::IngestTableState::kStopped)
    return outcome(promotion_state::kRefused, "it is stopped: " + report->error);
  if (!status.reported || report == nullptr || report->mirror->request != number)
    return outcome(promotion_state::kWaiting, "the worker has not read the source's end offsets yet");
  const model::MirrorProgress& progress = *report->mirror;
  if (progress.final_offsets && table != nullptr) return outcome(promotion_state::kPrepared);
  // No commit relies on this number, so the worker may write again, and starts over with the next one.
  if (progress.held && !progress.final_offsets) mirror().withdraw(target.table);
  return outcome(progress.refused   ? promotion_state::kRefused
                 : progress.failing ? promotion_state::kFailing
                                    : promotion_state::kWaiting,
                 progress.not_ready.empty() ? "its groups, schemas and checkpoint are being synced"
                                            : progress.not_ready);
}

PromotionResult Promoter::assess_all(const Targets& targets) {
  PromotionResult result{pipeline().id, pipeline().reads_topics()};
  const model::PipelineStatus status = runner_.status();
  for (const model::PipelineTable& target : targets) result.targets.push_back(assess(target, status));
  return result;
}

// The targets are committed together, once all of them are prepared.
Task<Result<PromotionResult>> Promoter::await_worker(Targets targets) {
  using namespace promotion_state;
  const async::Deadline deadline = scope_.deadline_after(kPromotionPoll);
  PromotionResult result = assess_all(targets);
  while (all_in_state(result, {kWaiting, kFailing, kPrepared, kPromoted}) &&
         !all_in_state(result, {kPrepared, kPromoted}) && !deadline.passed(context_.loop)) {
    co_await runner_.until_changed(deadline);
    result = assess_all(targets);
  }
  if (!all_in_state(result, {kPrepared, kPromoted})) co_return result;
  // A new worker takes a turn before it starts, so none can write between this check and the commit.
  const auto turn = co_await writes_.next();
  result = assess_all(targets);
  if (!all_in_state(result, {kPrepared, kPromoted})) co_return result;
  Promotions promotions;
  for (const TargetOutcome& target : result.targets) {
    if (target.state != kPrepared) continue;
    promotions[target.table] = {
        .time = context_.now(),
        .table_id = marked_table(state(), pipeline(), target.table)->id(),
        .final_offsets = report_of(runner_.last_report(), target.table)->mirror->final_offsets.value()};
  }
  STROM_CO_TRY(co_await commit(std::move(promotions)));
  co_return assess_all(targets);
}

Task<Status> Promoter::commit_marked(std::string table, model::Promotion promotion) {
  const TableState* marked = marked_table(state(), pipeline(), table);
  if (marked == nullptr || marked->id() != promotion.table_id)
    co_return make_error(ErrorCode::kInvalidConfig, "{} was dropped during its promotion", table);
  AlterTable event = mark_event(*marked, std::nullopt);
  event.mark->nodes[promotion_node(pipeline().name, table)] = promotion.to_json();
  STROM_CO_TRY(co_await context_.coordinator.submit(std::move(event)));
  mirror().record(table, std::move(promotion));
  co_return Status();
}

Task<Status> Promoter::commit(Promotions promotions) {
  if (promotions.empty()) co_return Status();
  if (runner_.stopping())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "the pipeline is stopping; retry");
  std::vector<std::string> marked;
  for (auto& [table, promotion] : promotions) {
    const model::IngestTableReport* report = report_of(runner_.last_report(), table);
    if (report != nullptr && !pipeline().reads_topics()) promotion.notes = report->notes;
    if (!promotion.forced || marked_table(state(), pipeline(), table) != nullptr) {
      marked.push_back(table);
      continue;
    }
    // The target was never created or claimed. The record keeps the worker from doing so now.
    STROM_CO_TRY(co_await store_.put(pipeline().name, table, promotion));
    mirror().record(table, promotion);
  }
  mirror().pin(true);
  const std::vector<Status> outcomes = co_await async::for_each(
      context_.loop, std::move(marked), kPromotionsAtOnce,
      [&](const std::string& table) { return commit_marked(table, promotions.at(table)); });
  mirror().pin(false);
  for (const auto& [table, promotion] : promotions) {
    if (!mirror().is_promoted(table)) continue;
    log_info("coordinator", "promoted a mirror's target pipeline={} table={} forced={}", pipeline().name,
             table, promotion.forced);
  }
  context_.on_change();
  for (const Status& outcome : outcomes) STROM_CO_TRY(outcome);
  co_return Status();
}

// Control requests reach a server in order, so the confirmation of one table covers all earlier changes.
Task<Result<bool>> Promoter::announce(std::vector<std::string> tables) {
  for (const std::string& table : tables) {
    const TablePath path = pipeline().target_path(table);
    if (state().find_table(path) == nullptr) continue;
    const Status told = co_await context_.coordinator.announce_table(path);
    if (told.code() == ErrorCode::kRequestTimeOut) co_return false;
    STROM_CO_TRY(told);
    break;
  }
  co_return true;
}

Task<Result<PromotionResult>> Promoter::accept_late(Targets targets) {
  const auto turn = co_await writes_.next();
  if (runner_.stopping())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "the pipeline is stopping; retry");
  std::erase_if(targets, [this](const auto& target) { return !mirror().is_promoted(target.table); });
  PromotionResult result = assess_all(targets);
  for (const TargetOutcome& target : result.targets) {
    if (target.promotion->late.empty()) continue;
    const model::Promotion accepted = with_late_accepted(*target.promotion);
    STROM_CO_TRY(co_await store_.put(pipeline().name, target.table, accepted));
    mirror().record(target.table, accepted);
  }
  result.confirmed = true;
  co_return result;
}

Task<Result<PromotionResult>> Promoter::run(model::PromotionRequest request) {
  const Targets targets = STROM_CO_TRY(chosen_targets(request));
  if (request.accept_late) co_return co_await accept_late(targets);
  // A new command does not inherit the refusals of one that was killed.
  if (request.withdraw || request.pipeline_id.empty()) {
    for (const model::PipelineTable& target : targets) mirror().withdraw(target.table);
  }
  if (request.withdraw) {
    const auto turn = co_await writes_.next();  // The result must not miss a commit that is in flight.
    co_return stored_result(targets);
  }
  if (request.force) STROM_CO_TRY(co_await force(target_names(targets)));
  PromotionResult result = stored_result(targets);
  if (!request.force) result = STROM_CO_TRY(co_await await_worker(targets));
  if (all_in_state(result, {promotion_state::kPromoted}))
    result.confirmed = STROM_CO_TRY(co_await announce(target_names(targets)));
  co_return result;
}

}  // namespace strom::coordinator
