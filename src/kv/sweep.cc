#include "kv/sweep.h"

#include "kv/pre_write_buffer.h"

namespace strom::kv {

Result<SweepStep> sweep_step(StoreCursor& cursor, ByteView from, const ValueCodec& values,
                             ExpiryCutoff cutoff) {
  constexpr size_t kStepRows = 4096;
  constexpr size_t kStepBytes = 1 << 20;
  ChangeCopier changes;
  std::optional<Buffer> next;
  format::RowConverter::Scratch scratch;
  Buffer widened;
  cursor.seek(from);
  for (size_t rows = 0, bytes = 0; STROM_TRY(cursor.next()); ++rows) {
    if (rows == kStepRows || bytes >= kStepBytes) {
      next.emplace(cursor.key().begin(), cursor.key().end());
      break;
    }
    const ByteView stored = cursor.value();
    bytes += cursor.key().size() + stored.size();
    const std::optional<ByteView> plain = STROM_TRY(values.unexpired(stored, cutoff));
    if (!plain) {
      changes.remove(cursor.key());
      continue;
    }
    widened.clear();
    append(widened, stored.first(stored.size() - plain->size()));  // the tag stays
    if (STROM_TRY(values.widen(*plain, scratch, widened))) changes.put(cursor.key(), ByteView(widened));
  }
  return SweepStep{std::move(changes).finish({}), std::move(next)};
}

}  // namespace strom::kv
