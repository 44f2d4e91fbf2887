// MemTable: what was applied to a store and is in none of its files yet. The rows stay where the puts left
// them; it keeps where each lies, in runs that are ordered by the keys, as files are, so that a flush and a
// cursor only merge them. Pure. Any thread once it is written to no more; runs at any time.
//
//   puts   [d a c]  [b a]  [e]      runs   [a b c d]  [e]       of two changes of a key the newer one stays
#pragma once

#include <atomic>
#include <compare>
#include <memory>
#include <optional>
#include <vector>

#include "kv/key_filter.h"
#include "kv/store.h"

namespace strom::kv {

// Where a change lies. The beginnings of two keys mostly say which comes first, without a look at the keys.
struct PlacedChange {
  static constexpr uint32_t kRemoved = UINT32_MAX;

  uint64_t beginning;   // the first bytes of the key as a number, with zeros behind a shorter key
  const uint8_t* data;  // the key, and behind it the value
  uint32_t key_size;
  uint32_t value_size;  // or kRemoved

  ByteView key() const { return {data, key_size}; }
  std::optional<ByteView> value() const {
    return value_size == kRemoved ? std::nullopt : std::optional(ByteView(data + key_size, value_size));
  }
  static uint64_t beginning_of(ByteView key);
  // To compare others with.
  static PlacedChange of_key(ByteView key) {
    return {beginning_of(key), key.data(), static_cast<uint32_t>(key.size()), kRemoved};
  }
  // By the bytes of the keys.
  std::strong_ordering operator<=>(const PlacedChange& other) const;
  bool operator==(const PlacedChange& other) const { return *this <=> other == 0; }
};

// Bytes of all tables that this is shared by.
using SharedCount = std::shared_ptr<std::atomic<size_t>>;

// Changes in the order of their keys, each key once. Never changed.
class Run {
 public:
  using Memory = std::vector<std::shared_ptr<const void>>;

  // `bytes`: of the memory that the changes look into. Counted in `count` as long as the run is there.
  Run(std::vector<PlacedChange> changes, Memory memory, size_t bytes, SharedCount count);
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run() { *count_ -= bytes_; }

  const std::vector<PlacedChange>& changes() const { return changes_; }
  size_t bytes() const { return bytes_; }
  static std::shared_ptr<const Run> merge(const Run& older, const Run& newer);

 private:
  std::vector<PlacedChange> changes_;
  Memory memory_;
  size_t data_bytes_;
  size_t bytes_;  // all together
  SharedCount count_;
};

using Runs = std::vector<std::shared_ptr<const Run>>;

class MemTable {
 public:
  explicit MemTable(SharedCount count) : count_(std::move(count)) {}

  // Keeps the memory of the put.
  void add(const BufferedPut& put);
  // The newest change of the key; null: there is none here.
  const PlacedChange* find(const HashedKey& key) const;

  // Oldest first.
  const Runs& runs() const { return runs_; }
  bool empty() const { return runs_.empty(); }
  size_t bytes() const { return bytes_; }

 private:
  std::shared_ptr<const Run> make_run(const BufferedPut& put);
  const uint8_t* copy(const StoreChange& change);

  SharedCount count_;
  Runs runs_;
  size_t bytes_ = 0;
  KeyFilter keys_;
  // Of puts that are too small to keep the memory of each.
  std::shared_ptr<uint8_t[]> shared_;
  MutableBytes free_;  // of it
};

// Steps through several runs as if they were one. What it gives is valid as long as the runs are.
class RunsCursor {
 public:
  // Oldest first.
  explicit RunsCursor(Runs runs) : runs_(std::move(runs)) { seek({}); }

  // To the first key that is not before `key`.
  void seek(ByteView key);
  void next();
  // The newest change of the last key before `key`, or null. It does not move the cursor.
  const PlacedChange* last_before(ByteView key) const;
  // Null behind the last.
  const PlacedChange* at() const { return chosen_ < heads_.size() ? heads_[chosen_].at : nullptr; }

 private:
  struct Head {
    const PlacedChange* at;
    const PlacedChange* end;
  };
  void advance(size_t head);
  void choose();

  const Runs runs_;
  // Newest first, without those that are at their end.
  std::vector<uint64_t> beginnings_;
  std::vector<Head> heads_;
  size_t chosen_ = 0;  // the newest with the first key
};

}  // namespace strom::kv
