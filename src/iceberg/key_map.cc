#include "iceberg/key_map.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace strom::iceberg {
namespace {

uint32_t hash_of_key(std::string_view key) {
  return static_cast<uint32_t>(std::hash<std::string_view>{}(key));
}

}  // namespace

void KeyMap::add(columnar::Keys keys, int64_t value) {
  const columnar::Keys& stored = storage_.emplace_back(std::move(keys));
  reserve(entries_.size() + stored.size());
  for (size_t row = stored.size(); row-- > 0;) {
    const uint32_t hash = hash_of_key(stored[row]);
    Slot& slot = slots_[slot_of(stored[row], hash)];
    if (slot.entry == 0) {
      entries_.push_back({stored[row], value});
      slot = {hash, static_cast<uint32_t>(entries_.size())};
    } else {
      entries_[slot.entry - 1].value = std::max(entries_[slot.entry - 1].value, value);
    }
  }
}

int64_t KeyMap::find(std::string_view key) const {
  const Slot& slot = slots_[slot_of(key, hash_of_key(key))];
  return slot.entry == 0 ? INT64_MIN : entries_[slot.entry - 1].value;
}

size_t KeyMap::slot_of(std::string_view key, uint32_t hash) const {
  for (size_t index = hash;; ++index) {
    index &= slots_.size() - 1;
    const Slot& slot = slots_[index];
    if (slot.entry == 0 || (slot.hash == hash && entries_[slot.entry - 1].key == key)) return index;
  }
}

void KeyMap::reserve(size_t entries) {
  if (entries * 2 <= slots_.size()) return;
  for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(std::bit_ceil(entries * 2)))) {
    if (slot.entry != 0) slots_[slot_of(entries_[slot.entry - 1].key, slot.hash)] = slot;
  }
}

}  // namespace strom::iceberg
