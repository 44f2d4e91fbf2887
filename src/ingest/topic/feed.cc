#include "ingest/topic/feed.h"

#include "base/crc32c.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/target.h"
#include "ingest/topic/history.h"
#include "registry/schema_forms.h"

namespace strom::ingest::topic {

using async::Task;
using model::IngestTableState;

Feed::Feed(FeedContext& context, const std::string& topic)
    : context_(context),
      worker_(context.supervisor.worker()),
      report_{topic, context.checkpoints.states().at(topic).table},
      arrived_ms_(worker_.wall_ms()),
      mapper_(context.mapping) {}

Task<bool> Feed::run() {
  const std::string& topic = report_.source;
  for (async::Backoff backoff({.first = Millis(100), .longest = Millis(3000)});
       !context_.supervisor.stopping();) {
    reader_ = context_.source.reader(topic);
    sink_ = std::make_unique<Sink>(worker_, context_.checkpoints, topic, context_.mapping.mode);
    const Status status = co_await follow();
    co_await reader_->close();
    co_await sink_->close();
    if (status.ok() || context_.supervisor.stopping()) break;
    if (status.code() == kBadRecord || stops_table(status.code())) {
      stop(status.error());
      break;
    }
    if (report_.retrying.empty()) backoff.reset();
    const std::string reason = excerpt(status.error().message, 1000);
    if (reason != report_.retrying)
      log_warn("ingest", "topic failed, retrying topic={} reason={}", topic, reason);
    report_.retrying = reason;
    co_await worker_.pause(backoff.next(worker_.connection().random()));
  }
  co_return true;
}

TargetStatus Feed::status() const {
  TargetStatus status{report_, arrived_ms_, lag_records_};
  status.report.lag = worker_.lag_since(arrived_ms_);
  return status;
}

void Feed::stop(const Error& error) {
  const std::string& pipeline = worker_.pipeline().name;
  model::IngestTableReport& report = report_;
  std::string remedy = fmt::format("then run `strom ingest resume {}`", pipeline);
  if (error.code == kBadRecord && !context_.keeps_dead_letters) {
    remedy = fmt::format("to set such records aside, run `strom ingest alter {} --on-bad-record dead-letter`",
                         pipeline);
  } else if (error.code == kHistoryLost || error.code == ErrorCode::kTableNotExist) {
    remedy = fmt::format("{} {}", resync_command(worker_.pipeline(), report.table),
                         context_.mapping.mode == Mode::kAppend
                             ? "keeps the rows, and adds the missing records that the topic still has"
                             : "rebuilds the table from what the topic has");
  }
  report.state = IngestTableState::kStopped;
  report.error = fmt::format("{}; {}", excerpt(error.message, 1000), remedy);
  report_.retrying.clear();
  log_warn("ingest", "table stopped pipeline={} table={} reason={}", pipeline, report.table, report.error);
}

Task<Status> Feed::follow() {
  goals_.clear();
  held_ = {};
  next_refresh_ = next_idle_check_ = {};
  mapper_ = Mapper(context_.mapping);
  STROM_CO_TRY(co_await sink_->open(*reader_));
  for (const auto& [partition, lsn] : sink_->state().key_changes) context_.old_rows.note_forgotten(lsn);
  STROM_CO_TRY(co_await reader_->start(sink_->state().partitions));
  while (!context_.supervisor.stopping()) {
    if (context_.supervisor.sync() > refreshed_sync_ || worker_.loop().now() >= next_refresh_)
      STROM_CO_TRY(co_await refresh());
    const int64_t synced = pass_goals();
    if (synced > report_.sync.number || worker_.loop().now() >= next_checkpoint_)
      STROM_CO_TRY(co_await checkpoint());
    report_.sync.number = synced;
    Fetched fetched = STROM_CO_TRY(co_await reader_->poll());
    if (fetched.interrupted) {
      STROM_CO_TRY(co_await refresh());
      STROM_CO_TRY(co_await restart_reader());
      continue;
    }
    const bool idle = fetched.messages.empty();
    const bool waits = fetched.waits || !held_.empty();
    if (const Status taken = co_await take(std::move(fetched)); !taken.ok()) {
      // The table stops or waits exactly at the record that failed.
      STROM_CO_TRY(co_await checkpoint());
      co_return taken;
    }
    if (idle && !waits && goals_.empty()) arrived_ms_ = worker_.wall_ms();
    if (!idle) report_.retrying.clear();
  }
  co_return co_await sink_->checkpoint();
}

Task<Status> Feed::refresh() {
  constexpr size_t kMaxGoals = 64;
  Goal goal{.time_ms = worker_.wall_ms(), .sync = context_.supervisor.sync()};
  TopicState& state = sink_->state();
  const size_t known = state.partitions.size();
  TopicStatus status = STROM_CO_TRY(co_await reader_->describe(state.partitions));
  Status followed = follow_topic(status, context_.mapping.mode, state);
  if (followed.ok()) followed = co_await verify(status, goal.sync > refreshed_sync_);
  if (!followed.ok()) {
    STROM_CO_TRY(co_await sink_->checkpoint());
    // Sink::open() finds out whether a new loss epoch matters.
    co_return status.own_table < 0 ? followed : retried(followed.error());
  }
  if (state.partitions.size() > known) {
    STROM_CO_TRY(co_await sink_->enter_eras());
    STROM_CO_TRY(co_await restart_reader());
  }
  refreshed_sync_ = goal.sync;
  next_refresh_ = worker_.loop().now() + kRefreshInterval;
  goal.partitions = std::move(status.partitions);
  if (goals_.size() == kMaxGoals) goals_.pop_back();
  goals_.push_back(std::move(goal));
  co_return Status();
}

Task<Status> Feed::restart_reader() {
  held_ = {};
  co_await reader_->close();
  co_return co_await reader_->start(sink_->state().partitions);
}

// The cluster's own topics need no check, because their table IDs and loss epochs show every change.
Task<Status> Feed::verify(const TopicStatus& status, bool syncs) {
  constexpr std::chrono::minutes kIdleCheckInterval{1};
  std::vector<PartitionState>& partitions = sink_->state().partitions;
  const bool checks_idle = syncs || worker_.loop().now() >= next_idle_check_;
  HistoryChecks checks;
  for (size_t i = 0; status.own_table < 0 && i < partitions.size(); ++i) {
    if (checks_idle || partitions[i].latest)
      checks.try_emplace(static_cast<int32_t>(i), partitions[i], status.partitions[i]);
  }
  STROM_CO_TRY(co_await check_history(*reader_, checks));
  for (const auto& [partition, check] : checks) {
    if (!check.changed()) continue;
    co_return make_error(
        kHistoryLost,
        "partition {} was recreated or truncated: offset {} no longer has the record that was read",
        partition, *check.changed());
  }
  for (PartitionState& partition : partitions) confirm_latest(partition);
  if (checks_idle) next_idle_check_ = worker_.loop().now() + kIdleCheckInterval;
  co_return Status();
}

// The refresh makes the stored marks cover the stored offsets.
Task<Status> Feed::checkpoint() {
  STROM_CO_TRY(co_await sink_->reload());
  STROM_CO_TRY(co_await refresh());
  STROM_CO_TRY(co_await sink_->checkpoint());
  next_checkpoint_ = worker_.loop().now() + worker_.options().get(option::kIngestCheckpointInterval);
  co_return Status();
}

// Updates the progress, and returns the last sync whose records have all been added.
int64_t Feed::pass_goals() {
  const auto missing = [&](const Goal& goal) {
    STROM_CHECK(goal.partitions.size() <= sink_->state().partitions.size(), "a partition has no position");
    int64_t records = 0;
    for (size_t i = 0; i < goal.partitions.size(); ++i)
      records += std::max<int64_t>(goal.partitions[i].end - sink_->state().partitions[i].next, 0);
    return records;
  };
  int64_t synced = report_.sync.number;
  bool caught_up = goals_.empty() || report_.state == IngestTableState::kStreaming;
  for (; !goals_.empty() && missing(goals_.front()) == 0; goals_.pop_front()) {
    synced = std::max(synced, goals_.front().sync);
    arrived_ms_ = std::max(arrived_ms_, goals_.front().time_ms);
    report_.retrying.clear();
    caught_up = true;
  }
  lag_records_ = goals_.empty() ? 0 : missing(goals_.back());
  if (sink_->columns().size() > 0)
    report_.state = caught_up ? IngestTableState::kStreaming : IngestTableState::kCatchingUp;
  return synced;
}

Task<Status> Feed::take(Fetched fetched) {
  reloaded_ = false;
  STROM_CO_TRY(co_await sink_->sample(fetched.messages));
  held_.drop_excess(fetched.messages);
  size_t before = held_.size() + fetched.messages.size();
  stops_waiting_ = false;
  STROM_CO_TRY(co_await add_all(std::move(fetched.messages)));
  // Each added record may be the deletion that a held partition waits for.
  while (!held_.empty() && !worker_.stopping()) {
    stops_waiting_ = held_.size() == before;
    if (stops_waiting_ && !has_read_past(held_.oldest())) break;
    before = held_.size();
    STROM_CO_TRY(co_await add_all(held_.release()));
  }
  STROM_CO_TRY(co_await sink_->drain());
  if (held_.must_fetch_again()) co_return co_await restart_reader();
  for (const auto& [partition, offset] : held_.reach(std::move(fetched.reached))) {
    int64_t& next = sink_->state().partitions[partition].next;
    next = std::max(next, offset);
  }
  co_return Status();
}

Task<Status> Feed::add_all(std::vector<Message> messages) {
  for (std::span<Message> rest = messages; !rest.empty(); rest = rest.subspan(1)) {
    Message& message = rest[0];
    if (sink_->full()) STROM_CO_TRY(co_await sink_->drain());
    if (!held_.holds(message.partition) && !add_if_ready(message)) {
      if (const Status added = co_await add_first(rest); !added.ok())
        co_return in_context(added.error(), "partition {}, offset {}", message.partition, message.offset);
    }
    if (held_.holds(message.partition)) held_.keep(std::move(message));
    stops_waiting_ = false;
  }
  co_return Status();
}

// Adds a record unless it is bad, or needs a schema, a column or a lookup first.
bool Feed::add_if_ready(const Message& message) {
  if (sink_->has_letter(message)) {
    sink_->add(message, {});
    return true;
  }
  if (sink_->rereads(message) || !message.other_key.empty()) return false;
  if (mapper_.keys().missing_schema(message.key) || mapper_.values().missing_schema(message.value))
    return false;
  Result<Change> change = mapper_.map(message, sink_->columns());
  if (!change.ok() || change->kind == Change::Kind::kEvolve || change->kind == Change::Kind::kUpdate)
    return false;
  add(message, *std::move(change));
  return true;
}

void Feed::add(const Message& message, Change change) {
  ++report_.changes;
  report_.nulled_values += change.nulled_values;
  sink_->add(message, std::move(change));
}

Task<Status> Feed::add_first(std::span<const Message> messages) {
  constexpr int kMaxAttempts = 10;
  const Message& message = messages[0];
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    if (const auto id = mapper_.keys().missing_schema(message.key))
      STROM_CO_TRY(co_await load_schema(mapper_.keys(), *id));
    if (const auto id = mapper_.values().missing_schema(message.value))
      STROM_CO_TRY(co_await load_schema(mapper_.values(), *id));
    Result<Change> change = Change();
    if (message.other_key.empty()) {
      change = mapper_.map(message, sink_->columns());
    } else {
      change = co_await map_key_change(message);
    }
    if (held_.holds(message.partition) || (!change.ok() && skips_keyless(message))) co_return Status();
    if (sink_->rereads(message)) {
      const StoredRows* stored = STROM_CO_TRY(co_await sink_->stored_rows(message));
      const bool is_row = change.ok() && change->kind == Change::Kind::kWrite;
      if (stored->has_letter(message) || (is_row && stored->has_row(change->row, sink_->columns()))) {
        sink_->add(message, {});
        co_return Status();
      }
    }
    if (change.ok() && change->kind == Change::Kind::kUpdate) {
      const bool has_row = STROM_CO_TRY(co_await sink_->has_row(message, *change));
      if (!has_row) change = mapper_.map(message, sink_->columns(), {.has_row = false});
    }
    if (change.ok() && change->kind == Change::Kind::kEvolve) {
      mapper_.refine(*change, messages.subspan(1), sink_->columns());
      STROM_CO_TRY(co_await sink_->evolve(*std::move(change)));
    } else if (!change.ok() && !std::exchange(reloaded_, true)) {
      // A stale column or a replaced registry must not make a record bad.
      mapper_ = Mapper(context_.mapping);
      STROM_CO_TRY(co_await sink_->reload());
    } else if (!change.ok()) {
      if (change.code() != kBadRecord || !context_.keeps_dead_letters) co_return change.error();
      STROM_CO_TRY(co_await sink_->add_letter(message, change.error()));
      ++report_.dead_letters;
      co_return Status();
    } else {
      const bool uses_old_row = change->uses_old_row;
      add(message, *std::move(change));
      // A replay relies on this: if the table has any later record, it has this one.
      if (uses_old_row) STROM_CO_TRY(co_await sink_->checkpoint());
      co_return Status();
    }
  }
  co_return make_error(ErrorCode::kNetwork, "the table's columns keep changing");
}

Task<Status> Feed::load_schema(PartDecoder& decoder, int32_t id) {
  constexpr size_t kMaxChecksums = 16;
  const auto found = co_await context_.calls.run([this, id] { return context_.schemas.find(id); });
  if (!found.ok())
    co_return make_error(ErrorCode::kNetwork, "failed to get schema {}: {}", id, found.error().message);
  if (!*found) {
    co_return make_error(
        ErrorCode::kNetwork,
        "schema {} was not found in the registry; check --registry, or import a schema with this ID", id);
  }
  const auto forms = registry::schema_forms(**found);
  const uint32_t checksum = crc32c(as_bytes(forms.ok() ? forms->normal : (*found)->text));
  std::map<int32_t, uint32_t>& checksums = sink_->state().schemas;
  if (checksums.emplace(id, checksum).first->second != checksum)
    co_return make_error(
        kHistoryLost,
        "the registry now has another schema with ID {}, so restore the registry and resume if you can", id);
  if (checksums.size() > kMaxChecksums) checksums.erase(checksums.begin());
  decoder.add_schema(id, **found);
  co_return Status();
}

}  // namespace strom::ingest::topic
