// PreWriteBuffer: what puts have changed and the store does not have yet, since it lies at or above the
// watermark. Later puts merge with it; lookups don't see it. Pure. Lives on: the bucket's shard. Upstream
// counterpart: kv/prewrite/KvPreWriteBuffer.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "format/kv_batch.h"
#include "kv/key_index.h"
#include "kv/store.h"

namespace strom::kv {

// Copies changes into memory of their own.
class ChangeCopier {
 public:
  // So that the memory is no larger than what it holds. Rows take two bytes more than they have.
  void reserve(size_t changes, size_t bytes);
  // As the state stores it: format::KvValue::encode().
  void put(const HashedKey& key, ByteView value);
  void put(const HashedKey& key, const format::KvValue& value, std::optional<int64_t> tag = std::nullopt);
  // Replaces the tags of all values, which must have one.
  void set_tags(int64_t tag);
  void remove(const HashedKey& key);
  BufferedPut finish(const StateMark& mark) &&;

 private:
  // The change of the key, whose value is to be written.
  MutableBytes add(const HashedKey& key, size_t value_size);
  void add_piece(size_t bytes);

  std::shared_ptr<std::vector<std::unique_ptr<uint8_t[]>>> pieces_;
  size_t bytes_ = 0;   // of all pieces
  MutableBytes free_;  // of the last piece
  std::vector<StoreChange> changes_;
};

class PreWriteBuffer {
 public:
  // In the order of the changelog.
  void add(BufferedPut put);

  bool empty() const { return puts_.empty(); }
  const BufferedPut& oldest() const { return puts_.front().put; }
  // The store has it.
  void drop_oldest();

  // Puts what the newest changes made of the keys in `values`, which has a place for each. The positions of
  // those whose newest value the store has.
  std::vector<size_t> read(std::span<const HashedKey> keys, StoredValues& values) const;

  size_t bytes() const { return bytes_; }

 private:
  // Changes are numbered; after 2^32 they begin anew, and few are here at a time.
  using Number = KeyIndex<>::Place;
  struct Numbered {
    BufferedPut put;
    Number first;  // of its changes
  };
  const Numbered& put_with(Number change) const;
  const StoreChange& change(Number number) const;
  bool is_of(Number number, const HashedKey& key) const { return change(number).key == key; }

  std::deque<Numbered> puts_;
  Number next_ = 0;
  KeyIndex<> newest_;
  size_t bytes_ = 0;
};

}  // namespace strom::kv
