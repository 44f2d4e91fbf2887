// What /api/v1/pipelines shows of a mirror, and the route that promotes its targets.
#include "http/api/mirrors.h"

#include <algorithm>

#include "client/ingest.h"
#include "client/promotion.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"
#include "model/mirror_status.h"

namespace strom::http {

namespace {

// The rest of the call's time is for withdrawing the request.
constexpr async::Duration kPromotionWait = std::chrono::seconds(24);
constexpr async::Duration kPromotionPoll = std::chrono::milliseconds(100);
constexpr size_t kMaxNamedRefusals = 5;

Json shard_ranges_json(const std::vector<model::ShardRange>& ranges) {
  Json list = Json::array();
  for (const model::ShardRange& range : ranges)
    list.push_back(
        {{"shard", range.shard}, {"from", std::to_string(range.from)}, {"to", std::to_string(range.to)}});
  return list;
}

Json promotion_json(const std::optional<model::Promotion>& promotion) {
  if (!promotion) return {};
  Json offsets = Json::object();
  for (const auto& [shard, offset] : promotion->final_offsets) offsets[shard] = std::to_string(offset);
  return {{"time", promotion->time.value},
          {"forced", promotion->forced},
          {"final_offsets", std::move(offsets)},
          {"lag_records", promotion->lag ? Json(std::to_string(promotion->lag->records)) : Json()}};
}

Json mirrored_groups_json(const std::optional<model::MirroredGroups>& groups) {
  if (!groups) return {};
  Json list = Json::array();
  for (const model::MirroredGroup& group : groups->groups)
    list.push_back(
        {{"id", group.id}, {"state", group.state}, {"detail", json_if(!group.detail.empty(), group.detail)}});
  return {{"copied", groups->copied}, {"behind", groups->behind},
          {"moved", groups->moved},   {"active_on_both", groups->active_on_both},
          {"failed", groups->failed}, {"synced", time_json(groups->synced)},
          {"groups", std::move(list)}};
}

Json mirrored_schemas_json(const std::optional<model::MirroredSchemas>& schemas) {
  if (!schemas) return {};
  return {{"subjects", schemas->subjects},
          {"versions", schemas->versions},
          {"pending", schemas->pending},
          {"skipped", schemas->skipped},
          {"synced", time_json(schemas->synced)}};
}

bool has_outcome(const model::PromotionResult& result, std::string_view state) {
  return std::ranges::count(result.targets, state, &model::TargetOutcome::state) > 0;
}

std::string promotion_reasons(const model::PromotionResult& result) {
  std::string text;
  size_t count = 0;
  for (const model::TargetOutcome& target : result.targets) {
    if (!target.reason.empty() && ++count <= kMaxNamedRefusals)
      text += fmt::format("\n{}: {}", target.source, target.reason);
  }
  return count > kMaxNamedRefusals ? fmt::format("{}\nand {} more", text, count - kMaxNamedRefusals) : text;
}

Json promoted_targets_json(const model::PromotionResult& result) {
  Json targets = Json::array();
  Json warnings = Json::array();
  for (const model::TargetOutcome& target : result.targets) {
    targets.push_back({{"source", target.source},
                       {"table", target.table},
                       {"promotion", promotion_json(target.promotion)}});
    if (!target.promotion) continue;
    for (const std::string& note : target.promotion->notes)
      warnings.push_back(fmt::format("{}: {}", target.table, note));
    if (!target.promotion->forced) continue;
    const std::optional<model::KnownLag>& lag = target.promotion->lag;
    warnings.push_back(fmt::format("{} was promoted by force; its last known lag is {}", target.source,
                                   lag ? fmt::format("{} records", lag->records) : "unknown"));
  }
  return {{"targets", std::move(targets)}, {"warnings", std::move(warnings)}};
}

}  // namespace

Json mirror_json(const model::PipelineStatus& status) {
  if (!status.pipeline.mirrors()) return {};
  const auto totals = model::MirrorTotals::of(status);
  return {{"kind", status.pipeline.reads_topics() ? "topics" : "tables"},
          {"ready", totals.ready},
          {"promoted", totals.promoted},
          {"late_records", std::to_string(totals.late_records)},
          {"gap_records", std::to_string(totals.gap_records)},
          {"groups", mirrored_groups_json(status.report.mirror->groups)},
          {"schemas", mirrored_schemas_json(status.report.mirror->schemas)}};
}

Json mirror_target_json(const model::PipelineStatus& status, const model::IngestTableReport& target) {
  if (!status.pipeline.mirrors()) return {};
  const model::MirrorProgress& progress = *target.mirror;
  const std::optional<Millis> lag = model::lag_of(status, target);
  return {{"lag_records", int64_or_null(progress.lag_records)},
          {"lag_ms", lag ? Json(lag->count()) : Json()},
          {"ready", progress.ready},
          {"not_ready", json_if(!progress.not_ready.empty(), progress.not_ready)},
          {"promotion", promotion_json(progress.promotion)},
          {"late", shard_ranges_json(model::late_ranges_of(target))},
          {"gaps", shard_ranges_json(progress.gaps)}};
}

// A request that only waits is not withdrawn at the end, so that a repeated call continues its quiet period.
ApiTask promote_targets(ApiCall& call) {
  namespace state = model::promotion_state;
  const JsonBody body(call.request.body, {"targets", "all", "force", "accept_late"});
  model::PromotionRequest request{.pipeline = call.request.path_parameters.at("pipeline"),
                                  .targets = body.texts("targets"),
                                  .all = body.optional_boolean("all").value_or(false),
                                  .force = body.optional_boolean("force").value_or(false),
                                  .accept_late = body.optional_boolean("accept_late").value_or(false)};
  if (request.all != request.targets.empty())
    body.reject("targets", "expected either names or \"all\": true");
  if (request.force && request.accept_late) body.reject("force", "it does not apply with accept_late");
  STROM_CO_TRY(body.status());
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  // A request without the ID would start over.
  const auto pipelines = STROM_CO_TRY(co_await client::list_pipelines(connection, call.deadline));
  for (const model::PipelineStatus& status : pipelines) {
    if (status.pipeline.name == request.pipeline) request.pipeline_id = status.pipeline.id;
  }
  const async::Deadline patience = call.within(kPromotionWait);
  model::PromotionResult result;
  while (true) {
    result = STROM_CO_TRY(co_await client::promote(connection, request, call.deadline));
    if (result.confirmed) co_return promoted_targets_json(result);
    request.pipeline_id = result.pipeline_id;
    if (has_outcome(result, state::kRefused) || patience.passed(connection.loop()) || patience.stopped())
      break;
    co_await async::sleep_for(connection.loop(), kPromotionPoll, patience.stop);
  }
  if (has_outcome(result, state::kRefused) || has_outcome(result, state::kFailing)) {
    request.withdraw = true;
    const model::PromotionResult last =
        STROM_CO_TRY(co_await client::promote(connection, request, call.deadline));
    const auto is_promoted = [](const model::TargetOutcome& target) { return target.promotion.has_value(); };
    if (last.targets.empty() || !std::ranges::all_of(last.targets, is_promoted))
      co_return make_error(ErrorCode::kInvalidConfig, "the promotion was refused:{}",
                           promotion_reasons(result));
  }
  co_return make_error(ErrorCode::kRequestTimeOut,
                       "the promotion has not finished; repeat the request to go on{}",
                       promotion_reasons(result));
}

}  // namespace strom::http
