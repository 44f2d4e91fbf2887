#include "kv/store.h"

#include <algorithm>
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

void RowBatch::start(const Request& request) {
  count_ = bytes_ = copied_ = 0;
  max_rows_ = std::min(request.rows, kMaxRows);
  max_bytes_ = request.bytes;
}

bool RowBatch::add_transient(ByteView key, ByteView value) {
  if (copied_ + key.size() + value.size() > kCopyBytes) {
    add(key, value);
    return false;
  }
  if (copies_ == nullptr) copies_ = std::make_unique_for_overwrite<uint8_t[]>(kCopyBytes);
  uint8_t* copy = copies_.get() + copied_;
  std::ranges::copy(value, std::ranges::copy(key, copy).out);
  copied_ += key.size() + value.size();
  return add({copy, key.size()}, {copy + key.size(), value.size()});
}

Result<bool> StoreCursor::next_batch(const RowBatch::Request& request, RowBatch& batch) {
  batch.start(request);
  while (STROM_TRY(next()) && as_text(key()).starts_with(as_text(request.prefix))) {
    if (!batch.add_transient(key(), value())) return true;
  }
  return false;
}

}  // namespace strom::kv
