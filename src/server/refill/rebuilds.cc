#include "server/refill/rebuilds.h"

#include "base/logging.h"
#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "model/rebuild.h"
#include "server/refill/refill_job.h"

namespace strom::server {

using async::Task;
using coordinator::TableState;
using proto::RefillResponse;

namespace {

constexpr async::Duration kRebuildWatchPause = std::chrono::milliseconds(500);
constexpr async::Duration kRebuildAbandonedAfter = std::chrono::hours(24);
// Writers are held only after a sync that has taken less than the first, and for no longer than the second.
constexpr async::Duration kQuickSync = std::chrono::seconds(5);
constexpr async::Duration kLastSyncTimeout = std::chrono::seconds(10);

}  // namespace

Rebuilds::Rebuilds(const Services& home, Surroundings around)
    : home_(home),
      coordinator_(around.coordinator),
      state_(around.coordinator.state()),
      pipelines_(around.pipelines),
      dropped_(around.dropped),
      replacements_(around.replacements),
      scope_(home.loop()),
      site_{around.coordinator, std::move(around.channels), scope_} {}

std::shared_ptr<Rebuilds::Attempt> Rebuilds::attempt_of(const std::string& pipeline) {
  std::shared_ptr<Attempt>& attempt = attempts_[pipeline];
  if (attempt == nullptr) attempt = std::make_shared<Attempt>(scope_.loop().now());
  return attempt;
}

Task<Result<RefillResponse>> Rebuilds::advance(model::TablePath path, model::TableId table,
                                               model::ReplacementId id, std::string client) {
  STROM_CO_TRY(co_await pipelines_.until_loaded());
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const std::string pipeline = model::rebuild_pipeline_name(table);
  RefillResponse response;
  response.set_step(RefillResponse::BUILDING);
  if (const TableState* found = state_.find_table(path); found != nullptr && found->id() == table) {
    if (!std::ranges::any_of(pipelines_.rebuilds(), [&](const auto& one) {
          return one.name == pipeline && model::rebuild_of(one) == id;
        }))
      co_return make_error(ErrorCode::kInvalidTable, "the rebuild of {} was cancelled", path);
    const std::shared_ptr<Attempt> attempt = attempt_of(pipeline);
    attempt->asked = scope_.loop().now();
    if (std::exchange(attempt->is_busy, true)) {  // Two clients wait for it.
      co_await async::sleep_for(scope_.loop(), kRebuildWatchPause, &scope_.stop_source());
      co_return response;
    }
    const Result<bool> is_ready = co_await is_close_behind(path, pipeline, *attempt);
    const TableState* successor = coordinator::rebuild_successor(state_, path);
    Status switched = is_ready.ok() ? Status() : is_ready.error();
    if (is_ready.ok() && *is_ready && successor != nullptr)
      switched =
          co_await seal_and_switch({path, table, successor->id(), {id, {}}}, pipeline, std::move(client));
    attempt->is_busy = false;
    if (attempt->is_stuck)
      response.set_error("the copy stays more than 5 s behind; write less, or raise strom.ingest.memory");
    if (switched.code() == ErrorCode::kRequestTimeOut) response.set_error(switched.error().message);
    if (switched.code() != ErrorCode::kRequestTimeOut && state_.find_table(table) != nullptr)
      STROM_CO_TRY(std::move(switched));
    STROM_CO_TRY(co_await coordinator_.until_leads());
    if (state_.find_table(table) != nullptr) co_return response;
  }
  const TableState* next = state_.find_table(path);
  auto record = replacements_.find_switch(path, id);
  // With a strom.drop.keep-time of zero, there is no record.
  if (!record && (next == nullptr || state_.dropped.contains(table) ||
                  !next->registration.custom_properties.contains(model::kRebuiltFromKey)))
    co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped or replaced during its rebuild",
                         path);
  co_await drop_pipeline(pipeline);
  response.set_step(RefillResponse::DONE);
  if (record) *response.mutable_record() = *std::move(record);
  co_return response;
}

// The backup gets the bulk of the successor before the writers are held.
Task<Result<bool>> Rebuilds::is_close_behind(model::TablePath path, std::string pipeline, Attempt& attempt) {
  if (!attempt.uploads) {
    if (attempt.sync.pipeline_id.empty()) attempt.sync_began = scope_.loop().now();
    attempt.sync.targets = {path.to_string()};
    attempt.sync = STROM_CO_TRY(co_await pipelines_.sync(pipeline, std::exchange(attempt.sync, {})));
    if (!attempt.sync.reached) co_return false;
    attempt.sync = {};
    const TableState* successor = coordinator::rebuild_successor(state_, path);
    const async::Duration took = scope_.loop().now() - attempt.sync_began;
    attempt.is_stuck = took > kQuickSync && took > attempt.shortest_sync;
    attempt.shortest_sync = std::min(attempt.shortest_sync, took);
    if (successor == nullptr || took > kQuickSync) co_return false;
    attempt.uploads.emplace(home_, *successor, buckets_in(*successor, {}));
  }
  if (!co_await attempt.uploads->poll(site_)) {
    co_await async::sleep_for(scope_.loop(), kRefillUploadPoll, &scope_.stop_source());
    co_return false;
  }
  if (!attempt.uploads->error().empty())
    log_warn("coordinator", "rebuilding a table although the backup lacks its rows table={} reason={}", path,
             attempt.uploads->error());
  attempt.uploads.reset();
  co_return true;
}

// The seal is stored, because a leader may hear of the switch at any later time (REP-3).
Task<Status> Rebuilds::seal_and_switch(coordinator::SwitchTable event, std::string pipeline,
                                       std::string client) {
  const model::TableId table = event.table;
  const auto seal = static_cast<int64_t>(home_.runtime().random() >> 1) | 1;
  Status done = co_await coordinator_.submit(coordinator::SealTable{table, seal});
  if (done.ok()) {
    DropPreparation sealing(home_, coordinator_, site_.channels, table, scope_);
    event.seal = seal;
    event.rebuilt = co_await sealing.confirm_seal(seal);
    if (!event.rebuilt)
      done = make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the leaders of {}", event.path);
  }
  if (done.ok()) done = co_await await_last_rows(event.path, std::move(pipeline));
  event.keep = replacements_.begin_keeping(event.keep.id);
  if (done.ok())
    done =
        co_await dropped_.switch_to_successor(std::move(event), [] { return Status(); }, std::move(client));
  // Otherwise tend() lifts it.
  if (!done.ok()) (void)co_await coordinator_.submit(coordinator::SealTable{table, 0});
  co_return done;
}

// A sync ends with an fsync of the successor (REP-1).
Task<Status> Rebuilds::await_last_rows(model::TablePath path, std::string pipeline) {
  const async::Instant limit = scope_.loop().now() + kLastSyncTimeout;
  model::PipelineSync sync{.targets = {path.to_string()}};
  while (!sync.reached && scope_.loop().now() < limit && !scope_.stopping())
    sync = STROM_CO_TRY(co_await pipelines_.sync(pipeline, sync));
  if (sync.reached) co_return Status();
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out copying the last rows of {}", path);
}

// The next pass of tend() repeats a drop that fails.
Task<void> Rebuilds::drop_pipeline(std::string name) {
  (void)co_await pipelines_.change(
      {.action = model::PipelineAction::kDrop, .pipeline = {.name = std::move(name)}});
}

// Returns whether there is a rebuild, or what one has left.
Task<bool> Rebuilds::tend() {
  std::vector<std::string> ended;
  std::set<std::string> running;
  std::set<model::TablePath> successors;
  for (const model::Pipeline& pipeline : pipelines_.rebuilds()) {
    const model::TablePath path = model::rebuilt_path(pipeline);
    const TableState* table = state_.find_table(path);
    const bool is_abandoned =
        scope_.loop().now() >= attempt_of(pipeline.name)->asked + kRebuildAbandonedAfter;
    if (is_abandoned) log_warn("coordinator", "cancelling a rebuild that no client waits for table={}", path);
    if (is_abandoned || table == nullptr || model::rebuild_pipeline_name(table->id()) != pipeline.name)
      ended.push_back(pipeline.name);
    running.insert(pipeline.name);
    successors.insert(pipeline.target_path(path.to_string()));
  }
  std::erase_if(attempts_,
                [&](const auto& entry) { return !running.contains(entry.first) && !entry.second->is_busy; });
  std::vector<coordinator::Event> due;
  for (const auto& [path, table] : state_.tables) {
    if (coordinator::is_rebuild_successor(table) && !successors.contains(path))
      due.emplace_back(coordinator::DropTable{.path = path, .id = table.id(), .is_successor = true});
    const model::Refill& refill = table.registration.refill;
    if (refill.seal == 0 && !refill.is_rebuilt && running.empty()) continue;
    const auto attempt = attempts_.find(model::rebuild_pipeline_name(table.id()));
    if (attempt != attempts_.end() && attempt->second->is_busy && refill.is_rebuilt) continue;
    // The event also brings the holds up to date.
    if (refill.seal != 0 || ((refill.is_rebuilt || attempt != attempts_.end()) &&
                             coordinator::with_holds(state_, table.id(), refill) != refill))
      due.emplace_back(coordinator::SealTable{table.id(), 0});
  }
  const bool has_work = !running.empty() || !due.empty();
  for (coordinator::Event& event : due) (void)co_await coordinator_.submit(std::move(event));
  for (std::string& name : ended) co_await drop_pipeline(std::move(name));
  co_return has_work;
}

Task<void> Rebuilds::keep_watching() {
  while (!scope_.stopping()) {
    const bool is_loaded = (co_await pipelines_.until_loaded()).ok();
    if (!(co_await coordinator_.until_leads()).ok()) co_return;
    if (is_loaded && !co_await tend()) co_await coordinator_.changed().wait(scope_.until_stopped());
    co_await async::sleep_for(scope_.loop(), kRebuildWatchPause, &scope_.stop_source());
  }
}

}  // namespace strom::server
