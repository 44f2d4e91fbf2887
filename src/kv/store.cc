#include "kv/store.h"

#include <cstring>

namespace strom::kv {

StoredValues copy_values(std::span<const std::optional<ByteView>> values) {
  size_t bytes = 0;
  for (const auto& value : values) bytes += value ? value->size() : 0;
  const SharedBuffer memory(bytes);
  const Slice all(memory);
  StoredValues copies(values.size());
  size_t at = 0;
  for (size_t i = 0; i < values.size(); ++i) {
    if (!values[i]) continue;
    if (!values[i]->empty()) std::memcpy(memory.data() + at, values[i]->data(), values[i]->size());
    copies[i] = all.sub(at, values[i]->size());
    at += values[i]->size();
  }
  return copies;
}

Result<bool> StoreCursor::visit(ByteView prefix, RowVisitor& visitor) {
  while (STROM_TRY(next()) && as_text(key()).starts_with(as_text(prefix))) {
    if (!visitor.visit(value())) return true;
  }
  return false;
}

}  // namespace strom::kv
