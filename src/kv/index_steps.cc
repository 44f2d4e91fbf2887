#include "kv/index_steps.h"

#include <algorithm>

#include "kv/changelog.h"
#include "kv/pre_write_buffer.h"

namespace strom::kv {
namespace {

constexpr size_t kIndexStepKeys = 4096;
constexpr size_t kIndexStepBytes = 1 << 20;
constexpr size_t kIndexStepRowChecks = 512;

// Calls `take(entries)` for each of the next keys of the cursor.
template <class Take>
Result<IndexStep> step_through(StoreCursor& cursor, std::string_view from, const Take& take) {
  IndexStep step{};
  ChangeCopier entries;
  cursor.seek(as_bytes(from));
  for (size_t bytes = 0; STROM_TRY(cursor.next()); ++step.examined) {
    if (step.examined == kIndexStepKeys || bytes >= kIndexStepBytes) {
      step.next = to_string(cursor.key());
      break;
    }
    bytes += cursor.key().size() + cursor.value().size();
    STROM_TRY(take(entries));
  }
  step.entries = std::move(entries).finish({});
  return step;
}

}  // namespace

Result<IndexStep> entries_of_rows(StoreCursor& rows, std::string_view from, const IndexLayout& layout) {
  Buffer entry;
  return step_through(rows, from, [&](ChangeCopier& entries) -> Status {
    if (STROM_TRY(layout.entry_of(rows.key(), rows.value(), entry))) entries.put(ByteView(entry), ByteView());
    return {};
  });
}

Result<IndexStep> stored_entries(StoreCursor& entries, std::string_view from) {
  return step_through(entries, from, [&](ChangeCopier& copies) -> Status {
    copies.put(entries.key(), ByteView());
    return {};
  });
}

Result<IndexStep> stale_entries(StoreCursor& entries, StoreCursor& rows, std::string_view from,
                                const std::vector<IndexRange>& ranges, const IndexLayout& layout) {
  IndexStep step{};
  ChangeCopier stale;
  Buffer current;
  for (const IndexRange& range : ranges) {
    if (step.next) break;
    if (range.ends_before(from)) continue;
    entries.seek(as_bytes(std::max<std::string_view>(range.first, from)));
    while (STROM_TRY(entries.next()) && !range.ends_before(as_text(entries.key()))) {
      if (step.examined == kIndexStepRowChecks) {
        step.next = to_string(entries.key());
        break;
      }
      ++step.examined;
      const ByteView key = layout.key_in(entries.key());
      const bool is_indexed =
          STROM_TRY(find_stored_key(rows, key)) && STROM_TRY(layout.entry_of(key, rows.value(), current));
      if (!is_indexed || as_text(current) != as_text(entries.key())) stale.put(entries.key(), ByteView());
    }
  }
  step.entries = std::move(stale).finish({});
  return step;
}

Result<BufferedPut> entries_of_changelog(ByteView records, const Table& table, const IndexLayout& layout) {
  ChangeCopier entries;
  StateMark end;
  Buffer entry;
  format::LogBatchIterator batches(records, format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    const format::LogBatchView batch = batches.batch();
    if (batch.header().is_empty() && batch.append_only())
      return make_error(ErrorCode::kCorruptRecord, "the changelog lacks changes before {}",
                        batch.next_offset());
    for (const StateChange& change : STROM_TRY(read_changes(batch, *table.rows(), table.keys()))) {
      if (change.value && STROM_TRY(layout.entry_of_plain(change.key, *change.value, entry)))
        entries.put(ByteView(entry), ByteView());
    }
    end.applied = batch.next_offset();
  }
  return std::move(entries).finish(end);
}

}  // namespace strom::kv
