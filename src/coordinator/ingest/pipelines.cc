#include "coordinator/ingest/pipelines.h"

#include "base/logging.h"
#include "coordinator/ingest/release.h"
#include "model/logical_type.h"
#include "model/rebuild.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kLoadRetryPause = std::chrono::seconds(2);

}  // namespace

Pipelines::Pipelines(IngestContext context)
    : context_(std::move(context)),
      store_(context_.coordinator),
      writes_(context_.loop),
      load_ended_(context_.loop),
      scope_(context_.loop) {}

void Pipelines::request_stop() {
  scope_.request_stop();
  for (const auto& [name, runner] : runners_) runner->request_stop();
}

Task<void> Pipelines::stop() {
  request_stop();
  co_await scope_.stop();
  const auto runners = runners_;  // a drop may erase one meanwhile
  for (const auto& [name, runner] : runners) co_await runner->stop();
}

Status Pipelines::check_running() const {
  if (scope_.stopping())
    return make_error(ErrorCode::kNotCoordinatorLeader, "the coordinator is shutting down; retry");
  return context_.coordinator.check_leads();
}

Task<void> Pipelines::load() {
  while (!scope_.stopping()) {
    auto stored = co_await store_.load();
    if (scope_.stopping()) break;
    load_ended_.notify_all();
    if (stored.ok()) {
      for (StoredPipeline& pipeline : *stored) add(std::move(pipeline));
      loaded_ = Status();
      scope_.spawn(keep_marks());
      break;
    }
    if (!loaded_)
      log_warn("coordinator", "failed to read the pipelines, retrying reason={}", stored.error().message);
    loaded_ = in_context(stored.error(), "failed to read the pipelines");
    co_await async::sleep_for(context_.loop, kLoadRetryPause, &scope_.stop_source());
  }
}

Task<Status> Pipelines::until_loaded() {
  while (!loaded_ && !scope_.stopping()) co_await load_ended_.wait(scope_.until_stopped());
  STROM_CO_TRY(check_running());
  co_return *loaded_;
}

void Pipelines::add(StoredPipeline stored) {
  if (scope_.stopping()) return;
  Runner& runner = runners_[stored.pipeline.name];
  if (runner == nullptr) runner = std::make_shared<PipelineRunner>(context_, writes_, std::move(stored));
}

Result<Pipelines::Runner> Pipelines::find(const std::string& name) const {
  if (const auto found = runners_.find(name); found != runners_.end()) return found->second;
  // What is not a name may be a URL with a password.
  return make_error(ErrorCode::kInvalidConfig, "pipeline {}not found; see `strom ingest list`",
                    model::invalid_name_reason(name) ? "" : name + " ");
}

Result<std::vector<model::PipelineStatus>> Pipelines::list(const std::optional<std::string>& name) const {
  if (name) return std::vector{STROM_TRY(find(*name))->status()};
  std::vector<model::PipelineStatus> all;
  all.reserve(runners_.size());
  for (const auto& entry : runners_) all.push_back(entry.second->status());
  return all;
}

std::vector<model::PipelineIssue> Pipelines::issues() const {
  std::vector<model::PipelineIssue> all;
  if (loaded_ && !loaded_->ok()) all.push_back({"ingest_failing", loaded_->error().message, ""});
  for (const auto& [name, runner] : runners_)
    std::ranges::move(runner->status().issues(), std::back_inserter(all));
  return all;
}

Task<Result<model::PipelineSync>> Pipelines::sync(std::string name, model::PipelineSync wait) {
  const Runner runner = STROM_CO_TRY(find(name));
  co_return co_await runner->sync(std::move(wait));
}

std::vector<model::Pipeline> Pipelines::rebuilds() const {
  std::vector<model::Pipeline> found;
  for (const auto& [name, runner] : runners_) {
    if (model::rebuild_of(runner->pipeline())) found.push_back(runner->pipeline());
  }
  return found;
}

bool Pipelines::has_worker(const std::string& name) const {
  return std::ranges::any_of(runners_, [&](const auto& entry) { return entry.second->has_worker(name); });
}

Pipelines::Runner Pipelines::writer_of(const TablePath& table) const {
  for (const auto& [name, runner] : runners_) {
    const bool mirrors = runner->pipeline().mirrors();
    if (model::rebuild_of(runner->pipeline())) continue;
    if ((mirrors || runner->pipeline().database == table.database) &&
        std::ranges::count(runner->checkpoint().tables, mirrors ? table.to_string() : table.table,
                           &model::PipelineTable::table) > 0)
      return runner;
  }
  return nullptr;
}

std::optional<std::string> Pipelines::reader_warning(const TablePath& table) const {
  const Runner runner = writer_of(table);
  if (runner == nullptr) return std::nullopt;
  const std::string target = runner->pipeline().mirrors() ? table.to_string() : table.table;
  const model::PipelineStatus status = runner->status();
  const auto found = std::ranges::find(status.report.tables, target, &model::IngestTableReport::table);
  return status.reader_warning(
      found != status.report.tables.end() ? *found : model::IngestTableReport{.table = target});
}

Task<Result<model::CutAnswer>> Pipelines::read_cut(model::CutQuestion question, TieringCall tiering) {
  const Runner runner = writer_of(question.table);
  std::string after;
  for (model::AwaitedCommit& awaited : STROM_CO_TRY(model::parse_awaited_commits(question.after))) {
    if (STROM_CO_TRY(find(awaited.pipeline)) == runner) after = std::move(awaited.commit);
  }
  // The right to read was checked for the name.
  const auto current = [&]() -> const TableState* {
    const TableState* table = context_.coordinator.state().find_table(question.table);
    return table != nullptr && table->id() == question.table_id ? table : nullptr;
  };
  model::CutAnswer answer;
  if (runner != nullptr && runner->pipeline().reads_database() && current() != nullptr)
    answer = STROM_CO_TRY(co_await runner->read_cut(question, std::move(after), std::move(tiering)));
  STROM_CO_TRY(check_running());
  if (const TableState* table = current())
    answer.logical_types = model::logical_types_checksum(table->registration.custom_properties);
  if (answer.state != model::CutAnswer::State::kMember || question.use == model::CutQuestion::Use::kNewest)
    answer.warning = reader_warning(question.table);
  co_return answer;
}

Status Pipelines::check_can_add_partitions(const TablePath& topic) const {
  const TableState* table = context_.coordinator.state().find_table(topic);
  if (table == nullptr) return {};
  for (const auto& [name, runner] : runners_) {
    if (!runner->checkpoint().topic_offsets.contains(table->id()) || runner->pipeline().mirrors() ||
        runner->pipeline().setting(model::pipeline_setting::kMode, "append") == "append")
      continue;
    return make_error(
        ErrorCode::kInvalidAlterTable,
        "topic table {} feeds a primary-key table through pipeline {}, and more partitions could "
        "reorder the updates of a key; use a new topic, or drop the pipeline",
        topic, name);
  }
  return {};
}

Pipelines::Owners Pipelines::other_owners(const model::Pipeline& pipeline,
                                          const std::vector<model::PipelineTable>& tables) const {
  std::map<TablePath, std::string> wanted;
  for (const model::PipelineTable& table : tables) wanted[pipeline.target_path(table.table)] = table.table;
  Owners owners;
  for (const auto& [name, runner] : runners_) {
    const model::Pipeline& other = runner->pipeline();
    if (name == pipeline.name ||
        (other.database != pipeline.database && !other.mirrors() && !pipeline.mirrors()))
      continue;
    for (const model::PipelineTable& owned : runner->checkpoint().tables) {
      if (const auto found = wanted.find(other.target_path(owned.table)); found != wanted.end())
        owners[found->second] = name;
    }
  }
  return owners;
}

Task<Status> Pipelines::skip_source_ids(int64_t count) {
  const auto turn = co_await writes_.next();
  co_return co_await store_.skip_source_ids(count);
}

// Stores nothing if it returns owners. The caller holds a turn of writes_.
Task<Result<Pipelines::Owners>> Pipelines::store_checkpoint(PipelineRunner& runner,
                                                            model::PipelineCheckpoint checkpoint) {
  const model::PipelineCheckpoint& stored = runner.checkpoint();
  checkpoint.time = stored.time;
  checkpoint.mirror = stored.mirror;
  if (checkpoint == stored) co_return Owners();
  if (checkpoint.version != stored.version + 1) {
    co_return make_error(ErrorCode::kInvalidUpdateVersion,
                         "the checkpoint of pipeline {} has version {}, expected {}", runner.pipeline().name,
                         checkpoint.version, stored.version + 1);
  }
  if (Owners owners = other_owners(runner.pipeline(), checkpoint.tables); !owners.empty()) co_return owners;
  checkpoint.time = context_.now();
  if (runner.pipeline().mirrors()) {
    checkpoint.mirror.set(runner.mirror().lags());
    if (checkpoint.to_json().size() > model::kMaxPipelineCheckpointBytes) checkpoint.mirror = {};
  }
  STROM_CO_TRY(co_await store_.put(runner.pipeline().name, checkpoint));
  std::set<std::string_view> kept;
  for (const model::PipelineTable& table : checkpoint.tables) kept.insert(table.table);
  std::vector<model::PipelineTable> left;
  std::ranges::copy_if(stored.tables, std::back_inserter(left),
                       [&kept](const model::PipelineTable& table) { return !kept.contains(table.table); });
  runner.set_checkpoint(std::move(checkpoint));
  if (!left.empty() && runner.pipeline().reads_database())
    (void)co_await release_targets(context_.coordinator, runner.pipeline().database, std::move(left));
  co_return Owners();
}

Task<Result<model::IngestOrders>> Pipelines::heartbeat(model::IngestHeartbeat heartbeat) {
  // A database's worker stores an unchanged checkpoint only before it deletes a target and its lake table.
  if (const auto asking = find(heartbeat.pipeline);
      asking.ok() && heartbeat.checkpoint && (*asking)->pipeline().reads_database() &&
      heartbeat.checkpoint->version > (*asking)->checkpoint().version &&
      heartbeat.checkpoint->state == (*asking)->checkpoint().state) {
    const auto permit = co_await context_.coordinator.permit_release(scope_.until_stopped());
    if (!permit.ok()) co_return Error{ErrorCode::kDeletionDisabled, permit.error().message};
  }
  std::optional<async::Turns::Turn> turn;
  if (heartbeat.checkpoint) turn.emplace(co_await writes_.next());
  const auto found = find(heartbeat.pipeline);
  if (!found.ok() || !(*found)->has_worker(heartbeat.worker)) co_return model::IngestOrders{.replaced = true};
  PipelineRunner& runner = **found;
  model::IngestOrders orders;
  if (heartbeat.checkpoint)
    orders.foreign_tables = STROM_CO_TRY(co_await store_checkpoint(runner, *std::move(heartbeat.checkpoint)));
  if (runner.has_worker(heartbeat.worker)) {
    orders.lacks_cut = heartbeat.cut && !runner.take_cut(*heartbeat.cut);
    // A sync counts only together with its cut.
    if (!orders.lacks_cut) runner.take_heartbeat(std::move(heartbeat.report), heartbeat.sync_reached);
  }
  orders.probe_requested = runner.probe_requested();
  orders.sync_requested = runner.sync_requested();
  if (heartbeat.verify_seen != runner.pipeline().verify.last) orders.verify = runner.pipeline().verify;
  if (!runner.pipeline().mirrors()) co_return orders;
  turn.reset();
  co_await save_late_records(*found);
  if (heartbeat.mirror_seen != runner.mirror().version()) orders.mirror = runner.mirror().orders();
  co_return orders;
}

}  // namespace strom::coordinator
