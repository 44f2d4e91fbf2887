#include "kv/mem_table.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/endian.h"
#include "base/fetch_ahead.h"

namespace strom::kv {
namespace {

constexpr size_t kBeginning = sizeof(PlacedChange::beginning);

// The memory of a put is kept as it is from this size on.
constexpr size_t kOwnMemory = 4 << 10;
constexpr size_t kLeastShared = 512;
constexpr size_t kMostShared = 64 << 10;

// A shard that merges runs serves nobody meanwhile. A flush has no trouble with a few dozen runs.
constexpr size_t kMostMerged = 64 << 10;

struct Order {
  uint64_t beginning;
  uint32_t change;
};

// The positions of changes in the order of their keys; those of one key in the order in which they came.
std::vector<Order> order_of(std::span<const StoreChange> changes) {
  std::vector<Order> order(changes.size());
  for (size_t i = 0; i < changes.size(); ++i) {
    fetch_ahead(changes, i, [](const StoreChange& change) { return change.key.bytes.data(); });
    order[i] = {PlacedChange::beginning_of(changes[i].key), static_cast<uint32_t>(i)};
  }
  std::ranges::sort(order, [&](const Order& one, const Order& other) {
    if (one.beginning != other.beginning) return one.beginning < other.beginning;
    const auto by_key = as_text(changes[one.change].key) <=> as_text(changes[other.change].key);
    return by_key != 0 ? by_key < 0 : one.change < other.change;
  });
  return order;
}

}  // namespace

uint64_t PlacedChange::beginning_of(ByteView key) {
  if (key.size() >= kBeginning) return load_be<uint64_t>(key.data());
  std::array<uint8_t, kBeginning> bytes{};
  std::ranges::copy(key, bytes.begin());
  return load_be<uint64_t>(bytes.data());
}

std::strong_ordering PlacedChange::operator<=>(const PlacedChange& other) const {
  if (beginning != other.beginning) return beginning <=> other.beginning;
  // Of two keys with one beginning, one that has no more is the beginning of the other.
  const size_t common = std::min(key_size, other.key_size);
  if (common > kBeginning) {
    const int rest = std::memcmp(data + kBeginning, other.data + kBeginning, common - kBeginning);
    if (rest != 0) return rest <=> 0;
  }
  return key_size <=> other.key_size;
}

Run::Run(std::vector<PlacedChange> changes, Memory memory, size_t bytes, SharedCount count)
    : changes_(std::move(changes)),
      memory_(std::move(memory)),
      data_bytes_(bytes),
      bytes_(sizeof(Run) + bytes + changes_.capacity() * sizeof(PlacedChange) +
             memory_.capacity() * sizeof(Memory::value_type)),
      count_(std::move(count)) {
  *count_ += bytes_;
}

std::shared_ptr<const Run> Run::merge(const Run& older, const Run& newer) {
  std::vector<PlacedChange> merged;
  merged.reserve(older.changes_.size() + newer.changes_.size());
  auto old = older.changes_.begin();
  for (const PlacedChange& change : newer.changes_) {
    while (old != older.changes_.end() && *old < change) merged.push_back(*old++);
    if (old != older.changes_.end() && *old == change) ++old;
    merged.push_back(change);
  }
  merged.insert(merged.end(), old, older.changes_.end());
  Memory memory;
  memory.reserve(older.memory_.size() + newer.memory_.size());
  memory = older.memory_;
  // Small puts one behind the other share a piece.
  const bool shared = !memory.empty() && !newer.memory_.empty() && memory.back() == newer.memory_.front();
  memory.insert(memory.end(), newer.memory_.begin() + (shared ? 1 : 0), newer.memory_.end());
  return std::make_shared<const Run>(std::move(merged), std::move(memory),
                                     older.data_bytes_ + newer.data_bytes_, older.count_);
}

// Into memory that `free_` is the rest of.
const uint8_t* MemTable::copy(const StoreChange& change) {
  const uint8_t* copied = free_.data();
  const ByteView key = change.key.bytes;
  const ByteView value = change.value.value_or(ByteView());
  std::ranges::copy(key, free_.begin());
  std::ranges::copy(value, free_.begin() + static_cast<std::ptrdiff_t>(key.size()));
  free_ = free_.subspan(key.size() + value.size());
  return copied;
}

std::shared_ptr<const Run> MemTable::make_run(const BufferedPut& put) {
  const bool shares = put.memory_bytes < kOwnMemory;
  size_t bytes = put.memory_bytes;
  if (shares) {
    bytes = 0;
    for (const StoreChange& change : put.changes)
      bytes += change.key.bytes.size() + (change.value ? change.value->size() : 0);
    if (free_.size() < bytes) {
      const size_t size = std::max(bytes, std::clamp(bytes_, kLeastShared, kMostShared));
      shared_ = std::make_shared_for_overwrite<uint8_t[]>(size);
      free_ = {shared_.get(), size};
    }
  }
  const std::vector<Order> order = order_of(put.changes);
  std::vector<PlacedChange> changes;
  changes.reserve(order.size());
  for (size_t i = 0; i < order.size(); ++i) {
    constexpr size_t kAhead = 16;
    if (i + kAhead < order.size()) __builtin_prefetch(&put.changes[order[i + kAhead].change]);
    const StoreChange& change = put.changes[order[i].change];
    const PlacedChange placed{
        .beginning = order[i].beginning,
        .data = shares ? copy(change) : change.key.bytes.data(),
        .key_size = static_cast<uint32_t>(change.key.bytes.size()),
        .value_size = change.value ? static_cast<uint32_t>(change.value->size()) : PlacedChange::kRemoved};
    if (!changes.empty() && changes.back() == placed) changes.pop_back();  // it was changed again
    changes.push_back(placed);
  }
  const std::shared_ptr<const void> memory = shares ? std::shared_ptr<const void>(shared_) : put.memory;
  return std::make_shared<const Run>(std::move(changes), Run::Memory{memory}, bytes, count_);
}

void MemTable::add(const BufferedPut& put) {
  if (put.changes.empty()) return;
  constexpr size_t kAhead = 16;
  for (size_t i = 0; i < put.changes.size(); ++i) {
    if (i + kAhead < put.changes.size()) keys_.fetch_ahead(put.changes[i + kAhead].key.hash);
    keys_.add(put.changes[i].key.hash, SIZE_MAX);
  }
  runs_.push_back(make_run(put));
  bytes_ += runs_.back()->bytes();
  // Each run is at least twice as long as the next, up to a length, so that there are few.
  while (runs_.size() > 1) {
    const Run& older = **(runs_.end() - 2);
    const Run& newer = *runs_.back();
    const size_t length = newer.changes().size();
    if (older.changes().size() >= 2 * length || older.changes().size() + length > kMostMerged) break;
    auto merged = Run::merge(older, newer);
    bytes_ += merged->bytes() - older.bytes() - newer.bytes();
    runs_.pop_back();
    runs_.back() = std::move(merged);
  }
}

const PlacedChange* MemTable::find(const HashedKey& key) const {
  if (!keys_.may_have(key.hash)) return nullptr;
  const PlacedChange wanted = PlacedChange::of_key(key.bytes);
  for (size_t i = runs_.size(); i-- > 0;) {
    const auto& changes = runs_[i]->changes();
    const auto found = std::ranges::lower_bound(changes, wanted, std::less());
    if (found != changes.end() && *found == wanted) return &*found;
  }
  return nullptr;
}

void RunsCursor::seek(ByteView key) {
  const PlacedChange from = PlacedChange::of_key(key);
  beginnings_.clear();
  heads_.clear();
  for (size_t i = runs_.size(); i-- > 0;) {
    const auto& changes = runs_[i]->changes();
    const auto* end = changes.data() + changes.size();
    const auto* at = key.empty() ? changes.data() : std::lower_bound(changes.data(), end, from, std::less());
    if (at == end) continue;
    beginnings_.push_back(at->beginning);
    heads_.push_back({at, end});
  }
  choose();
}

const PlacedChange* RunsCursor::last_before(ByteView key) const {
  const PlacedChange* last = nullptr;
  for (const auto& run : runs_) {
    const auto& changes = run->changes();
    const auto at = std::lower_bound(changes.begin(), changes.end(), PlacedChange::of_key(key), std::less());
    if (at != changes.begin() && (last == nullptr || *last <= at[-1])) last = &at[-1];
  }
  return last;
}

void RunsCursor::advance(size_t head) {
  constexpr std::ptrdiff_t kAhead = 4;  // of each run
  Head& moved = heads_[head];
  ++moved.at;
  if (moved.at == moved.end) {
    beginnings_.erase(beginnings_.begin() + static_cast<std::ptrdiff_t>(head));
    heads_.erase(heads_.begin() + static_cast<std::ptrdiff_t>(head));
    return;
  }
  beginnings_[head] = moved.at->beginning;
  if (moved.end - moved.at > kAhead) fetch_ahead(moved.at[kAhead].data);
}

void RunsCursor::choose() {
  if (heads_.empty()) return;
  const uint64_t first = *std::ranges::min_element(beginnings_);
  chosen_ = heads_.size();
  for (size_t i = 0; i < heads_.size(); ++i) {
    if (beginnings_[i] != first) continue;
    if (chosen_ == heads_.size() || *heads_[i].at < *heads_[chosen_].at) chosen_ = i;
  }
}

// Older changes of the key are passed, too.
void RunsCursor::next() {
  const PlacedChange passed = *at();
  for (size_t i = heads_.size(); i-- > chosen_;) {
    if (beginnings_[i] == passed.beginning && *heads_[i].at == passed) advance(i);
  }
  choose();
}

}  // namespace strom::kv
