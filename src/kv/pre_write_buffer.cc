#include "kv/pre_write_buffer.h"

#include <algorithm>
#include <iterator>

#include "base/endian.h"

namespace strom::kv {

void ChangeCopier::add_piece(size_t bytes) {
  if (!pieces_) pieces_ = std::make_shared<std::vector<std::unique_ptr<uint8_t[]>>>();
  free_ = {pieces_->emplace_back(std::make_unique_for_overwrite<uint8_t[]>(bytes)).get(), bytes};
  bytes_ += bytes;
}

void ChangeCopier::reserve(size_t changes, size_t bytes) {
  changes_.reserve(changes);
  add_piece(bytes);
}

MutableBytes ChangeCopier::add(const HashedKey& key, size_t value_size) {
  constexpr size_t kLeast = 512;
  constexpr size_t kMost = 64 << 10;
  const size_t key_size = key.bytes.size();
  if (free_.size() < key_size + value_size)
    add_piece(std::max(std::clamp(bytes_, kLeast, kMost), key_size + value_size));
  std::ranges::copy(key.bytes, free_.begin());
  const MutableBytes value = free_.subspan(key_size, value_size);
  changes_.push_back({key.moved_to(free_.data()), value});
  free_ = free_.subspan(key_size + value_size);
  return value;
}

void ChangeCopier::put(const HashedKey& key, ByteView value) {
  std::ranges::copy(value, add(key, value.size()).begin());
}

void ChangeCopier::put(const HashedKey& key, const format::KvValue& value, std::optional<int64_t> tag) {
  MutableBytes to = add(key, (tag ? kValueTagSize : 0) + sizeof(int16_t) + value.row.size());
  if (tag) {
    store_be(to.data(), *tag);
    to = to.subspan(kValueTagSize);
  }
  store_le(to.data(), static_cast<int16_t>(value.schema.value));
  std::ranges::copy(value.row, to.begin() + sizeof(int16_t));
}

void ChangeCopier::set_tags(int64_t tag) {
  for (const StoreChange& change : changes_) {
    if (change.value) store_be(const_cast<uint8_t*>(change.value->data()), tag);  // in `pieces_`
  }
}

void ChangeCopier::remove(const HashedKey& key) {
  add(key, 0);
  changes_.back().value.reset();
}

BufferedPut ChangeCopier::finish(const StateMark& mark) && {
  return {.memory = std::move(pieces_), .memory_bytes = bytes_, .changes = std::move(changes_), .mark = mark};
}

// The last that begins at or before it: one without changes begins where the next does.
const PreWriteBuffer::Numbered& PreWriteBuffer::put_with(Number change) const {
  const Number oldest = puts_.front().first;
  auto from_oldest = [oldest](const Numbered& put) { return put.first - oldest; };
  return *std::prev(std::ranges::upper_bound(puts_, change - oldest, {}, from_oldest));
}

const StoreChange& PreWriteBuffer::change(Number number) const {
  const Numbered& put = put_with(number);
  return put.put.changes[number - put.first];
}

void PreWriteBuffer::add(BufferedPut put) {
  bytes_ += put.bytes();
  const std::vector<StoreChange>& changes = puts_.emplace_back(std::move(put), next_).put.changes;
  newest_.reserve(changes.size());
  newest_.for_each(
      changes.size(), [&](size_t i) { return changes[i].key.hash; },
      [&](size_t i, uint64_t hash) {
        auto* known = newest_.find(hash, [&](Number number) { return is_of(number, changes[i].key); });
        newest_.put(hash, known, next_++);
      });
}

void PreWriteBuffer::drop_oldest() {
  bytes_ -= puts_.front().put.bytes();
  puts_.pop_front();
  if (puts_.empty()) {
    newest_.clear(next_);
  } else {
    newest_.forget_before(puts_.front().first);
  }
}

std::vector<size_t> PreWriteBuffer::read(std::span<const HashedKey> keys, StoredValues& values) const {
  std::vector<size_t> unknown;
  newest_.for_each(
      keys.size(), [&](size_t i) { return keys[i].hash; },
      [&](size_t i, uint64_t hash) {
        const auto* known = newest_.find(hash, [&](Number number) { return is_of(number, keys[i]); });
        if (known == nullptr) {
          unknown.push_back(i);
        } else if (const auto& value = change(known->place).value) {
          values[i] = Slice(put_with(known->place).put.memory, *value);
        }
      });
  return unknown;
}

}  // namespace strom::kv
