// How an Index gets the entries of the rows that were written before its store was opened: from the changelog
// after its mark, or from a scan. Insertions commute, so puts go on meanwhile.
#include "base/logging.h"
#include "kv/index.h"

namespace strom::kv {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kIndexReplayBytes = 1 << 20;

IndexTurns& index_turns_of(const TabletSurroundings& around) {
  std::shared_ptr<IndexTurns>& turns = around.buffers.index_turns;
  if (turns == nullptr) turns = std::make_shared<IndexTurns>(around.loop);
  return *turns;
}

}  // namespace

Task<Result<IndexStep>> Index::step(StepKind kind, std::string from, IndexRanges ranges) {
  IndexTurns& turns = index_turns_of(site_.around);
  if (!co_await turns.begin(site_.scope.until_stopped())) co_return IndexStep{};
  Result<IndexStep> done = IndexStep{};
  if (is_working()) {
    auto work = [&, layout = layout_,
                 own_entries = kind != StepKind::kRows ? store_->cursor(CursorUse::kSweep) : nullptr,
                 own_rows =
                     kind != StepKind::kEntries ? site_.rows.cursor(CursorUse::kSweep) : nullptr]() mutable {
      const std::unique_ptr<StoreCursor> entries = std::move(own_entries);
      const std::unique_ptr<StoreCursor> rows = std::move(own_rows);
      if (kind == StepKind::kRows) return entries_of_rows(*rows, from, *layout);
      if (kind == StepKind::kEntries) return stored_entries(*entries, from);
      return stale_entries(*entries, *rows, from, *ranges, *layout);
    };
    done = co_await async::run_on(pool(), loop(), std::move(work));
  }
  turns.end();
  co_return done;
}

Task<Status> Index::fill() {
  if (!filled_) {
    const Offset from = store_->opened_at().applied;
    const Offset end = applied_;
    // A build costs less than the replay of more records than there are rows.
    bool replays = from > Offset(0) && from >= site_.log.start_offset() &&
                   end - from <= site_.mark.row_count.value_or(INT64_MAX);
    if (replays) replays = (co_await replay(end)).ok();
    if (!replays) STROM_CO_TRY(co_await build());
    if (!is_working()) co_return Status();
    if (from > Offset(0)) changes_ += end - from;
    filled_ = true;
    log_info("kv", "secondary index complete bucket={} table={} path={} source={}", site_.log.bucket(),
             site_.table->info()->path, directory_, replays ? "changelog" : "rows");
    STROM_CO_TRY(
        store_->apply({.memory = nullptr, .memory_bytes = 0, .changes = {}, .mark = current_mark()}));
    error_.clear();
    co_await flush();
  }
  if (maintained_) error_.clear();
  co_return Status();
}

Task<Status> Index::replay(Offset end) {
  for (Offset from = store_->opened_at().applied; from < end && is_working();) {
    const log::ReadRequest request{
        .from = from, .upper_bound = end, .max_bytes = kIndexReplayBytes, .check_crc = true};
    const auto read = STROM_CO_TRY(co_await site_.log.read(request));
    const std::shared_ptr<const Table> table = site_.table;
    auto work = [&, layout = layout_] { return entries_of_changelog(read.records.view(), *table, *layout); };
    BufferedPut entries = STROM_CO_TRY(co_await async::run_on(pool(), loop(), work));
    if (entries.mark.applied <= from)
      co_return make_error(ErrorCode::kLogOffsetOutOfRange, "the changelog has no batch at offset {}", from);
    from = entries.mark.applied;
    STROM_CO_TRY(co_await insert(std::move(entries)));
  }
  co_return Status();
}

// A row that no step sees was written during the build, and apply() has added its entry.
Task<Status> Index::build() {
  int64_t rows = 0;
  for (std::optional<std::string> from = ""; from && is_working();) {
    IndexStep done = STROM_CO_TRY(co_await step(StepKind::kRows, *std::move(from)));
    from = std::move(done.next);
    rows += static_cast<int64_t>(done.examined);
    built_rows_ += static_cast<int64_t>(done.examined);
    STROM_CO_TRY(co_await insert(std::move(done.entries)));
  }
  if (!site_.mark.row_count) rows_at_sweep_ = rows;
  co_return Status();
}

Task<Status> Index::insert(BufferedPut entries) {
  while (is_working()) {
    entries.mark = current_mark();
    const Status applied = store_->apply(entries);
    // This leaves flushes and compactions to the writers.
    if (store_->pressure() > 0 || !applied.ok()) co_await poll();
    if (applied.code() != ErrorCode::kStorageBackpressure) co_return applied;
  }
  co_return Status();
}

}  // namespace strom::kv
