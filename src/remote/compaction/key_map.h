// KeyMap: the latest offset of each record key, within a memory budget. Keys are represented by their 128-bit
// SipHash-2-4 under a secret of this map, so a producer cannot construct two keys that collide. Pure; one
// thread at a time. Upstream counterpart: Kafka's SkimpyOffsetMap.
#pragma once

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/siphash.h"
#include "model/ids.h"

namespace strom::remote {

class KeyMap {
 public:
  struct Config {
    size_t max_bytes = 0;
    int64_t max_keys = 0;  // an upper bound of the distinct keys, so that a small log gets a small map
    Hash128 secret = {};
  };
  // Any budget has room for at least one key.
  explicit KeyMap(const Config& config);

  // Offsets must not be negative, and must increase. Returns false, and changes nothing, if the key is new
  // and the map is full.
  bool put(ByteView key, model::Offset offset);
  std::optional<model::Offset> find(ByteView key) const;

  size_t size() const { return size_; }
  size_t bytes() const { return capacity_ * sizeof(Slot); }

 private:
  struct Slot {
    Hash128 hash;
    int64_t next_offset;  // 0: the slot is free
  };
  struct Free {
    void operator()(Slot* slots) const { std::free(slots); }
  };
  // Returns the slot that has this hash, or the free one where it belongs.
  Slot& slot_of(const Hash128& hash) const;

  Hash128 secret_;
  size_t capacity_;
  size_t size_ = 0;
  std::unique_ptr<Slot[], Free> slots_;
};

}  // namespace strom::remote
