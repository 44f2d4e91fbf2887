// KeySet: an exact set of primary keys that is probed with whole columns. A Bloom filter spares most absent
// keys the hash table. Const calls are thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "columnar/batch.h"

namespace strom::columnar {

// The values of one key column, in one of the two vectors. Booleans, integers, dates and timestamps are
// integers, in the unit of their Arrow type. Strings, binary values and the 16 bytes of decimals are bytes.
struct KeyValues {
  std::vector<int64_t> integers;
  std::vector<std::string_view> bytes;

  // Appends signed integers of `width` bytes: those at the positions in `selection`, or else the first ones.
  void append_integers(const void* values, size_t width, const uint32_t* selection, size_t count);
};

// Inclusive bounds of one key column, as value_at() returns values. A null bound is open.
struct KeyBounds {
  format::Value min;
  format::Value max;
};

class KeySet {
 public:
  explicit KeySet(SchemaPtr schema);

  // `keys` starts with the columns of the schema, and may repeat keys. kCorruptRecord for another type or a
  // null, and for types that KeyValues does not list.
  Status add(const Batch& keys);
  // Call it once, after the last add() and before any probe.
  void build_index();
  // It includes the index, also before that is built.
  size_t memory_bytes() const;

  // Clears `absent[row]` for each row in [first, end) whose key is in the set. `rows` has one entry per
  // column.
  void probe(std::span<const KeyValues> rows, size_t first, size_t end, bool* absent) const;
  // False only if no key is within the bounds of all columns. `bounds` has one entry per column.
  bool may_intersect(std::span<const KeyBounds> bounds) const;

 private:
  // The slot that holds the key, or the empty one at which its search ends.
  size_t find_slot(std::span<const KeyValues> rows, size_t row, uint64_t hash) const;

  SchemaPtr schema_;
  std::vector<KeyValues> columns_;
  std::vector<std::shared_ptr<arrow::Array>> arrays_;  // They own the bytes in `columns_`.
  size_t size_ = 0;
  size_t value_bytes_ = 0;
  std::vector<uint64_t> filter_;
  int filter_shift_ = 0;         // A hash's highest bits are its position in `filter_`.
  std::vector<uint32_t> slots_;  // Each holds a key's row plus one, or 0.
};

}  // namespace strom::columnar
