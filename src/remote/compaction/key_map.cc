#include "remote/compaction/key_map.h"

#include <algorithm>
#include <bit>

#include "base/check.h"
#include "base/endian.h"

namespace strom::remote {

namespace {

struct SipState {
  uint64_t v0, v1, v2, v3;

  void mix(int rounds) {
    for (int i = 0; i < rounds; ++i) {
      v0 += v1;
      v2 += v3;
      v1 = std::rotl(v1, 13) ^ v0;
      v3 = std::rotl(v3, 16) ^ v2;
      v0 = std::rotl(v0, 32) + v3;
      v2 += v1;
      v1 = std::rotl(v1, 17) ^ v2;
      v3 = std::rotl(v3, 21) ^ v0;
      v2 = std::rotl(v2, 32);
    }
  }
  void absorb(uint64_t word) {
    v3 ^= word;
    mix(2);
    v0 ^= word;
  }
  uint64_t squeeze() {
    mix(4);
    return v0 ^ v1 ^ v2 ^ v3;
  }
};

// Linear probing stays short while a fifth of the slots is free.
size_t max_keys_in(size_t slots) { return slots * 4 / 5; }

}  // namespace

Hash128 siphash128(const Hash128& secret, ByteView bytes) {
  SipState state{secret[0] ^ 0x736f6d6570736575, secret[1] ^ 0x646f72616e646f6d ^ 0xee,
                 secret[0] ^ 0x6c7967656e657261, secret[1] ^ 0x7465646279746573};
  uint64_t last = uint64_t{bytes.size()} << 56;
  for (; bytes.size() >= 8; bytes = bytes.subspan(8)) state.absorb(load_le<uint64_t>(bytes.data()));
  for (size_t i = 0; i < bytes.size(); ++i) last |= uint64_t{bytes[i]} << (8 * i);
  state.absorb(last);
  state.v2 ^= 0xee;
  const uint64_t first = state.squeeze();
  state.v1 ^= 0xdd;
  return {first, state.squeeze()};
}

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
