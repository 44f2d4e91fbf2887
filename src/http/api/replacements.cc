// The routes that list and undo a table's replacements: its overwrites, truncations and removed partitions.
#include "client/replacements.h"

#include "admin/replacement_notices.h"
#include "async/scope.h"
#include "base/parse_integer.h"
#include "client/refill.h"
#include "client/retry.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

// A request waits this long for the servers to finish an undo, and then reports it as running.
constexpr async::Duration kUndoFollowTime = std::chrono::seconds(10);
constexpr async::Duration kUndoLeaveTimeout = std::chrono::seconds(5);

Json replacement_json(const client::Replacement& replacement) {
  const model::PartitionSpec& scope = replacement.scope;
  return {{"id", std::to_string(replacement.id.value().value)},
          {"kind", replacement.kind},
          {"undoes", replacement.undoes ? Json(std::to_string(replacement.undoes->value)) : Json()},
          {"summary", admin::replacement_summary(replacement)},
          {"time", replacement.time.value},
          {"deadline", json_if(replacement.obstacle.empty(), replacement.deadline.value)},
          {"obstacle", json_if(!replacement.obstacle.empty(), replacement.obstacle)},
          {"incomplete", replacement.incomplete},
          {"running", replacement.is_running},
          {"scope", json_if(!scope.entries.empty(), scope.to_string())},
          {"removed_partitions", replacement.removed_partitions},
          {"added_partitions", replacement.added_partitions},
          {"rows", int64_or_null(replacement.rows)}};
}

// Returns the permissions for this undo that the user lacks. It only predicts the coordinator's check, which
// may also require DROP because of strom.security.removal-needs-drop.
Json missing_undo_permissions(const ApiCall& call, const model::TableInfo& table,
                              const client::Replacement& replacement) {
  using enum auth::Operation;
  using Kind = model::Replacement::Kind;
  const bool empties_log =
      replacement.is_refill() && replacement.scope.entries.empty() && !table.schema.has_primary_key();
  std::vector<auth::Operation> needed{kRead};
  if (replacement.kind == to_string(Kind::kAlter)) {
    needed.push_back(kAlter);
  } else if (replacement.is_switch()) {
    needed.insert(needed.end(), {kDrop, kCreate});
  } else if (!empties_log || replacement.kind == to_string(Kind::kOverwrite)) {
    needed.push_back(kWrite);
  }
  if (empties_log) needed.push_back(kDrop);
  Json missing = Json::array();
  for (const auth::Operation operation : needed) {
    const auth::Resource resource = operation == kCreate ? auth::Resource::database(table.path.database)
                                                         : auth::Resource::table(table.path);
    if (!call.allows(operation, resource)) missing.push_back(auth::name_of(operation));
  }
  return missing;
}

// The result is not needed, because Refill::leave() reports the same state or error.
async::Task<void> await_undo_end(client::Refill& refill, async::StopSource& stop, async::WaitList& ended) {
  (void)co_await refill.finish(2 * kUndoFollowTime, &stop);
  ended.notify_all();
}

// Returns the state of a running undo once it has ended, or after kUndoFollowTime.
async::Task<Result<client::RefillReport>> follow_undo(ApiCall& call, client::Connection& connection,
                                                      model::TableInfo table, client::Replacement undo) {
  using Step = client::RefillReport::Step;
  async::EventLoop& loop = call.session.loop();
  client::Refill refill(connection, std::move(table), undo);
  async::WaitList ended(loop);
  // Refill::finish() limits each stall but not the total time, so a scope stops it.
  async::TaskScope following(loop);
  following.spawn(await_undo_end(refill, following.stop_source(), ended));
  if (following.running() > 0) (void)co_await ended.wait(call.within(kUndoFollowTime));
  const bool is_interrupted = following.running() > 0;
  co_await following.stop();
  // The servers are told even if the request has timed out or its client has disconnected.
  auto left = co_await refill.leave(async::Deadline::after(loop, kUndoLeaveTimeout));
  if (!left.ok() && client::may_pass(left.code()))
    co_return client::RefillReport{.step = Step::kCopying, .error = left.error().message};
  // At this step, the error describes the interruption and not the lake.
  if (left.ok() && is_interrupted && left->step == Step::kFilled) left->error.clear();
  co_return left;
}

}  // namespace

ApiTask list_replacements(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto table = STROM_CO_TRY(co_await call.table());
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto all = STROM_CO_TRY(co_await client::list_replacements(*connection, table.path, call.deadline));
  Json body = page.describe(all.size());
  Json& list = body["replacements"] = Json::array();
  for (const client::Replacement& replacement : page.of(all)) {
    list.push_back(replacement_json(replacement));
    list.back()["missing_permissions"] = missing_undo_permissions(call, table, replacement);
  }
  co_return body;
}

ApiTask undo_replacement(ApiCall& call) {
  using Step = client::RefillReport::Step;
  const JsonBody body(call.request.body, {"id", "accept_loss"});
  // The ID has no default, because a repeated request would then undo its own undo.
  const auto id = parse_integer<int64_t>(body.text("id"), 0);
  if (!id) body.reject("id", "expected the digits of a replacement ID");
  const bool accept_loss = body.optional_boolean("accept_loss").value_or(false);
  STROM_CO_TRY(body.status());
  const auto table = STROM_CO_TRY(co_await call.table());
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  client::Undone undone = STROM_CO_TRY(co_await client::undo_replacement(
      *connection, table.path, model::ReplacementId(id.value()), accept_loss, call.deadline));
  std::vector<std::string> warnings;
  bool is_running = false;
  if (undone.undo && undone.undo->is_running) {
    const auto report = STROM_CO_TRY(co_await follow_undo(call, *connection, table, *undone.undo));
    is_running = report.step != Step::kDone;
    if (report.record) undone.undo = report.record;
    undone.undo->is_running = is_running;
    if (report.step == Step::kFilled) {
      warnings.push_back(admin::pending_lake_notice(table.path, report.error));
    } else if (is_running && !report.error.empty()) {
      warnings.push_back(report.error);
    }
  }
  co_return Json{
      {"running", is_running},
      {"undo", undone.undo ? replacement_json(*undone.undo) : Json()},
      {"notice", undone.undo && !is_running ? Json(admin::replacement_notice(*undone.undo)) : Json()},
      {"may_lack_rows", undone.may_lack_rows},
      {"needs_rebalance", undone.needs_rebalance},
      {"leaderless_buckets", undone.leaderless_buckets},
      {"warnings", warnings}};
}

}  // namespace strom::http
