#include "coordinator/lake/lake.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/rules.h"
#include "model/lake_layout.h"
#include "model/mirror_guard.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kFlinkJobLogInterval = std::chrono::minutes(5);
constexpr Millis kLongestLakePause = std::chrono::minutes(5);

// Durations are nanoseconds, which hold less than 300 years.
async::Duration bounded_lake_duration(int64_t ms) {
  constexpr int64_t kTenYearsMs = int64_t{3650} * 24 * 3600 * 1000;
  return Millis(std::clamp<int64_t>(ms, 0, kTenYearsMs));
}

TieringSchedule::Spec tiering_spec_of(const TableState& table, Timestamp now) {
  const model::TableOptions options = model::TableOptions::parse(table.registration.properties).value();
  const Timestamp since =
      table.lake && table.lake->commit_time ? *table.lake->commit_time : table.registration.modified;
  const bool needs_vectors = options.lake_format == model::LakeFormat::kIceberg &&
                             model::wants_iceberg_version_3(table.registration.custom_properties) &&
                             !table.schema.primary_key().empty();
  return {.freshness = bounded_lake_duration(options.lake_freshness.count()),
          .flink_only = options.lake_format == model::LakeFormat::kLance,
          .strom_only = needs_vectors || table.registration.properties.contains(model::kLakePartitionByKey),
          .age = bounded_lake_duration(now - std::max(since, Timestamp(0)))};
}

TieringSchedule::Config tiering_config_of(const Settings& settings) {
  return {.builtin = LakeConfig(settings.options, settings.remote_data_dir, settings.standalone).builtin(),
          .strom_timeout = settings.options.get(option::kLakeWorkerTimeout)};
}

// Fails if a mirror has created the partition again, since the removal could then take its new rows.
Result<bool> drops_partitions(const Coordinator& coordinator, const RemovalQueue::Removal* removal) {
  const TableState* table = removal != nullptr ? coordinator.state().find_table(removal->key.table) : nullptr;
  if (table == nullptr) return false;
  const std::optional<std::string>& partition = removal->order->partition;
  if (partition && table->partitions.contains(*partition) &&
      model::mirror_number(table->registration.properties) != 0)
    return model::copied_again_refusal(table->path, *partition);
  return removal->order->drops_partitions;
}

}  // namespace

Lake::Lake(async::Runtime& runtime, async::EventLoop& loop, Surroundings around)
    : runtime_(runtime),
      loop_(loop),
      coordinator_(around.coordinator),
      control_(around.control),
      port_(around.port),
      scope_(loop),
      registry_(runtime, loop, around.files, around.coordinator, around.control, scope_.stop_source()),
      schedule_(tiering_config_of(around.coordinator.settings())),
      verifier_(around.coordinator, registry_, schedule_, around.port, scope_),
      catalog_(around.coordinator, around.port, scope_) {
  if (port_ == nullptr) return;
  supervisor_.emplace(
      loop, "tiering",
      [this, server = std::move(around.server)](const std::string& name, model::Properties options,
                                                async::StopSource& stop) {
        options.set("strom.lake.worker-name", name);
        return port_->run_worker(server, std::move(options), stop);
      },
      [this](const std::string& worker, const std::string& reason) {
        schedule_.release(worker, reason, now());
      });
}

void Lake::start() {
  if (supervisor_) supervisor_->start(fmt::format("builtin-{}", coordinator_.state().epoch));
  refresh_tables();
  scope_.spawn(follow_tables());
  scope_.spawn(verifier_.run());
  scope_.spawn(expire_partitions());
  scope_.spawn(finish_schema_changes());
  scope_.spawn(keep_naming());
}

void Lake::request_stop() {
  scope_.request_stop();
  if (supervisor_) supervisor_->request_stop();
}

Task<void> Lake::stop() {
  request_stop();
  if (supervisor_) co_await supervisor_->stop();
  co_await scope_.stop();
}

TieringTime Lake::now() const { return {loop_.now(), Timestamp(runtime_.clock().wall_ms())}; }

Task<void> Lake::follow_tables() {
  while (!scope_.stopping()) {
    refresh_tables();
    co_await coordinator_.changed().wait(scope_.until_stopped());
  }
}

void Lake::refresh_tables() {
  const TieringTime time = now();
  std::map<TableId, TieringSchedule::Spec> specs;
  bool needs_worker = false;
  for (const auto& [path, table] : coordinator_.state().tables) {
    if (!is_lake_table(table) || !table.registration.properties.contains(model::kLakeFormatKey)) continue;
    TieringSchedule::Spec& spec = specs[table.id()] = tiering_spec_of(table, time.wall);
    spec.awaits_lake_table = awaits_lake_table(table);
    needs_worker = needs_worker || !spec.flink_only;
  }
  loaded_ = true;
  std::erase_if(namings_, [&](const auto& entry) {
    const TableState* table = coordinator_.state().find_table(entry.first);
    return table == nullptr || !awaits_lake_name(*table);
  });
  schedule_.set_tables(specs, time);
  registry_.forget_dropped();
  std::erase_if(logged_errors_, [&](const auto& entry) { return !specs.contains(entry.first); });
  if (!supervisor_) return;
  if (!needs_worker) return supervisor_->want(std::nullopt);
  const LakeConfig config = lake_config(coordinator_.state(), coordinator_.settings());
  supervisor_->want(config.builtin() ? std::optional(config.child_options()) : std::nullopt);
}

Status Lake::advance() {
  STROM_TRY(coordinator_.check_leads());
  if (!loaded_) refresh_tables();
  schedule_.advance(now());
  removals_.abandon_lapsed(loop_.now());
  log_failures();
  return {};
}

// Once per distinct error: a failing table is retried forever.
void Lake::log_failures() {
  for (const auto& [id, table] : schedule_.tables()) {
    const auto path = coordinator_.state().paths.find(id);
    if (path == coordinator_.state().paths.end()) continue;
    if (table.failures == 0) {
      if (logged_errors_.erase(id) > 0)
        log_info("coordinator", "lake tiering recovered table={}", path->second);
    } else if (std::exchange(logged_errors_[id], table.error) != table.error) {
      log_warn("coordinator", "lake tiering failed, retrying table={} worker={} reason={}", path->second,
               table.worker.name, table.error);
    }
  }
}

Status Lake::report(const LakeHeartbeat::Entry& entry, const std::function<Status()>& apply) const {
  if (entry.coordinator_epoch == coordinator_.state().epoch) return apply();
  return make_error(ErrorCode::kInvalidCoordinator,
                    "table ID {} was assigned in coordinator epoch {}; the current epoch is {}",
                    entry.round.table, entry.coordinator_epoch, coordinator_.state().epoch);
}

void Lake::note_worker(const TieringWorker& worker) {
  const TieringTime time = now();
  (worker.is_strom ? strom_worker_seen_ : flink_job_seen_) = time.wall;
  (worker.is_strom ? strom_worker_expires_ : flink_job_expires_) =
      time.instant + schedule_.timeout_of(worker);
  if (supervisor_) supervisor_->heard_from(worker.name);
  if (worker.is_strom || time.instant < flink_job_logged_ + kFlinkJobLogInterval) return;
  const auto withheld = std::ranges::count_if(
      schedule_.tables(), [&](const auto& entry) { return !schedule_.may_get(worker, entry.second); });
  if (withheld == 0) return;
  flink_job_logged_ = time.instant;
  log_warn("coordinator",
           "the Flink tiering job gets no tables because built-in tiering is on; set "
           "strom.lake.tiering=external to hand them over worker={} tables={}",
           worker.name, withheld);
}

// The built-in worker starts with the first lake table, so it is missed only when that table has waited for
// it.
bool Lake::lacks_worker(const TieringSchedule::Table& tiering) const {
  const TieringWorker strom{"", true};
  const TieringWorker flink{"", false};
  const async::Instant time = loop_.now();
  if (tiering.spec.awaits_lake_table) return false;
  if (schedule_.may_get(strom, tiering) && time < strom_worker_expires_) return false;
  if (schedule_.may_get(flink, tiering)) {
    return time >= flink_job_expires_ && time >= tiering.added + schedule_.timeout_of(strom);
  }
  return tiering.state == model::TieringState::kPending &&
         time >= std::max(tiering.due, tiering.added) + schedule_.timeout_of(strom);
}

Result<LakeHeartbeatResult> Lake::heartbeat(const LakeHeartbeat& request) {
  STROM_TRY(advance());
  note_worker(request.worker);
  const TieringTime time = now();
  LakeHeartbeatResult result{.coordinator_epoch = coordinator_.state().epoch};
  for (const auto& entry : request.failed) {
    result.failed.push_back(report(entry, [&] { return schedule_.fail(entry.round, entry.error, time); }));
    verifier_.note_round(entry.round.table, false);
  }
  for (const auto& entry : request.running) {
    result.running.push_back(report(entry, [&]() -> Status {
      STROM_TRY(schedule_.renew(entry.round, time));
      if (!removals_.take_abandoned(entry.round)) return {};
      return make_error(ErrorCode::kFencedTieringEpoch, "no client waits for the round's removal any more");
    }));
  }
  for (const auto& entry : request.finished) {
    result.finished.push_back(
        report(entry, [&] { return schedule_.finish(entry.round, entry.more, entry.size, time); }));
    if (request.worker.is_strom) verifier_.note_round(entry.round.table, true);
    note_finished_round(entry);
  }
  if (!request.failed.empty() || !request.finished.empty()) log_failures();
  // The Flink job maps columns by position, and would write into a lake table of an older schema.
  const bool assigns = request.request_table && (request.worker.is_strom || schemas_followed_);
  const auto round = assigns ? schedule_.assign(request.worker, time) : std::nullopt;
  const TableState* table = round ? coordinator_.state().find_table(round->table) : nullptr;
  if (table != nullptr) result.assigned.emplace(table->path, *round);
  if (table != nullptr && request.worker.is_strom) result.removal = assign_removal(*round);
  return result;
}

// A worker asks for a permit with an empty heartbeat before each round that it does not skip. Flink's job and
// earlier releases do not, so their assignments need one.
Task<Result<LakeHeartbeatResult>> Lake::guarded_heartbeat(LakeHeartbeat request) {
  constexpr async::Duration kPermitTimeout = std::chrono::seconds(5);  // The worker is waiting.
  LakeHeartbeatResult result = STROM_CO_TRY(heartbeat(request));
  const bool asks = request.worker.is_strom && !request.request_table && request.running.empty() &&
                    request.finished.empty() && request.failed.empty();
  if (!asks && (!result.assigned || request.asks_for_permits)) co_return result;
  const auto permit = co_await coordinator_.permit_release(scope_.deadline_after(kPermitTimeout));
  if (permit.ok()) co_return result;
  // The worker would retry most other codes until its timeout.
  if (!result.assigned) co_return Error{ErrorCode::kUnknownServerError, permit.error().message};
  (void)schedule_.fail(result.assigned->second, permit.error().message, now());  // It may have ended already.
  log_failures();
  result.assigned.reset();
  co_return result;
}

Result<const TableState*> Lake::find_lake_table(const TablePath& path) const {
  const TableState* table = coordinator_.state().find_table(path);
  if (table == nullptr) return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  if (schedule_.tables().contains(table->id())) return table;
  return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} is not a lake table; set {}=true", path,
                    model::kLakeEnabledKey);
}

Result<LakeOverview> Lake::overview(const std::optional<TablePath>& path) {
  STROM_TRY(advance());
  const TableState* only = path ? STROM_TRY(find_lake_table(*path)) : nullptr;
  const LakeConfig config = lake_config(coordinator_.state(), coordinator_.settings());
  LakeOverview result{.now = now().wall, .builtin = config.builtin()};
  if (supervisor_) result.worker_error = supervisor_->error();
  for (const auto& [id, tiering] : schedule_.tables()) {
    const TableState* table = coordinator_.state().find_table(id);
    if (table == nullptr || (only != nullptr && table != only)) continue;
    const model::LakeFormat format = *model::TableOptions::parse(table->registration.properties)->lake_format;
    LakeOverview::Table one{table->path, id, format, config.location(format), tiering, {}, {}, {}};
    if (table->lake && table->lake->latest() != nullptr) {
      one.snapshot_id = table->lake->latest()->id;
      one.commit_time = table->lake->commit_time;
    }
    if (const LakeDoubt* doubt = verifier_.doubt(id)) one.unverified = doubt->reason;
    one.holds_writes = table->lake && table->lake->holds_writes;
    one.lacks_worker = lacks_worker(tiering);
    if (const auto naming = namings_.find(id); naming != namings_.end() && !naming->second.ok()) {
      one.tiering.state = model::TieringState::kFailed;
      one.tiering.error = one.unverified = naming->second.error().message;
      one.tiering.error_time = result.now;
    }
    result.tables.push_back(std::move(one));
    if (schedule_.may_get({"", true}, tiering))
      result.worker_seen = std::max(result.worker_seen, strom_worker_seen_);
    if (schedule_.may_get({"", false}, tiering))
      result.worker_seen = std::max(result.worker_seen, flink_job_seen_);
  }
  if (result.tables.empty())
    result.worker_seen = result.builtin ? strom_worker_seen_ : std::max(strom_worker_seen_, flink_job_seen_);
  std::ranges::sort(result.tables, std::less(), &LakeOverview::Table::path);
  return result;
}

Task<Result<LakeOverview>> Lake::status(std::optional<TablePath> path) {
  LakeOverview result = STROM_CO_TRY(overview(path));
  for (LakeOverview::Table& table : result.tables) {
    auto snapshot = co_await registry_.tiered(table.id);
    if (!snapshot.ok()) {
      table.tiering.error = snapshot.error().message;
      table.tiering.error_time = result.now;
      if (table.unverified.empty()) table.unverified = table.tiering.error;
    } else if (*snapshot) {
      table.snapshot_id = (*snapshot)->id;
      table.offsets = std::move((*snapshot)->offsets);
    }
  }
  co_return result;
}

Task<Result<std::string>> Lake::prepare(TableId table, model::LakeOffsets offsets, LakePreparation how) {
  const auto round = schedule_.tables().find(table);
  if (round != schedule_.tables().end() && round->second.state == model::TieringState::kTiering &&
      !round->second.worker.is_strom && !how.is_repair) {
    // A commit on top of a rollback would hide the gap. A lake that only the job can reach is its own matter.
    const Status verified = co_await verifier_.verify(table, LakeVerifier::Depth::kMetadata);
    const LakeDoubt* doubt = verifier_.doubt(table);
    if (!verified.ok() && doubt != nullptr && doubt->has_diverged) co_return verified.error();
  }
  if (!how.removed) co_return co_await registry_.prepare(table, std::move(offsets), how);
  const RemovalKey key{table, how.removed->removal};
  STROM_CO_TRY(co_await confirm_removal(key));
  how.drops_partitions = STROM_CO_TRY(drops_partitions(coordinator_, removals_.find(key)));
  std::string path = STROM_CO_TRY(co_await registry_.prepare(table, std::move(offsets), how));
  if (const auto* removal = removals_.find(key); removal != nullptr && !removal->is_empty) co_return path;
  co_return make_error(ErrorCode::kFencedTieringEpoch, "the removal has ended meanwhile");
}

Task<Status> Lake::verify(TablePath path, TableId table) {
  STROM_CO_TRY(advance());
  if (STROM_CO_TRY(find_lake_table(path))->id() != table)
    co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", path);
  co_return co_await verifier_.verify(table, LakeVerifier::Depth::kFiles);
}

Task<Status> Lake::pause(TablePath path, TableId table, Millis duration, bool hold_writes) {
  STROM_CO_TRY(advance());
  const TableState* found = coordinator_.state().find_table(path);
  if (found == nullptr || found->id() != table)
    co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped", path);
  schedule_.pause(table, loop_.now() + std::clamp(duration, Millis(0), kLongestLakePause));
  co_return hold_writes ? co_await registry_.hold_writes(table, true) : Status();
}

Result<Timestamp> Lake::request_sync(const TablePath& path) {
  STROM_TRY(advance());
  const TieringTime time = now();
  schedule_.request_sync(STROM_TRY(find_lake_table(path))->id(), time);
  return time.wall;
}

}  // namespace strom::coordinator
