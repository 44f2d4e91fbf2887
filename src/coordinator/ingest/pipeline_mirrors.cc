// The marks of mirrors' targets: who may set one, and the removal of those that no pipeline stands behind.
#include <algorithm>

#include "async/join.h"
#include "base/logging.h"
#include "coordinator/ingest/mirror_rules.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/ingest/promoter.h"
#include "model/rebuild.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kMarkRetryPause = std::chrono::seconds(1);
constexpr size_t kReleasesAtOnce = 256;

bool may_mark(const PipelineRunner& runner, const TablePath& path) {
  const std::string name = model::public_path(path).to_string();
  return !runner.mirror().is_promoted(name) &&
         std::ranges::count(runner.checkpoint().tables, name, &model::PipelineTable::table) > 0;
}

}  // namespace

Task<Result<model::PromotionResult>> Pipelines::promote(model::PromotionRequest request) {
  const Runner runner = STROM_CO_TRY(find(request.pipeline));
  if (model::rebuild_of(runner->pipeline())) co_return rebuild_refusal(runner->pipeline());
  Promoter promoter(context_, store_, writes_, *runner, scope_);
  co_return co_await promoter.run(std::move(request));
}

Pipelines::Runner Pipelines::owner_of(const model::MirrorMark& mark) const {
  const auto found = runners_.find(mark.pipeline);
  const bool owns = found != runners_.end() && found->second->pipeline().id == mark.id &&
                    found->second->pipeline().mirrors();
  return owns ? found->second : nullptr;
}

Status Pipelines::admit_mark(CreateTable& event) const {
  const std::optional<model::MirrorMark> mark = model::mirror_of(event.descriptor.properties);
  if (!mark) return {};
  const Runner owner = owner_of(*mark);
  if (owner == nullptr || mark->sealed) {
    return make_error(ErrorCode::kInvalidConfig,
                      "'{}' is set only by `strom ingest create --mode mirror`; remove it",
                      model::kMirrorKey);
  }
  // Flink's CREATE TABLE LIKE copies all options, and means an ordinary table.
  if (!may_mark(*owner, event.path) || event.successor_of != model::rebuild_of(owner->pipeline()))
    event.descriptor.properties.erase(model::kMirrorKey);
  return {};
}

Task<Status> Pipelines::change_target(model::TargetChange change, std::function<Task<Status>()> drop) {
  using enum model::TargetChange::Action;
  const auto turn = co_await writes_.next();
  const Runner runner = STROM_CO_TRY(find(change.pipeline));
  const model::Pipeline pipeline = runner->pipeline();
  if (!pipeline.mirrors() || !runner->has_worker(change.worker) || !may_mark(*runner, change.path)) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "{} is promoted, or is no target of this worker of pipeline {}", change.path,
                         pipeline.name);
  }
  const TableState* table = context_.coordinator.state().find_table(change.path);
  if (table == nullptr && change.action != kClaim) co_return Status();
  if (table == nullptr || table->id() != change.table_id)
    co_return make_error(ErrorCode::kInvalidTable, "{} was dropped or recreated", change.path);
  const model::MirrorMark own{pipeline.name, pipeline.id};
  const std::optional<model::MirrorMark> mark = model::mirror_of(table->registration.properties);
  if (mark ? *mark != own : change.action == kDrop) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "{} does not belong to pipeline {}, so it was left as it is", change.path,
                         pipeline.name);
  }
  if (change.action == kDrop && model::successor_number(change.path.table))
    co_return co_await context_.coordinator.submit(
        DropTable{.path = change.path, .id = table->id(), .is_successor = true});
  if (change.action == kDrop) co_return co_await drop();
  AlterTable event = mark_event(*table, change.action == kClaim ? std::optional(own) : std::nullopt);
  STROM_CO_TRY(co_await context_.coordinator.submit(std::move(event)));
  co_return co_await context_.coordinator.announce_table(change.path);
}

Task<void> Pipelines::save_late_records(Runner runner) {
  const std::set<std::string> tables = runner->mirror().take_unsaved(context_.loop.now());
  if (tables.empty()) co_return;
  const auto turn = co_await writes_.next();
  for (const std::string& table : tables) {
    if (runner->stopping()) co_return;
    const Status stored =
        co_await store_.put(runner->pipeline().name, table, runner->mirror().promotions().at(table));
    if (!stored.ok()) runner->mirror().mark_unsaved(table);
  }
}

// A mark outlives its pipeline or its promotion in an undropped table, after a restore, and in a forced drop.
Pipelines::StrayMarks Pipelines::stray_marks() const {
  StrayMarks stray;
  for (const auto& [path, table] : context_.coordinator.state().tables) {
    const std::optional<model::MirrorMark> mark = model::mirror_of(table.registration.properties);
    if (!mark || model::successor_number(path.table)) continue;
    const Runner owner = owner_of(*mark);
    if (owner == nullptr || owner->mirror().is_promoted(path.to_string())) {
      stray.releases.push_back(mark_event(table, std::nullopt));
    } else if (mark->sealed) {
      stray.sealed[owner].push_back(path.to_string());
    }
  }
  return stray;
}

Task<Status> Pipelines::remove_marks(StrayMarks stray) {
  for (const AlterTable& event : stray.releases)
    log_info("coordinator", "releasing a table from its mirror table={} mark={}", event.path,
             event.mark->from);
  const std::vector<Status> outcomes = co_await async::for_each(
      context_.loop, std::move(stray.releases), kReleasesAtOnce,
      [this](AlterTable event) { return context_.coordinator.submit(std::move(event)); });
  for (auto& [runner, tables] : stray.sealed) {
    Promoter promoter(context_, store_, writes_, *runner, scope_);
    STROM_CO_TRY(co_await promoter.force(std::move(tables)));
  }
  for (const Status& outcome : outcomes) STROM_CO_TRY(outcome);
  co_return Status();
}

Task<void> Pipelines::keep_marks() {
  while (!scope_.stopping()) {
    StrayMarks stray = stray_marks();
    if (stray.empty()) {
      co_await context_.coordinator.changed().wait(scope_.until_stopped());
      continue;
    }
    if (const Status removed = co_await remove_marks(std::move(stray)); !removed.ok())
      log_debug("coordinator", "failed to release a mirror's target reason={}", removed.error().message);
    if (!stray_marks().empty())
      co_await async::sleep_for(context_.loop, kMarkRetryPause, &scope_.stop_source());
  }
}

}  // namespace strom::coordinator
