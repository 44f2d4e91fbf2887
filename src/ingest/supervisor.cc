#include "ingest/supervisor.h"

#include "base/display_text.h"
#include "base/logging.h"
#include "model/mirror_report.h"

namespace strom::ingest {

using async::Task;

namespace {

constexpr Millis kSupervisorTick{20};

bool needs_user(ErrorCode code) {
  return code == ErrorCode::kInvalidConfig || code == ErrorCode::kAuthenticate ||
         code == ErrorCode::kAuthorization;
}

}  // namespace

Supervisor::Supervisor(Worker& worker, std::string_view noun)
    : worker_(worker), noun_(noun), syncs_(worker), stores_(worker.loop()), scope_(worker.loop()) {}

Task<Status> Supervisor::run() {
  start_targets();
  next_checkpoint_ = worker_.loop().now() + pace().checkpoint;
  scope_.spawn(keep_listing());
  for (async::Instant reported; !stopping(); co_await worker_.pause(kSupervisorTick)) {
    // The reports of many targets take a small share of the time, unless a user waits for them.
    const bool is_awaited = worker_.has_open_sync() || !worker_.mirror_orders()->requests.empty();
    const Millis interval = Millis(50) + Millis(2) * std::ssize(targets_) / (is_awaited ? 10 : 1);
    if (worker_.loop().now() >= reported + interval) {
      co_await report();
      reported = worker_.loop().now();
    }
    if (worker_.loop().now() >= next_checkpoint_) scope_.spawn(store_in_background());
  }
  ended_ = true;
  interrupt();
  // The process may be ended before a blocked listing returns.
  co_await store_in_background();
  co_await scope_.stop();
  co_await store_in_background();
  if (failure_.ok()) co_await report();
  co_return failure_;
}

void Supervisor::fail(const Error& error) {
  if (failure_.ok()) failure_ = error;
  ended_ = true;
}

Task<void> Supervisor::keep_listing() {
  async::Instant due;
  async::Instant earliest;
  while (!stopping()) {
    const async::Instant began = worker_.loop().now();
    const int64_t requested = worker_.requested_sync();
    if (began < (hurries_ || requested > sync() ? earliest : due)) {
      co_await worker_.pause(kSupervisorTick);
      continue;
    }
    hurries_ = false;
    Status listed = co_await list_and_claim(requested);
    if (stopping()) co_return;
    if (!listed.ok() && needs_restart(listed.error())) co_return fail(listed.error());
    if (!listed.ok() && listed.code() != listing_.code()) {
      log_warn("ingest", "pipeline failed, retrying pipeline={} reason={}", worker_.pipeline().name,
               printable(listed.error().message));
    }
    listing_ = std::move(listed);
    // A refused login must not be repeated at once.
    const Millis retry(needs_user(listing_.code()) ? 5000 : 250);
    earliest = worker_.loop().now() + (listing_.ok() ? pace().hurried_listing : retry);
    due = listing_.ok() ? std::max(began + pace().listing, earliest) : earliest;
  }
}

// A source gets its target once a checkpoint has made the pipeline the owner.
Task<Status> Supervisor::list_and_claim(int64_t sync) {
  Listing listing = STROM_CO_TRY(co_await list(sync));
  if (listing.has_added) STROM_CO_TRY(co_await store());
  if (!listing.refusals || stopping()) co_return Status();
  refusals_ = *std::move(listing.refusals);
  std::ranges::move(std::exchange(foreign_, {}), std::back_inserter(refusals_));
  start_targets();
  syncs_.set_listed(sync);
  has_listed_ = true;
  co_return Status();
}

void Supervisor::start_targets() {
  // A target may store a checkpoint at once.
  for (const model::PipelineTable& table : std::vector(worker_.checkpoint().tables)) {
    if (targets_.contains(table.source) || stopping()) continue;
    std::unique_ptr<Target> target = open(table);
    if (target == nullptr) continue;
    targets_[table.source] = std::move(target);
    scope_.spawn(run_target(table.source));
  }
}

Task<void> Supervisor::run_target(std::string source) {
  if (co_await targets_.at(source)->run()) co_return;
  targets_.erase(source);
  forget(source);
}

Task<Status> Supervisor::store() {
  const int64_t needed = next_ticket();
  const auto turn = co_await stores_.next();
  if (has_stored(needed)) co_return Status();
  const int64_t number = ++begun_;
  last_checkpoint_ = worker_.loop().now();
  next_checkpoint_ = last_checkpoint_ + pace().checkpoint;
  const Status stored =
      co_await worker_.store([this] { return checkpoint(); }, std::bind_front(&Supervisor::give_up, this));
  // A checkpoint that is too large stays so in a new run, so the targets go on without it.
  checkpoint_error_ = stored.code() == ErrorCode::kInvalidConfig ? stored.error().message : "";
  if (stored.ok()) {
    stored_ = number;
    co_return Status();
  }
  if (checkpoint_error_.empty()) fail(stored.error());
  // The targets retry after kNetwork, while other codes could stop them.
  co_return Error{ErrorCode::kNetwork, stored.error().message};
}

int64_t Supervisor::store_soon() {
  next_checkpoint_ = std::min(next_checkpoint_, last_checkpoint_ + Millis(2) * std::ssize(targets_));
  return next_ticket();
}

// A new pipeline's checkpoint claims tables that have no state yet, so only a listing may replace it.
Task<void> Supervisor::store_in_background() {
  if ((!has_listed_ && targets_.empty()) || (std::exchange(stores_in_background_, true) && !ended_))
    co_return;
  (void)co_await store();  // Its failure ends the run.
  stores_in_background_ = false;
}

void Supervisor::give_up(const Worker::ForeignTables& owners) {
  for (const model::PipelineTable& listed : checkpoint().tables) {
    if (!owners.contains(listed.table) || targets_.contains(listed.source)) continue;
    forget(listed.source);
    foreign_.push_back(refusal(
        listed, fmt::format("its target belongs to pipeline {}; leave it out of one of them with --exclude",
                            owners.at(listed.table))));
  }
}

model::IngestTableReport Supervisor::refusal(model::PipelineTable table, std::string reason) {
  return {.source = std::move(table.source),
          .table = std::move(table.table),
          .state = model::IngestTableState::kStopped,
          .error = std::move(reason)};
}

// Returns the reports of all targets, and sums them up in that of the pipeline.
std::vector<model::IngestTableReport> Supervisor::collect() {
  model::PipelineReport& report = worker_.report();
  std::vector<model::IngestTableReport> rows;
  std::string error = checkpoint_error_.empty() ? source_error() : checkpoint_error_;
  int64_t arrived_ms = worker_.wall_ms();
  report.lag_records = 0;
  for (const auto& [source, target] : targets_) {
    TargetStatus status = target->status();
    model::IngestTableReport& row = rows.emplace_back(std::move(status.report));
    if (row.state == model::IngestTableState::kStopped) row.sync = {std::min(sync(), status.tried_sync)};
    if (row.state == model::IngestTableState::kStopped || !status.arrived_ms) continue;
    if (error.empty() && !row.retrying.empty()) error = fmt::format("{} {}: {}", noun_, source, row.retrying);
    arrived_ms = std::min(arrived_ms, *status.arrived_ms);
    if (report.lag_records && status.lag_records) {
      *report.lag_records += *status.lag_records;
    } else {
      report.lag_records.reset();
    }
  }
  for (const model::IngestTableReport& refused : refusals_) rows.emplace_back(refused).sync.number = sync();
  // A typed topic knows its lag only once it has reached its source.
  if (has_listed_ || worker_.pipeline().mirrors()) worker_.set_arrived(arrived_ms);
  if (error.empty()) {
    if (has_listed_) worker_.recovered();
  } else {
    report.error = std::move(error);
    report.needs_user = needs_user(listing_.code()) || !checkpoint_error_.empty();
    report.only_targets_fail = listing_.ok() && has_listed_ && checkpoint_error_.empty();
  }
  return rows;
}

Task<void> Supervisor::report() {
  // Until then, the worker reports the tables that the check has found.
  if (!has_listed_ && listing_.ok() && targets_.empty()) co_return;
  std::vector<model::IngestTableReport> rows = collect();
  if (checkpoint_error_.empty() && syncs_.needs_checkpoint(rows) && (co_await store()).ok()) {
    syncs_.confirm();
    rows = collect();
  }
  model::PipelineReport& report = worker_.report();
  if (!worker_.mirror_orders()->requests.empty() && rows != report.tables) worker_.report_now();
  model::SyncResult all = common_sync();
  all.number = has_listed_ || !rows.empty() ? syncs_.publish(std::move(rows), all.number) : 0;
  report.warnings.clear();
  complete(report);
  if (!worker_.pipeline().mirrors()) co_return;
  model::MirrorReport mirror = *report.mirror;
  describe_sync(all, mirror);
  report.mirror.set(std::move(mirror));
}

// The error of one target fails a sync of the whole pipeline only once all targets have reached that sync.
void Supervisor::describe_sync(const model::SyncResult& all, model::MirrorReport& mirror) const {
  std::string awaited;
  mirror.sync_error = all.error;
  for (const model::IngestTableReport& row : worker_.report().tables) {
    if (mirror.sync_error.empty()) mirror.sync_error = row.sync.error;
    if (awaited.empty() && row.sync.number < worker_.requested_sync())
      awaited = noun_ == "topic" ? "the records of topic " + row.source : "table " + row.table;
  }
  if (!mirror.sync_error.empty()) mirror.failed_sync = all.number;
  if (!worker_.has_open_sync()) {
    mirror.sync_waits_for.clear();
  } else if (mirror.sync_waits_for.empty()) {
    mirror.sync_waits_for = awaited.empty() || !listing_.ok() ? "the source" : awaited;
  }
}

}  // namespace strom::ingest
