#include "remote/compaction/key_map.h"

#include <algorithm>

#include "base/check.h"

namespace strom::remote {

namespace {

// Linear probing stays short while a fifth of the slots is free.
size_t max_keys_in(size_t slots) { return slots * 4 / 5; }

}  // namespace

// With calloc, the pages that no key reaches take no memory.
KeyMap::KeyMap(const Config& config) : secret_(config.secret) {
  const size_t affordable = config.max_bytes / sizeof(Slot);
  const size_t keys = std::min(static_cast<size_t>(config.max_keys), affordable);
  capacity_ = std::max<size_t>(std::min(2 * keys, affordable), 2);
  slots_.reset(static_cast<Slot*>(std::calloc(capacity_, sizeof(Slot))));
  STROM_CHECK(slots_ != nullptr, "failed to allocate {} bytes for a key map", bytes());
}

KeyMap::Slot& KeyMap::slot_of(const Hash128& hash) const {
  size_t index = hash[0] % capacity_;
  while (slots_[index].next_offset != 0 && slots_[index].hash != hash)
    index = index + 1 == capacity_ ? 0 : index + 1;
  return slots_[index];
}

bool KeyMap::put(ByteView key, model::Offset offset) {
  const Hash128 hash = siphash128(secret_, key);
  Slot& slot = slot_of(hash);
  STROM_CHECK(offset.value >= slot.next_offset, "offset {} follows offset {}", offset, slot.next_offset - 1);
  if (slot.next_offset == 0) {
    if (size_ == max_keys_in(capacity_)) return false;
    ++size_;
  }
  slot = {hash, offset.value + 1};
  return true;
}

std::optional<model::Offset> KeyMap::find(ByteView key) const {
  if (size_ == 0) return std::nullopt;
  const Slot& slot = slot_of(siphash128(secret_, key));
  return slot.next_offset == 0 ? std::nullopt : std::optional(model::Offset(slot.next_offset - 1));
}

}  // namespace strom::remote
