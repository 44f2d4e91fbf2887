// KeyMap: a hash table from row keys to numbers, for probing stored rows against changed or deleted keys. One
// thread while it is filled, then any.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "columnar/keys.h"

namespace strom::iceberg {

class KeyMap {
 public:
  // Maps each key to `value` unless it is there with a greater one.
  void add(columnar::Keys keys, int64_t value);
  // INT64_MIN if the key is absent.
  int64_t find(std::string_view key) const;

 private:
  struct Entry {
    std::string_view key;
    int64_t value = 0;
  };
  struct Slot {
    uint32_t hash = 0;
    uint32_t entry = 0;  // index + 1; 0 if the slot is free
  };
  size_t slot_of(std::string_view key, uint32_t hash) const;
  void reserve(size_t entries);

  std::vector<columnar::Keys> storage_;
  std::vector<Entry> entries_;
  std::vector<Slot> slots_{2};  // a power of two, at most half full; linear probing
};

}  // namespace strom::iceberg
