#include "kv/row_cache.h"

#include <algorithm>
#include <cstring>

#include "base/fetch_ahead.h"

namespace strom::kv {
namespace {

constexpr size_t kMostBytes = size_t{4} << 30;  // of rows: see KeyIndex::Place
constexpr size_t kForKeys = 4;                  // the part of the memory that filters may take: a fourth
constexpr int64_t kOld = 8;                     // the part of the rows that are old: an eighth

}  // namespace

// The bytes of key and value follow it.
struct CachedRow {
  uint64_t state;
  uint32_t capacity;  // for key and value
  uint32_t key_size;
  uint32_t value_size;
  bool has_value;  // false: the store has no such key

  uint8_t* data() { return reinterpret_cast<uint8_t*>(this + 1); }
  ByteView key() { return {data(), key_size}; }
  std::optional<ByteView> value() {
    return has_value ? std::optional(ByteView(data() + key_size, value_size)) : std::nullopt;
  }
  void set_value(std::optional<ByteView> value) {
    has_value = value.has_value();
    value_size = has_value ? static_cast<uint32_t>(value->size()) : 0;
    if (value_size > 0) std::memcpy(data() + key_size, value->data(), value_size);
  }
};

CachedRow& RowCache::row_at(uint32_t place) const { return *reinterpret_cast<CachedRow*>(ring_.at(place)); }

bool RowCache::is_old(uint32_t place) const {
  return static_cast<int32_t>(place - static_cast<uint32_t>(old_)) < 0;
}

RowCache::Index::Entry* RowCache::find(const Key& key) {
  return index_.find(key.hash, [&](uint32_t place) {
    CachedRow& row = row_at(place);
    return row.state == key.state && as_text(row.key()) == as_text(key.bytes);
  });
}

// The value may be that of an old row here.
bool RowCache::set(const Key& key, std::optional<ByteView> value) {
  const size_t capacity = key.bytes.size() + (value ? value->size() : 0);
  Index::Entry* known = find(key);
  if (known != nullptr && !is_old(known->place) && capacity <= row_at(known->place).capacity) {
    row_at(known->place).set_value(value);
    return false;
  }
  const auto place = static_cast<uint32_t>(ring_.push(sizeof(CachedRow) + capacity));
  CachedRow* row = new (ring_.at(place)) CachedRow{.state = key.state,
                                                   .capacity = static_cast<uint32_t>(capacity),
                                                   .key_size = static_cast<uint32_t>(key.bytes.size())};
  if (!key.bytes.empty()) std::memcpy(row->data(), key.bytes.data(), key.bytes.size());
  row->set_value(value);
  index_.put(key.hash, known, place);
  if (ring_.end() >= rebalance_at_) rebalance();
  make_room();
  return known == nullptr;
}

void RowCache::make_room() {
  const size_t others = std::min(max_bytes_, index_.bytes() + filter_bytes_);
  const auto room = static_cast<int64_t>(std::min(max_bytes_ - others, kMostBytes) / RowRing::kUnit);
  old_ = std::max(old_, ring_.end() - room / kOld * (kOld - 1));
  if (ring_.end() - ring_.begin() <= room) return;
  ring_.pop_before(ring_.end() - room);
  index_.forget_before(static_cast<uint32_t>(ring_.begin()));
}

// It borrows before rows become old, which would make reads copy them.
void RowCache::rebalance() {
  if (pool_ == nullptr) return;
  const size_t spare = max_bytes_ - std::min(max_bytes_, 2 * filter_bytes_);  // filters can't shrink
  if (const size_t excess = std::min(pool_->excess(max_bytes_), spare); excess > 0) {
    const size_t tables = (kIndexTables * excess + max_bytes_ - 1) / max_bytes_;
    max_bytes_ -= excess;
    make_room();
    index_.shrink(tables);
    make_room();
    pool_->give_back(excess);
  } else if (bytes() > max_bytes_ / 4 * 3 && max_bytes_ < 2 * kMostBytes) {
    if (!std::exchange(borrows_, true)) pool_->join();
    max_bytes_ += pool_->borrow(max_bytes_, max_bytes_ / 4);
  }
  rebalance_at_ = ring_.end() + static_cast<int64_t>(max_bytes_ / 32 / RowRing::kUnit);
}

// A filter that has overflowed is lost until its store is empty again, so it does not wait for a loan.
size_t RowCache::filter_room() const {
  const size_t most = std::max(max_bytes_, pool_ != nullptr ? pool_->equal_share() : 0) / kForKeys;
  return most - std::min(most, filter_bytes_);
}

CachedRows::CachedRows(RowCache& cache, bool store_is_empty)
    : cache_(cache), number_(++cache.last_state_), knows_keys_(store_is_empty) {}

CachedRows::~CachedRows() { cache_.filter_bytes_ -= keys_.bytes(); }

// Rows lie all over the memory: those of some keys are asked for at once, then looked at. A key that has none
// needs the filter.
template <class KeyAt, class Each>
void CachedRows::for_each(size_t count, KeyAt key_at, Each each) {
  cache_.index_.for_each(
      count, [&](size_t i) { return key_at(i).hash_within(number_); },
      [&](size_t i, uint64_t) { each(i, RowCache::Key(number_, key_at(i))); },
      [&](uint64_t hash) {
        const auto* entry = cache_.index_.find(hash, [](uint32_t) { return true; });
        if (entry != nullptr) {
          fetch_ahead(cache_.ring_.at(entry->place));
        } else if (knows_keys_) {
          keys_.fetch_ahead(hash);
        }
      });
}

std::vector<size_t> CachedRows::read(std::span<const HashedKey> keys, StoredValues& values) {
  std::vector<size_t> unknown;
  std::vector<size_t> old;
  std::vector<std::optional<ByteView>> found(keys.size());
  for_each(
      keys.size(), [&](size_t i) -> const HashedKey& { return keys[i]; },
      [&](size_t i, const RowCache::Key& key) {
        if (const auto* known = cache_.find(key)) {
          found[i] = cache_.row_at(known->place).value();
          if (cache_.is_old(known->place)) old.push_back(i);
        } else if (may_be_in_store(key.hash)) {
          unknown.push_back(i);
        }
      });
  const bool any = std::ranges::any_of(found, [](const auto& value) { return value.has_value(); });
  if (any) values = copy_values(found);  // else there is no row, as `values` says already
  for (size_t i : old) {
    const RowCache::Key key(number_, keys[i]);
    const auto* known = cache_.find(key);
    if (known != nullptr && cache_.is_old(known->place)) cache_.set(key, cache_.row_at(known->place).value());
  }
  return unknown;
}

// The filter has all keys of a store that it knows that have a row here, or had one.
void CachedRows::set(const RowCache::Key& key, std::optional<ByteView> value) {
  if (!value && !may_be_in_store(key.hash)) return;
  const bool is_new = cache_.set(key, value);
  if (!is_new || !value || !knows_keys_) return;
  const size_t before = keys_.bytes();
  knows_keys_ = keys_.add(key.hash, cache_.filter_room());
  cache_.filter_bytes_ += keys_.bytes() - before;
}

void CachedRows::apply(std::span<const StoreChange> changes) {
  for_each(
      changes.size(), [&](size_t i) -> const HashedKey& { return changes[i].key; },
      [&](size_t i, const RowCache::Key& key) { set(key, changes[i].value); });
}

void CachedRows::add(const HashedKey& key, std::optional<ByteView> value, int64_t since) {
  const RowCache::Key wanted(number_, key);
  if (cache_.ring_.begin() > since || cache_.find(wanted) != nullptr) return;
  cache_.set(wanted, value);
}

}  // namespace strom::kv
