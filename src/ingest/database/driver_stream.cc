// The driver's work on the stream: counting each table's changes, and handing them to its mirror.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kBatchBytes = 1 << 20;
// After a small batch the driver lets events accumulate, which saves system calls and thread switches.
constexpr size_t kSmallBatchEvents = 500;
constexpr Millis kAccumulationPause{10};

}  // namespace

bool Driver::has_joining_table() const {
  return std::ranges::any_of(tables_, [](const Table& table) {
    return table.active() && table.state.phase == Phase::kCopied && !table.following;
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
    if (!table.active() || table.state.phase != Phase::kCopied) continue;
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
  co_return Status();
}

async::Task<Status> Driver::stream_some(Millis wait) {
  std::vector<SourceEvent> events = STROM_CO_TRY(co_await ask(&Source::next_events, wait, kBatchBytes));
  if (events.empty() && !probe_) worker_.arrived_up_to(worker_.wall_ms());
  for (SourceEvent& event : events) {
    if (event.kind == SourceEvent::Kind::kBoundary) {
      pass_boundary(event);
    } else if (event.kind == SourceEvent::Kind::kBreak) {
      for (const auto& [id, table] : followers_) {
        if (table->following && event.position >= table->state.position &&
            (!event.table || event.table->id == id))
          stop_until_resync(*table, event.reason);
      }
    } else if (Table* table = table_of(event)) {
      if (event.partition != 0) STROM_CO_TRY(co_await check_partition(*table, event.partition));
      if (!table->mirror.has_adopted(*event.table)) STROM_CO_TRY(co_await adopt(*table, event.table));
      if (table->mirror.writer().full())
        STROM_CO_TRY(absorb(*table, co_await table->mirror.writer().wait_for_room(worker_.deadline())));
      if (table->following) STROM_CO_TRY(apply(*table, event));
    }
  }
  if (wait > Millis(0) && !probe_ && !events.empty() && events.size() < kSmallBatchEvents)
    co_await worker_.pause(kAccumulationPause);
  co_return Status();
}

Driver::Table* Driver::table_of(const SourceEvent& event) {
  const auto found = followers_.find(event.table->id);
  if (found == followers_.end()) return nullptr;
  Table* table = found->second;
  return table->following && event.position >= table->state.position ? table : nullptr;
}

// A partition's rows are written only once the table's marker lists it, so that its removal is noticed.
async::Task<Status> Driver::check_partition(Table& table, uint32_t partition) {
  if (source_.has_partition(table.described, partition)) co_return Status();
  STROM_CO_TRY(co_await ask(&Source::await_visible));
  STROM_CO_TRY(co_await read_catalog());
  if (!source_.has_partition(table.described, partition))
    stop_until_resync(table, "a partition was removed from the source table");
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
  in_transaction_.clear();
  reached_ = std::max(reached_, event.position);
  if (event.commit_ms > 0) worker_.arrived_up_to(event.commit_ms);
}

}  // namespace strom::ingest::database
