// The Debezium events that a Feed cannot map one by one: key changes, and those of a table without a key.
#include "ingest/topic/feed.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

bool may_have_large_values(const Columns& columns) {
  return std::ranges::any_of(columns.schema().columns(), [](const model::Column& column) {
    using enum model::TypeRoot;
    const model::TypeRoot root = column.type.root;
    return root == kString || root == kChar || root == kBytes || root == kBinary || column.type.is_nested();
  });
}

}  // namespace

// A table that loses its key stops instead, since its rows would become stale. A truncation never has a key.
bool Feed::skips_keyless(const Message& message) {
  std::optional<int64_t>& skipped = sink_->state().keyless_records;
  const bool has_table = sink_->columns().size() > 0;
  if (context_.keeps_dead_letters || (has_table && !skipped)) return false;
  const std::optional<DebeziumEvent> event = mapper_.event(message, sink_->columns());
  if (!event || event->has_key || (event->operation == "t" && (has_table || !skipped))) return false;
  skipped = skipped.value_or(0) + 1;
  sink_->add(message, {});
  return true;
}

Task<Status> Feed::keep_old_row(const Message& message, const DebeziumEvent& deletion) {
  const std::string id = *key_change_id(report_.source, deletion);
  const bool seen = context_.old_rows.find(id) != nullptr;
  // Debezium repeats events after a restart. Without an LSN, this may also be another change of the same
  // keys.
  if (seen && deletion.lsn) co_return Status();
  std::optional<OldRow> row;
  if (!seen && !sink_->replays(message) && may_have_large_values(sink_->columns()))
    row = STROM_CO_TRY(co_await sink_->current_row(*deletion.key));
  context_.old_rows.put(id, std::move(row), deletion.lsn);
  co_return Status();
}

// Holds the partition instead if the record must wait for another one.
Task<Result<Change>> Feed::map_key_change(const Message& message) {
  const Columns& columns = sink_->columns();
  const std::optional<DebeziumEvent> event = mapper_.event(message, columns);
  if (!event) co_return mapper_.map(message, columns);
  const std::optional<std::string> id = key_change_id(report_.source, *event);
  if (id && event->operation == "d") STROM_CO_TRY(co_await keep_old_row(message, *event));
  if (event->operation != "c" || event->omitted.empty()) co_return mapper_.map(message, columns);
  if (sink_->replays(message)) {
    context_.old_rows.note_forgotten(event->lsn);
    sink_->note_key_change(message, *event);
    co_return mapper_.map(message, columns, {.repeated = true});
  }

  const std::optional<OldRow>* kept = id ? context_.old_rows.find(*id) : nullptr;
  if (kept == nullptr && !stops_waiting_ && sink_->state().partitions.size() > 1) {
    held_.hold(message.partition, event->lsn.value_or(message.timestamp_ms));
    co_return Change();
  }
  if (!id) co_return mapper_.map(message, columns);
  std::optional<OldRow> row = kept != nullptr ? *kept : std::nullopt;
  if (!row) context_.old_rows.note_forgotten(event->lsn);
  if (sink_->may_repeat(message, *event) && context_.old_rows.may_have_forgotten(*event->lsn)) row.reset();
  if (STROM_CO_TRY(co_await sink_->current_row(*event->key)))
    co_return mapper_.map(message, columns, {.repeated = true});
  if (!row && event->other_key) row = STROM_CO_TRY(co_await sink_->deleted_row(message, *event));
  Result<Change> change = mapper_.map(message, columns, {.old_row = row ? &*row : nullptr});
  if (change.ok() && change->kind == Change::Kind::kWrite) {
    change->uses_old_row = true;
    sink_->note_key_change(message, *event);
    if (!event->lsn) context_.old_rows.erase(*id);
  }
  co_return change;
}

// Whether each partition that is not held was read up to where it ended a while after this record was
// written.
bool Feed::has_read_past(const Message& message) const {
  constexpr int64_t kProducerDelayMs = 3000;
  const auto written = std::ranges::find_if(
      goals_, [&](const Goal& goal) { return goal.partitions[message.partition].end > message.offset; });
  const auto later = std::find_if(written, goals_.end(), [&](const Goal& goal) {
    return goal.time_ms >= written->time_ms + kProducerDelayMs;
  });
  if (later == goals_.end()) return false;
  for (size_t i = 0; i < later->partitions.size(); ++i) {
    if (!held_.holds(static_cast<int32_t>(i)) && sink_->state().partitions[i].next < later->partitions[i].end)
      return false;
  }
  return true;
}

}  // namespace strom::ingest::topic
