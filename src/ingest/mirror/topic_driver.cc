#include "ingest/mirror/topic_driver.h"

#include <algorithm>

#include "ingest/mirror/topic_admission.h"
#include "ingest/mirror/topics.h"
#include "model/pipeline_registry.h"

namespace strom::ingest::mirror {

using async::Task;

TopicMirror::TopicMirror(Worker& worker, GroupMirror& groups, SchemaMirror& schemas,
                         topic::TopicFilter filter, MirroredTopics stored)
    : worker_(worker),
      filter_(std::move(filter)),
      context_{worker, groups, schemas,
               client::make_source_memory(
                   worker.loop(), static_cast<size_t>(worker.options().get(option::kIngestMemory).bytes) / 4),
               [this] { return store(); }},
      checkpoints_(worker.loop()),
      scope_(worker.loop()) {
  for (const model::PipelineTable& table : worker.checkpoint().tables) {
    if (!mirrors_topic(worker.pipeline(), filter_, table.source) &&
        !worker.mirror_orders()->promoted.contains(table.table))
      continue;
    auto state = stored.extract(table.source);
    copies_.try_emplace(table.source, context_, table.source,
                        state ? std::optional(std::move(state.mapped())) : std::nullopt);
  }
}

Task<Status> TopicMirror::run() {
  scope_.spawn(context_.groups.run());
  scope_.spawn(keep_surveying());
  scope_.spawn(pump());
  const Status status = co_await supervise();
  context_.stopping = true;
  context_.groups.stop();
  const Status stored = co_await store();
  co_await scope_.stop();
  for (auto& [name, copy] : copies_) co_await copy.close();
  co_await disconnect(true);
  co_return status.ok() ? stored : status;
}

Task<Status> TopicMirror::supervise() {
  async::Instant last_report{};
  while (!stopping()) {
    STROM_CO_TRY(context_.schemas.failure());
    context_.topics = copies_.size();
    // The passes over all topics take a small share of the time, however many there are.
    const Millis tick = std::max(Millis(20), Millis(std::ssize(copies_) / 10));
    take_turns();
    for (auto& [name, copy] : copies_) copy.tick();
    start_work();
    STROM_CO_TRY(co_await pass_sync());
    const async::Instant now = worker_.loop().now();
    const Millis large_step(2 * std::ssize(copies_));
    if (now - last_report >=
        std::max(5 * tick, worker_.mirror_orders()->requests.empty() ? large_step : tick)) {
      report();
      last_report = now;
    }
    const Millis interval =
        context_.wants_checkpoint ? Millis(0) : worker_.options().get(option::kIngestCheckpointInterval);
    if (now - last_checkpoint_ >= std::max(interval, large_step)) scope_.spawn(store_in_background());
    if (checkpoint_failure_) co_return *checkpoint_failure_;
    co_await worker_.pause(tick);
  }
  co_return Status();
}

void TopicMirror::start_work() {
  constexpr size_t kMaxOpening = 32;
  for (auto& [name, copy] : copies_) {
    if (copy.needs_work() && (copy.has_writer() || opening_ < kMaxOpening)) scope_.spawn(work_on(&copy));
  }
}

Task<void> TopicMirror::work_on(TopicCopy* copy) {
  const size_t opens = copy->has_writer() ? 0 : 1;
  opening_ += opens;
  co_await copy->work();
  opening_ -= opens;
}

Task<Status> TopicMirror::pass_sync() {
  syncs_.sync_waits_for.clear();
  if (!sync_) co_return Status();
  for (const auto& [name, copy] : copies_) {
    if (copy.stopped() || copy.promoted() || copy.is_current()) continue;
    syncs_.sync_waits_for = "the records of topic " + name;
    co_return Status();
  }
  if (!sync_->groups_request) {
    for (const auto& [name, copy] : copies_) copy.tell_groups();
    sync_->groups_request = context_.groups.request();
  }
  if (!context_.schemas.synced(sync_->schemas_ticket)) {
    const std::string error = context_.schemas.error();
    syncs_.sync_waits_for = error.empty() ? "the schemas" : error;
    co_return Status();
  }
  if (const auto obstacle = context_.groups.obstacle(*sync_->groups_request)) {
    if (!obstacle->needs_user) {
      syncs_.sync_waits_for = "the consumer groups: " + obstacle->reason;
      co_return Status();
    }
    syncs_.failed_sync = sync_->number;
    syncs_.sync_error = obstacle->reason;
  }
  const int64_t number = std::exchange(sync_, std::nullopt)->number;
  STROM_CO_TRY(co_await store());
  report();
  worker_.reach_sync(number);
  co_return Status();
}

// --- Records.

Task<void> TopicMirror::pump() {
  constexpr std::chrono::microseconds kYield{100};
  while (!stopping()) {
    // All writers share their memory.
    if (last_written_ != nullptr && last_written_->has_full_writer()) {
      co_await worker_.pause(Millis(2));
      continue;
    }
    draining_ = true;
    const bool had_live = co_await drain(context_.live.get());
    const bool had_backlog = co_await drain(context_.backlog.get());
    draining_ = false;
    if (had_backlog) backlog_served_ = worker_.loop().now();
    const bool has_backlog = context_.backlog != nullptr && context_.backlog->started() > 0;
    co_await worker_.pause(had_live || had_backlog ? async::Duration(kYield) : Millis(has_backlog ? 2 : 10));
  }
}

Task<bool> TopicMirror::drain(SourceFetcher* fetcher) {
  if (fetcher == nullptr) co_return false;
  const std::span<const FetchedRun> runs = fetcher->take();
  if (!runs.empty() && !worker_.pipeline().setting(model::pipeline_setting::kRegistry).empty()) {
    SchemaIds ids;
    for (const FetchedRun& run : runs) {
      for (const kafka::Record& record : run.records) {
        if (record.key) ids.add(as_text(*record.key));
        if (record.value) ids.add(as_text(*record.value));
      }
    }
    co_await context_.schemas.fetch(std::move(ids));
    if (!context_.schemas.failure().ok()) context_.stopping = true;
  }
  for (const FetchedRun& run : runs) {
    const auto copy = copies_.find(run.topic);
    if (copy == copies_.end() || stopping()) continue;
    copy->second.receive(*fetcher, run);
    if (copy->second.has_full_writer()) last_written_ = &copy->second;
  }
  co_return !runs.empty();
}

// The partitions that were served sit out until the others have had a turn, or get nothing even alone.
void TopicMirror::take_turns() {
  constexpr std::chrono::seconds kTurn{2};
  constexpr Millis kIdleTurn{500};
  if (context_.backlog == nullptr) return;
  const async::Instant now = worker_.loop().now();
  bool all_again = context_.backlog->started() == 0 || now - backlog_served_ > kIdleTurn;
  if (!all_again && now >= turn_end_) {
    all_again = std::ranges::none_of(copies_, [](const auto& one) { return one.second.starves(); });
    for (auto& [name, copy] : copies_) copy.end_turn(!all_again);
    backlog_served_ = now;
  }
  if (now >= turn_end_ || context_.backlog->started() == 0) turn_end_ = now + kTurn;
  if (!all_again) return;
  for (auto& [name, copy] : copies_) copy.begin_turn();
}

// --- Checkpoints and reports.

Task<void> TopicMirror::store_in_background() {
  if (std::exchange(stores_in_background_, true)) co_return;
  (void)co_await store();  // It notes its failure.
  stores_in_background_ = false;
}

// The callers that wait for the same turn share one checkpoint.
Task<Status> TopicMirror::store() {
  const int64_t needed = context_.checkpoints_begun + 1;
  const auto turn = co_await checkpoints_.next();
  if (context_.checkpoints_stored >= needed) co_return Status();
  const int64_t number = ++context_.checkpoints_begun;
  context_.wants_checkpoint = false;
  const auto foreign = co_await send_checkpoint({});
  last_checkpoint_ = worker_.loop().now();
  if (foreign.ok() && foreign->empty()) {
    context_.checkpoints_stored = number;
    co_return Status();
  }
  checkpoint_failure_ = foreign.ok() ? make_error(ErrorCode::kNetwork, "another pipeline owns table {}",
                                                  foreign->begin()->first)
                                     : in_context(foreign.error(), "failed to store a checkpoint");
  co_return Error{ErrorCode::kNetwork, checkpoint_failure_->message};
}

Task<Result<Worker::ForeignTables>> TopicMirror::send_checkpoint(std::vector<std::string> added) {
  model::PipelineCheckpoint checkpoint;
  MirroredTopics states;
  for (const auto& [name, copy] : copies_) {
    checkpoint.tables.push_back({name, copy.table()});
    states.emplace(name, copy.state());
    if (auto holds = copy.holds(); !holds.empty())
      checkpoint.topic_offsets[model::TableId(copy.state().table_id)] = std::move(holds);
  }
  for (const std::string& name : added)
    checkpoint.tables.push_back({name, topic_target(worker_, name).to_string()});
  checkpoint.state = mirrored_topics_to_json(states);
  const model::PipelineCheckpoint& stored = worker_.checkpoint();
  // The coordinator adds the lag of each topic.
  const size_t limit = model::kMaxPipelineCheckpointBytes - 128 * (checkpoint.tables.size() + 1);
  if (checkpoint.state != stored.state && checkpoint.to_json().size() > limit)
    checkpoint.state = mirrored_topics_to_json(states, false);
  if (checkpoint.state == stored.state && checkpoint.topic_offsets == stored.topic_offsets &&
      checkpoint.tables == stored.tables)
    co_return Worker::ForeignTables();
  co_return co_await worker_.store(std::move(checkpoint));
}

void TopicMirror::report() {
  constexpr size_t kMaxTopicWarnings = 20;
  model::PipelineReport& report = worker_.report();
  report.tables.clear();
  report.warnings.clear();
  report.lag_records.reset();
  std::string error = source_failure_ ? source_failure_->message : "";
  int64_t arrived_ms = worker_.wall_ms();
  for (const auto& [name, copy] : copies_) {
    report.tables.push_back(copy.report());
    copy.add_warnings(report.warnings);
    copy.tell_groups();
    if (copy.stopped() || copy.promoted()) continue;
    if (error.empty() && !copy.trouble().empty()) error = fmt::format("topic {}: {}", name, copy.trouble());
    if (const auto missing = report.tables.back().mirror->lag_records)
      report.lag_records = report.lag_records.value_or(0) + *missing;
    arrived_ms = std::min(arrived_ms, copy.arrived_ms());
  }
  for (const auto& [name, finding] : left_out_) {
    if (finding.blocks && report.tables.size() < model::kMaxPipelineTables) {
      report.tables.push_back({.source = name,
                               .table = topic_target(worker_, name).to_string(),
                               .state = model::IngestTableState::kStopped,
                               .error = fmt::format("{}. {}", finding.message, finding.remedy)});
    } else {
      report.warnings.push_back({finding.code, fmt::format("{}: {}", finding.subject, finding.message),
                                 finding.remedy, finding.blocks});
    }
  }
  std::ranges::sort(report.warnings, [](const model::SourceWarning& a, const model::SourceWarning& b) {
    return a.urgent != b.urgent ? a.urgent : a.message < b.message;
  });
  if (report.warnings.size() > kMaxTopicWarnings) report.warnings.resize(kMaxTopicWarnings);
  if (listed_ && report.tables.empty())
    report.warnings.push_back(
        {"no_topics", "no topic matches yet", "Check that --topics matches whole names."});
  if (!error.empty()) {
    report.error = std::move(error);
    report.needs_user = source_failure_ && source_failure_->code != ErrorCode::kNetwork;
  } else if (listed_) {
    worker_.recovered();
  }
  report.mirror.set(syncs_);
  context_.groups.report(report);
  context_.schemas.report(report);
  worker_.arrived_up_to(arrived_ms);
  if (!worker_.mirror_orders()->requests.empty()) worker_.report_now();
}

Task<Status> run_topics(Worker& worker) {
  topic::TopicFilter filter = STROM_CO_TRY(topic::TopicFilter::make(worker.pipeline()));
  MirroredTopics stored = STROM_CO_TRY(parse_mirrored_topics(worker.checkpoint().state));
  const std::unique_ptr<GroupMirror> groups = STROM_CO_TRY(GroupMirror::open(worker));
  SchemaMirror schemas(worker);
  Status status = co_await schemas.start();
  if (status.ok()) {
    TopicMirror mirror(worker, *groups, schemas, std::move(filter), std::move(stored));
    status = co_await mirror.run();
  }
  if (status.ok()) status = schemas.failure();
  co_await schemas.stop();
  co_return status;
}

}  // namespace strom::ingest::mirror
