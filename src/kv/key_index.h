// KeyIndex: a hash table from keys to where they lie. Places are numbers that only grow, and what lies there
// goes from the oldest on: then nothing is removed from the table, a place that is gone is simply free. An
// entry has eight bytes, and for_each() asks for those of many keys at once, so that they wait for the memory
// together: that is most of what a lookup, or a put, costs otherwise. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace strom::kv {

// With several tables, 64 at most, one that grows keeps nobody waiting for long.
template <size_t kTables = 1>
class KeyIndex {
 public:
  // After 2^32 they begin anew. All that are there lie within 2^30.
  using Place = uint32_t;
  struct Entry {
    uint32_t hash = 0;  // 0: there was never a place here
    Place place = 0;
  };

  KeyIndex() = default;
  ~KeyIndex() { clear(0); }
  KeyIndex(KeyIndex&&) = default;
  KeyIndex& operator=(KeyIndex&&) = default;

  // The entry of the place with this hash that `is_it`; valid until the next change of the index.
  template <class IsIt>
  Entry* find(uint64_t hash, IsIt is_it);
  template <class IsIt>
  const Entry* find(uint64_t hash, IsIt is_it) const {
    return const_cast<KeyIndex*>(this)->find(hash, is_it);
  }
  // Where a key lies now, which is behind all other places. `known`: its entry, if it has one.
  void put(uint64_t hash, Entry* known, Place place);
  // What lies before `place` is gone.
  void forget_before(Place place) { begin_ = place; }
  // All are gone; the next will lie at `next` or behind it.
  void clear(Place next);
  // For so many more.
  void reserve(size_t places);
  size_t bytes() const { return bytes_; }
  // Resizes so many of the tables, in turn, to what they still hold.
  void shrink(size_t tables) {
    for (; tables > 0; --tables) make_anew(tables_[next_to_shrink_++ % kTables], 0);
  }

  // Asks for the memory that find() will read for this hash, and doesn't wait for it.
  void fetch_ahead(uint64_t hash) const;
  struct NothingElse {
    void operator()(uint64_t) const {}
  };
  // Calls each(i, hash) for each i below `count`, in this order; hash_at(i) is the hash of its key. Before,
  // ask(hash) may ask for memory that `each` needs beside the index.
  template <class HashAt, class Each, class Ask = NothingElse>
  void for_each(size_t count, HashAt hash_at, Each each, Ask ask = {}) const;

 private:
  // Open addressing: an entry lies at the place that its hash says or behind it, without a gap between. Half
  // of them are free, so that most looks need one cache line.
  struct Table {
    std::vector<Entry> entries;  // none, or a power of two
    size_t used = 0;             // also by what is gone

    bool has_room_for(size_t more) const { return 2 * (used + more) <= entries.size(); }
    size_t home_of(uint32_t hash) const { return hash >> (std::countl_zero(entries.size()) - 31); }
    size_t mask() const { return entries.size() - 1; }
  };
  // Before a place that is gone for long looks like a new one.
  static constexpr Place kTidyAfter = Place{1} << 23;

  static std::vector<Entry>& spare();
  static void release(std::vector<Entry>& entries);
  // By other bits than those that an entry has.
  static size_t table_of(uint64_t hash) { return hash >> 58 & (kTables - 1); }
  static uint32_t short_hash(uint64_t hash) { return static_cast<uint32_t>(hash) | 1; }
  bool is_there(Place place) const { return static_cast<int32_t>(place - begin_) >= 0; }
  void insert(Table& table, const Entry& added);
  void make_anew(Table& table, size_t more);

  std::array<Table, kTables> tables_;
  size_t bytes_ = 0;
  Place begin_ = 0;
  Place tidied_ = 0;  // at which place the last table was
  size_t next_to_tidy_ = 0;
  size_t next_to_shrink_ = 0;
};

template <size_t kTables>
template <class IsIt>
typename KeyIndex<kTables>::Entry* KeyIndex<kTables>::find(uint64_t hash, IsIt is_it) {
  Table& table = tables_[table_of(hash)];
  if (table.entries.empty()) return nullptr;
  const uint32_t wanted = short_hash(hash);
  for (size_t at = table.home_of(wanted);; at = (at + 1) & table.mask()) {
    Entry& entry = table.entries[at];
    if (entry.hash == 0) return nullptr;
    if (entry.hash == wanted && is_there(entry.place) && is_it(entry.place)) return &entry;
  }
}

template <size_t kTables>
void KeyIndex<kTables>::insert(Table& table, const Entry& added) {
  size_t at = table.home_of(added.hash);
  while (table.entries[at].hash != 0 && is_there(table.entries[at].place)) at = (at + 1) & table.mask();
  if (table.entries[at].hash == 0) ++table.used;
  table.entries[at] = added;
}

template <size_t kTables>
void KeyIndex<kTables>::put(uint64_t hash, Entry* known, Place place) {
  if (known != nullptr) {
    known->place = place;
  } else {
    Table& table = tables_[table_of(hash)];
    if (!table.has_room_for(1)) make_anew(table, 1);
    insert(table, {short_hash(hash), place});
  }
  for (; place - tidied_ >= kTidyAfter; tidied_ += kTidyAfter)
    make_anew(tables_[next_to_tidy_++ % kTables], 0);
}

// Without what is gone, and with room for half as many again at least.
template <size_t kTables>
void KeyIndex<kTables>::make_anew(Table& table, size_t more) {
  constexpr size_t kSmallest = 8;
  std::vector<Entry> old = std::move(table.entries);
  const auto there = static_cast<size_t>(std::ranges::count_if(
      old, [&](const Entry& entry) { return entry.hash != 0 && is_there(entry.place); }));
  const size_t size = std::max(kSmallest, std::bit_ceil((there + std::max(more, there / 2)) * 2));
  // One that is much larger would cost more to empty than it saves.
  if (spare().size() >= size && spare().size() <= 4 * size) {
    table.entries = std::exchange(spare(), {});
    std::ranges::fill(table.entries, Entry{});
  } else {
    table.entries = std::vector<Entry>(size);
  }
  table.used = 0;
  for (const Entry& entry : old) {
    if (entry.hash != 0 && is_there(entry.place)) insert(table, entry);
  }
  bytes_ += (table.entries.size() - old.size()) * sizeof(Entry);
  release(old);
}

// The largest table that this thread has released, up to a limit: new memory costs more than what is at hand.
template <size_t kTables>
std::vector<typename KeyIndex<kTables>::Entry>& KeyIndex<kTables>::spare() {
  thread_local std::vector<Entry> spare;
  return spare;
}

template <size_t kTables>
void KeyIndex<kTables>::release(std::vector<Entry>& entries) {
  constexpr size_t kMostKept = 512 << 10;
  if (entries.size() > spare().size() && entries.size() <= kMostKept) std::swap(entries, spare());
  entries = {};
}

// Only small tables stay, since there may be many that are empty.
template <size_t kTables>
void KeyIndex<kTables>::clear(Place next) {
  constexpr size_t kSmall = 64;
  begin_ = tidied_ = next;
  for (Table& table : tables_) {
    if (table.entries.size() > kSmall) {
      bytes_ -= table.entries.size() * sizeof(Entry);
      release(table.entries);
    } else {
      std::ranges::fill(table.entries, Entry{});
    }
    table.used = 0;
  }
}

template <size_t kTables>
void KeyIndex<kTables>::reserve(size_t places) {
  const size_t more = places / kTables + 1;
  for (Table& table : tables_) {
    if (!table.has_room_for(more)) make_anew(table, more);
  }
}

template <size_t kTables>
void KeyIndex<kTables>::fetch_ahead(uint64_t hash) const {
  const Table& table = tables_[table_of(hash)];
  if (!table.entries.empty()) __builtin_prefetch(&table.entries[table.home_of(short_hash(hash))]);
}

template <size_t kTables>
template <class HashAt, class Each, class Ask>
void KeyIndex<kTables>::for_each(size_t count, HashAt hash_at, Each each, Ask ask) const {
  std::array<uint64_t, 64> hashes;
  for (size_t first = 0; first < count; first += hashes.size()) {
    const size_t some = std::min(hashes.size(), count - first);
    for (size_t i = 0; i < some; ++i) {
      hashes[i] = hash_at(first + i);
      fetch_ahead(hashes[i]);
    }
    for (size_t i = 0; i < some; ++i) ask(hashes[i]);
    for (size_t i = 0; i < some; ++i) each(first + i, hashes[i]);
  }
}

}  // namespace strom::kv
