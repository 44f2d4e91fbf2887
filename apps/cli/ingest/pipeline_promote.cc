#include "cli/ingest/pipeline_promote.h"

#include <algorithm>
#include <tuple>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "client/promotion.h"

namespace strom::app {

using model::PromotionResult;
using model::TargetOutcome;
namespace promotion_state = model::promotion_state;

namespace {

constexpr Millis kPromotePollPause{100};
constexpr Millis kDefaultPromoteWait = std::chrono::minutes(5);
constexpr Millis kLongestPromoteFailure = std::chrono::seconds(30);

async::Task<Result<PromotionResult>> poll_promotion(client::Connection& connection,
                                                    model::PromotionRequest request,
                                                    async::Deadline deadline) {
  if (!request.pipeline_id.empty()) co_await connection.pause(kPromotePollPause, deadline);
  co_return co_await client::promote(connection, std::move(request), deadline);
}

Result<PromotionResult> ask_for_promotion(Session& session, const model::PromotionRequest& request) {
  auto result = session.run(
      [&](async::Deadline until) { return poll_promotion(session.connection(), request, until); });
  if (result.code() != ErrorCode::kUnsupportedVersion) return result;
  return make_error(ErrorCode::kUnsupportedVersion,
                    "the coordinator's release has no mirrors; upgrade all servers first");
}

bool any_target_is(const PromotionResult& result, std::string_view state) {
  return std::ranges::any_of(result.targets,
                             [state](const TargetOutcome& one) { return one.state == state; });
}

// Returns the last result: one that is confirmed, or the one at which the command gives up.
Result<PromotionResult> await_promotion(Session& session, model::PromotionRequest& request,
                                        SyncLimits limits) {
  const auto now = [&session] { return std::chrono::nanoseconds(session.runtime().clock().monotonic_ns()); };
  const auto began = now();
  for (auto healthy = began;;) {
    PromotionResult result = STROM_TRY(ask_for_promotion(session, request));
    request.pipeline_id = result.pipeline_id;
    if (!any_target_is(result, promotion_state::kFailing)) healthy = now();
    const bool gives_up = any_target_is(result, promotion_state::kRefused) ||
                          now() - healthy > std::min(limits.failing, kLongestPromoteFailure);
    if (result.confirmed || now() - began > limits.total.value_or(kDefaultPromoteWait) ||
        (gives_up && !limits.total))
      return result;
  }
}

Json shard_offsets_json(const model::ShardOffsets& offsets) {
  Json json = Json::object();
  for (const auto& [shard, offset] : offsets) json[shard] = offset;
  return json;
}

Json target_outcome_json(const TargetOutcome& target) {
  Json json{{"source", target.source}, {"table", target.table}, {"promoted", target.promotion.has_value()}};
  if (!target.promotion) {
    json["reason"] = target.reason.empty() ? Json() : Json(target.reason);
    return json;
  }
  const model::Promotion& promotion = *target.promotion;
  json["time"] = json_of(promotion.time);
  json["forced"] = promotion.forced;
  json["final_offsets"] = shard_offsets_json(promotion.final_offsets);
  json["last_known_lag"] =
      promotion.lag ? Json{{"records", promotion.lag->records}, {"time", json_of(promotion.lag->time)}}
                    : Json();
  json["late"] = Json::array();
  for (const model::ShardRange& range : promotion.late)
    json["late"].push_back(Json{{"shard", range.shard}, {"from", range.from}, {"to", range.to}});
  return json;
}

std::string promotion_text(const model::Promotion& promotion, bool topics) {
  constexpr size_t kMaxShownOffsets = 16;
  std::string text = promotion.forced ? " by force" : "";
  size_t shown = 0;
  for (const auto& [shard, offset] : promotion.final_offsets) {
    if (!topics || shown == kMaxShownOffsets) break;
    text += fmt::format("{}{}:{}", shown++ == 0 ? " at offsets " : ", ", shard, offset);
  }
  if (shown > 0 && shown < promotion.final_offsets.size())
    text += fmt::format(" and {} more", promotion.final_offsets.size() - shown);
  if (!promotion.forced) return text;
  if (!promotion.lag) return text + "; its lag is unknown";
  return fmt::format("{}; last known lag: {} record{}, at {}", text, promotion.lag->records,
                     promotion.lag->records == 1 ? "" : "s", time_text(promotion.lag->time));
}

void print_promotions(const PromotionResult& result, bool accepts_late) {
  for (const TargetOutcome& target : result.targets) {
    if (!target.promotion) continue;
    const std::string name = printable(result.topics ? target.source : target.table);
    const std::string late = printable(model::ranges_text(target.promotion->late, result.topics));
    if (!accepts_late) {
      fmt::print("promoted {}{}\n", name, printable(promotion_text(*target.promotion, result.topics)));
    } else {
      fmt::print("{}: {}{}\n", name, late.empty() ? "no late records" : "accepted the late records in ",
                 late);
    }
  }
}

void warn_of_promotions(const PromotionResult& result) {
  bool forced = false;
  for (const TargetOutcome& target : result.targets) {
    if (!target.promotion) continue;
    forced = forced || target.promotion->forced;
    if (target.promotion->late.empty()) continue;
    fmt::print(stderr, "warning: only the source of {} has the late records in {}\n", printable(target.table),
               printable(model::ranges_text(target.promotion->late, result.topics)));
  }
  if (!forced) return;
  fmt::print(
      stderr, "warning: {}\n",
      result.topics
          ? "a forced promotion leaves out what was not mirrored yet, and new records take those offsets.\n"
            "  Reset the consumers that keep their own offsets, such as Flink and Spark jobs, to at most the "
            "final offsets.\n  Partitions did not stop at one instant, so a transaction may have arrived in "
            "part."
          : "a forced promotion leaves out what was not mirrored yet.\n  Buckets did not stop at one "
            "instant, and an unfinished first copy stays incomplete.");
}

void repeat_table_notes(const PromotionResult& result) {
  for (const TargetOutcome& target : result.targets) {
    if (!target.promotion) continue;
    for (const std::string& note : target.promotion->notes)
      fmt::print(stderr, "warning: {}: {}\n", printable(target.table), printable(note));
  }
}

// The first line has the target whose obstacle is the most lasting.
Error promotion_refusal(const model::PromotionRequest& request, PromotionResult result, bool timed_out) {
  constexpr size_t kMaxReasons = 20;
  const bool unchanged = !request.force && !any_target_is(result, promotion_state::kPromoted);
  const bool failing = any_target_is(result, promotion_state::kFailing);
  std::erase_if(result.targets, [](const TargetOutcome& target) { return target.reason.empty(); });
  if (result.targets.empty()) {
    return make_error(
        ErrorCode::kRequestTimeOut,
        "timed out before every server had confirmed the promotion; check `strom cluster health`, "
        "and repeat the command");
  }
  std::ranges::sort(result.targets, {}, [](const TargetOutcome& target) {
    return std::tuple(target.state != promotion_state::kRefused, target.state != promotion_state::kFailing,
                      target.source);
  });
  std::vector<std::string> lines;
  for (const TargetOutcome& target : result.targets) {
    if (lines.size() == kMaxReasons) break;
    if (!timed_out && target.state == promotion_state::kWaiting) continue;
    lines.push_back(
        fmt::format("cannot promote {}: {}", result.topics ? target.source : target.table, target.reason));
  }
  if (failing && !request.force)
    lines.emplace_back("If the source is gone, --force promotes what has arrived.");
  if (timed_out) lines.emplace_back("The command timed out; --max-wait lets it wait longer.");
  if (unchanged) lines.emplace_back("Nothing was promoted, and the mirror goes on.");
  return Error{timed_out ? ErrorCode::kRequestTimeOut : ErrorCode::kInvalidConfig,
               fmt::to_string(fmt::join(lines, "\n"))};
}

// Withdraws the request, so that the worker goes on at once. Another command may have promoted targets.
void withdraw_promotion(Session& session, model::PromotionRequest request, PromotionResult& result) {
  request.withdraw = true;
  const auto stored = ask_for_promotion(session, request);
  if (!stored.ok()) return;  // The request also ends by itself.
  for (TargetOutcome& target : result.targets) {
    const auto found = std::ranges::find(stored->targets, target.table, &TargetOutcome::table);
    if (found != stored->targets.end() && found->promotion) target = *found;
  }
}

}  // namespace

Status promote_targets(Session& session, model::PromotionRequest request, SyncLimits limits, Output output) {
  PromotionResult result = STROM_TRY(await_promotion(session, request, limits));
  if (!result.confirmed) withdraw_promotion(session, request, result);
  if (output == Output::kJson) {
    Json targets = Json::array();
    for (const TargetOutcome& target : result.targets) targets.push_back(target_outcome_json(target));
    STROM_TRY(print_json({{"name", request.pipeline}, {"promoted", result.confirmed}, {"targets", targets}}));
  } else {
    print_promotions(result, request.accept_late);
  }
  std::fflush(stdout);
  if (!request.accept_late) {
    warn_of_promotions(result);
    repeat_table_notes(result);
  }
  if (result.confirmed) return {};
  const bool stuck =
      any_target_is(result, promotion_state::kRefused) || any_target_is(result, promotion_state::kFailing);
  return promotion_refusal(request, std::move(result), !stuck);
}

}  // namespace strom::app
