// Visits the rows of a cursor as clients get them: unexpired, untagged and widened. Blocks: for workers.
#pragma once

#include "kv/store.h"
#include "kv/value_codec.h"

namespace strom::kv {

// Like StoreCursor::visit(), with `take(value)` as the visitor. Also returns the errors of `values`.
template <class Take>
Result<bool> visit_values(StoreCursor& cursor, ByteView prefix, ValueReader& values, const Take& take) {
  struct Visitor final : RowVisitor {
    Visitor(ValueReader& values, const Take& take) : values(values), take(take) {}
    bool visit(ByteView stored) override { return values.is_transparent() ? take(stored) : convert(stored); }
    [[gnu::noinline]] bool convert(ByteView stored) {
      const Result<std::optional<ByteView>> value = values.read(stored);
      if (value.ok()) return !*value || take(**value);
      status = value.error();
      return false;
    }

    ValueReader& values;
    const Take& take;
    Status status;
  } visitor(values, take);
  const bool stopped = STROM_TRY(cursor.visit(prefix, visitor));
  STROM_TRY(visitor.status);
  return stopped;
}

}  // namespace strom::kv
