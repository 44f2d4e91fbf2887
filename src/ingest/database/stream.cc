// The driver's work on the stream: counting each table's changes, and handing them to its mirror.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kBatchBytes = 1 << 20;
// After a small batch the driver lets events accumulate, which saves system calls and thread switches.
constexpr size_t kSmallBatchEvents = 500;
constexpr Millis kAccumulationPause{10};
constexpr Millis kJoinInterval{10'000};

}  // namespace

// Tables that are copied or admitted together join together, so that the log is replayed once.
bool Driver::must_start_stream(bool copying) const {
  const auto any = [this](auto condition) {
    return std::ranges::any_of(tables_,
                               [&](const Table& table) { return table.active() && condition(table); });
  };
  if (!has_history_) return false;
  if (!streaming_) return !copying || any([](const Table& table) { return table.state.is_consistent(); });
  if (worker_.loop().now() < stream_start_ + kJoinInterval &&
      any([](const Table& table) { return table.state.held; }))
    return false;
  // A table that has had readers does not wait for the copy of another.
  return any([copying](const Table& table) {
    return table.state.phase == Phase::kCopied && !table.state.held && !table.following &&
           (!copying || table.admitted || table.state.unverified.resynced);
  });
}

async::Task<Status> Driver::start_stream() {
  // A bucket that has a change refuses copied rows, so the end of a copy must be durable first.
  STROM_CO_TRY(co_await checkpoint());
  followers_.clear();
  in_transaction_.clear();
  LogPosition from = STROM_CO_TRY(co_await ask(&Source::current_position));
  probe_ = Probe{.position = from, .wall_ms = worker_.wall_ms(), .sync = std::nullopt};
  for (Table& table : tables_) {
    leave_stream(table);
    if (!table.active() || table.state.phase != Phase::kCopied || table.state.held) continue;
    STROM_CHECK(table.saved.phase == Phase::kCopied, "a copy is stored before the first change");
    STROM_CHECK(table.mirror.is_open(), "a following table has a writer, which checkpoints fsync");
    table.following = true;
    table.mirror.rewind();
    followers_[table.state.id] = &table;
    from = std::min(from, table.state.position);
  }
  reached_ = from;
  Status started = co_await ask(&Source::start_stream, from);
  const auto is_later = [from](const auto& entry) { return entry.second->state.position > from; };
  if (started.code() == kHistoryLost && std::ranges::any_of(followers_, is_later)) {
    // The source may still have the log of the other tables, which the next run finds out.
    for (const auto& entry : followers_) {
      if (!is_later(entry)) stop_until_resync(*entry.second, started.error().message, started.cause());
    }
    co_return Error{client::kSourceMustReplay, started.error().message};
  }
  if (!started.ok()) co_return started;
  streaming_ = true;
  stream_start_ = worker_.loop().now();
  co_return Status();
}

async::Task<Status> Driver::stream_some(Millis wait) {
  std::vector<SourceEvent> events = STROM_CO_TRY(co_await ask(&Source::next_events, wait, kBatchBytes));
  catalog_is_fresh_ = false;
  if (events.empty() && !probe_) worker_.arrived_up_to(worker_.wall_ms());
  for (SourceEvent& event : events) {
    if (!event.renames.empty() && event.table) STROM_CO_TRY(co_await follow_renames(event));
    if (event.kind == SourceEvent::Kind::kBoundary) {
      pass_boundary(event);
    } else if (event.kind == SourceEvent::Kind::kBreak || event.kind == SourceEvent::Kind::kDoubt) {
      STROM_CO_TRY(co_await take_unlogged_change(event));
    } else if (Table* table = table_of(event)) {
      if (event.partition != 0) STROM_CO_TRY(co_await check_partition(*table, event.partition));
      if (!table->mirror.has_adopted(*event.table)) STROM_CO_TRY(co_await adopt(*table, event.table));
      if (table->mirror.writer().full())
        STROM_CO_TRY(absorb(*table, co_await table->mirror.writer().wait_for_room(worker_.deadline())));
      if (table->following) STROM_CO_TRY(apply(*table, event));
    }
  }
  if (wait > Millis(0) && !probe_ && time_to_pass_step() >= kAccumulationPause && !events.empty() &&
      events.size() < kSmallBatchEvents)
    co_await worker_.pause(kAccumulationPause);
  co_return co_await settle_columns();
}

async::Task<Status> Driver::take_unlogged_change(const SourceEvent& event) {
  const bool breaks = event.kind == SourceEvent::Kind::kBreak;
  // The table may have been dropped or replaced since, which makes the change irrelevant.
  if (breaks && event.table && table_of(event) != nullptr) STROM_CO_TRY(co_await read_catalog());
  const auto [first, last] =
      event.table ? followers_.equal_range(event.table->id) : std::pair(followers_.begin(), followers_.end());
  for (auto follower = first; follower != last; ++follower) {
    Table& table = *follower->second;
    if (!table.following || event.position < table.state.position) continue;
    if (table.drains_to &&
        (breaks || (event.doubt != Doubt::Kind::kCascade && event.doubt != Doubt::Kind::kUnlogged &&
                    event.doubt != Doubt::Kind::kIgnoredChange))) {
      cut_drain_short(table);
    } else if (breaks) {
      stop_until_resync(table, event.reason);
    } else {
      raise_logged_doubt(table, {event.doubt, event.reason, event.partition});
    }
  }
  co_return Status();
}

void Driver::raise_logged_doubt(Table& table, const Doubt& doubt) {
  if (doubt.kind == Doubt::Kind::kLogGap) return lose_log(table, doubt.reason);
  if (doubt.kind == Doubt::Kind::kTruncated && worker_.rules().on_truncate == model::OnTruncate::kStop)
    return stop_until_resync(table, doubt.reason);
  // The pass must read the new columns.
  if (doubt.kind == Doubt::Kind::kDefinition) next_catalog_ = {};
  raise_doubt(table, doubt);
}

Driver::Table* Driver::table_of(const SourceEvent& event) {
  const auto found = followers_.find(event.table->id);
  if (found == followers_.end()) return nullptr;
  Table* table = found->second;
  return table->following && event.position >= table->state.position ? table : nullptr;
}

// A partition's rows are written only once the table's marker lists it, so that its removal is noticed.
async::Task<Status> Driver::check_partition(Table& table, uint32_t partition) {
  if (table.drains_to || source_.has_partition(table.described, partition)) co_return Status();
  STROM_CO_TRY(co_await ask(&Source::await_visible));
  STROM_CO_TRY(co_await read_catalog());
  if (table.following && !table.drains_to && !source_.has_partition(table.described, partition))
    raise_logged_doubt(table, {Doubt::Kind::kTruncated, "a partition was removed from the source table"});
  co_return Status();
}

Status Driver::apply(Table& table, SourceEvent& event) {
  if (table.open_changes++ == 0) in_transaction_.push_back(&table);
  const Result<bool> applied = table.mirror.apply(table.state.count + table.open_changes, event);
  if (!applied.ok()) return absorb(table, applied.error());
  if (*applied) ++table.changes;
  return {};
}

void Driver::pass_boundary(const SourceEvent& event) {
  for (Table* table : in_transaction_) {
    STROM_CHECK(table->following || table->open_changes == 0, "a count advances only with its position");
    table->state.count = table->state.count + std::exchange(table->open_changes, 0);
  }
  if (!in_transaction_.empty()) last_change_ = worker_.loop().now();
  in_transaction_.clear();
  reached_ = std::max(reached_, event.position);
  if (event.commit_ms > 0) worker_.arrived_up_to(event.commit_ms);
}

}  // namespace strom::ingest::database
