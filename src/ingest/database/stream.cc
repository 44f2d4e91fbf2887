#include "ingest/database/stream.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kBatchBytes = 1 << 20;
constexpr Millis kJoinInterval{10'000};

}  // namespace

// Tables that are copied or admitted together join together, so that the log is replayed once.
bool Stream::must_start(bool copying, bool is_awaited) const {
  const auto any = [this](auto condition) { return std::ranges::any_of(tables_, condition); };
  if (!tables_.has_history) return false;
  const bool is_recent = started_ && worker_.loop().now() < *started_ + kJoinInterval;
  // A sync may name a table that is copied already.
  if (is_awaited && !is_recent && any([](const Table& table) { return table.stage == Stage::kJoining; }))
    return true;
  if (!started_)
    return !copying || any([](const Table& table) { return table.active() && table.state.is_consistent(); });
  if (is_recent && any([](const Table& table) { return table.stage == Stage::kHeld; })) return false;
  // A table that has had readers does not wait for the copy of another.
  return any([copying](const Table& table) {
    return table.stage == Stage::kJoining && (!copying || table.admitted || table.state.unverified.resynced);
  });
}

async::Task<Result<LogPosition>> Stream::start() {
  // A bucket that has a change refuses copied rows, so the end of a copy must be durable first.
  STROM_CO_TRY(co_await checkpointer_.store());
  const LogPosition log_end = STROM_CO_TRY(co_await tables_.ask(&Source::current_position));
  followers_.clear();
  in_transaction_.clear();
  LogPosition from = log_end;
  for (Table& table : tables_) {
    tables_.apply(table, event::Left{});
    if (table.stage != Stage::kJoining) continue;
    STROM_CHECK(table.saved.phase == Phase::kCopied, "a copy is stored before the first change");
    STROM_CHECK(table.mirror.is_open(), "a following table has a writer, which checkpoints fsync");
    tables_.apply(table, event::Joined{});
    table.mirror.rewind();
    followers_[table.state.id] = &table;
    from = std::min(from, table.state.position);
  }
  tables_.reached = from;
  Status started = co_await tables_.ask(&Source::start_stream, from);
  const auto is_later = [from](const auto& entry) { return entry.second->state.position > from; };
  if (started.code() == kHistoryLost && std::ranges::any_of(followers_, is_later)) {
    // The source may still have the log of the other tables, which the next run finds out.
    for (const auto& entry : followers_) {
      if (!is_later(entry))
        tables_.apply(*entry.second, event::Broke{started.error().message, started.cause()});
    }
    co_return Error{client::kSourceMustReplay, started.error().message};
  }
  STROM_CO_TRY(started);
  started_ = worker_.loop().now();
  co_return log_end;
}

async::Task<Result<size_t>> Stream::read(Millis wait, bool is_last) {
  std::vector<SourceEvent> events =
      STROM_CO_TRY(co_await tables_.ask(&Source::next_events, wait, kBatchBytes));
  catalog_is_fresh_ = false;
  for (SourceEvent& event : events) {
    if (!event.renames.empty() && event.table) STROM_CO_TRY(co_await follow_renames(event));
    if (event.kind == SourceEvent::Kind::kBoundary) {
      pass_boundary(event);
      if (is_last) break;
    } else if (event.kind == SourceEvent::Kind::kBreak || event.kind == SourceEvent::Kind::kDoubt) {
      STROM_CO_TRY(co_await take_unlogged_change(event));
    } else if (Table* table = table_of(event)) {
      if (event.partition != 0) STROM_CO_TRY(co_await check_partition(*table, event.partition));
      if (!table->mirror.has_adopted(*event.table)) STROM_CO_TRY(co_await adopt(*table, event.table));
      if (table->following() && table->mirror.lacks_label(event))
        STROM_CO_TRY(co_await learn_labels(*table, event));
      if (table->following() && table->mirror.outgrows_types(event))
        STROM_CO_TRY(tables_.absorb(*table, co_await table->mirror.properties().store()));
      if (table->mirror.writer().full())
        STROM_CO_TRY(
            tables_.absorb(*table, co_await table->mirror.writer().wait_for_room(worker_.deadline())));
      if (table->following()) STROM_CO_TRY(write(*table, event));
    }
  }
  co_return events.size();
}

async::Task<Status> Stream::take_unlogged_change(const SourceEvent& event) {
  const bool breaks = event.kind == SourceEvent::Kind::kBreak;
  // The table may have been dropped or replaced since, which makes the change irrelevant.
  if (breaks && event.table && table_of(event) != nullptr) STROM_CO_TRY(co_await catalog_.read());
  const auto [first, last] =
      event.table ? followers_.equal_range(event.table->id) : std::pair(followers_.begin(), followers_.end());
  for (auto follower = first; follower != last; ++follower) {
    Table& table = *follower->second;
    if (!table.following() || event.position < table.state.position) continue;
    if (table.drains_to &&
        (breaks || (event.doubt != Doubt::Kind::kCascade && event.doubt != Doubt::Kind::kUnlogged &&
                    event.doubt != Doubt::Kind::kIgnoredChange))) {
      tables_.apply(table, event::Drains{0});
    } else if (breaks) {
      tables_.apply(table, event::Broke{event.reason});
    } else {
      raise_logged_doubt(table, {event.doubt, event.reason, event.partition});
    }
  }
  co_return Status();
}

void Stream::raise_logged_doubt(Table& table, const Doubt& doubt) {
  if (doubt.kind == Doubt::Kind::kLogGap) return tables_.apply(table, event::LostLog{doubt.reason});
  if (doubt.kind == Doubt::Kind::kTruncated && worker_.rules().on_truncate == model::OnTruncate::kStop)
    return tables_.apply(table, event::Broke{doubt.reason});
  // The pass must read the new columns.
  tables_.agenda.catalog_before_repair =
      tables_.agenda.catalog_before_repair || doubt.kind != Doubt::Kind::kCascade;
  if (doubt.kind == Doubt::Kind::kDefinition) tables_.agenda.catalog = {};
  tables_.doubt(table, doubt);
}

Table* Stream::table_of(const SourceEvent& event) {
  const auto found = followers_.find(event.table->id);
  if (found == followers_.end()) return nullptr;
  Table* table = found->second;
  return table->following() && event.position >= table->state.position ? table : nullptr;
}

// A partition's rows are written only once the table's marker lists it, so that its removal is noticed.
async::Task<Status> Stream::check_partition(Table& table, uint32_t partition) {
  if (table.drains_to || tables_.source.has_partition(table.described, partition)) co_return Status();
  STROM_CO_TRY(co_await tables_.ask(&Source::await_visible));
  STROM_CO_TRY(co_await catalog_.read());
  if (table.following() && !table.drains_to && !tables_.source.has_partition(table.described, partition))
    raise_logged_doubt(table, {Doubt::Kind::kTruncated, "a partition was removed from the source table"});
  co_return Status();
}

Status Stream::write(Table& table, SourceEvent& event) {
  if (table.open_changes++ == 0) in_transaction_.push_back(&table);
  table.state.exact_at = std::max(table.state.exact_at, event.read_before);
  const Result<bool> applied = table.mirror.apply(table.state.count + table.open_changes, event);
  if (!applied.ok()) return tables_.absorb(table, applied.error());
  if (*applied) ++table.changes;
  return {};
}

void Stream::pass_boundary(const SourceEvent& event) {
  for (Table* table : in_transaction_) {
    STROM_CHECK(table->following() || table->open_changes == 0, "a count advances only with its position");
    table->state.count = table->state.count + std::exchange(table->open_changes, 0);
    // A key that is inserted again in another bucket may be missing until a cut covers both changes.
    if (table->following() && !table->mirror.properties().has_respelled_keys())
      table->mirror.writer().end_transaction();
  }
  const bool has_changes = !in_transaction_.empty();
  if (has_changes) last_change_ = worker_.loop().now();
  in_transaction_.clear();
  tables_.reached = std::max(tables_.reached, event.position);
  if (event.commit_ms > 0) worker_.arrived_up_to(event.commit_ms);
  cuts_.tend(has_changes);
}

// Reads the catalog, unless this has done so since the present batch arrived.
async::Task<Status> Stream::refresh_catalog() {
  if (std::exchange(catalog_is_fresh_, true)) co_return Status();
  STROM_CO_TRY(co_await tables_.ask(&Source::await_visible));
  co_return co_await catalog_.read();
}

async::Task<Status> Stream::follow_renames(const SourceEvent& event) {
  STROM_CO_TRY(co_await refresh_catalog());
  if (Table* table = table_of(event); table != nullptr && table->columns.awaits_renames) {
    table->state.columns.links.rename(event.renames, table->mirror.schema());
    table->mirror.rewind();
  }
  co_return Status();
}

// Only the catalog knows the place of a new label among the others.
async::Task<Status> Stream::learn_labels(Table& table, const SourceEvent& event) {
  if (table.drains_to) co_return Status();
  STROM_CO_TRY(co_await refresh_catalog());
  if (table.following() && !table.mirror.has_adopted(*event.table))
    STROM_CO_TRY(co_await adopt(table, event.table));
  co_return Status();
}

// Afterwards the mirror has adopted the definition, or the table has left the stream.
async::Task<Status> Stream::adopt(Table& table, std::shared_ptr<const SourceTable> definition) {
  const SourceTable& catalog = table.columns.catalog;
  ColumnState& columns = table.state.columns;
  // Even with the same names, an excluded column may have taken the place of another.
  if (!table.drains_to && (!same_columns(*definition, catalog) || !columns.exclusions.empty() ||
                           tables_.excluded.columns().may_hide(table.state.name)))
    STROM_CO_TRY(co_await refresh_catalog());
  if (!table.drains_to && columns.exclusions.notice(*definition, catalog, worker_.rules())) {
    tables_.excluded.columns().learn(catalog.name, catalog.id, columns.exclusions);
    STROM_CO_TRY(co_await catalog_.read());
  }
  if (table.following() && !table.drains_to && table.columns.awaits_renames &&
      same_columns(*definition, catalog))
    STROM_CO_TRY(co_await columns_.alter(table));
  if (table.following()) columns_.adopt(table, std::move(definition));
  co_return Status();
}

}  // namespace strom::ingest::database
