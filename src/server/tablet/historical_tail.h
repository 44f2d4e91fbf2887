// HistoricalTail: the changes of one bucket of a historical partition that the lake may lack, by partition
// and key. Deletes are kept too, since they hide rows of the lake. It is rebuilt from the changelog. Pure.
#pragma once

#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "kv/table.h"

namespace strom::server {

struct HistoricalChange {
  std::string partition;
  Buffer key;  // as clients encode it: without the partition key
  model::Offset offset;
  std::optional<Buffer> value;  // a format::KvValue; nothing: deleted
};

// Of whole changelog batches. Any thread. kCorruptRecord.
Result<std::vector<HistoricalChange>> read_historical_changes(const kv::Table& table, ByteView batches);

class HistoricalTail {
 public:
  // The next offset of the changelog to add.
  model::Offset end() const { return end_; }
  size_t bytes() const { return bytes_; }

  // `changes` are all from end() up to `end`, in offset order.
  void add(std::vector<HistoricalChange> changes, model::Offset end);
  // Forgets the changes before `lake_end`.
  void release(model::Offset lake_end);
  // Null if the key has no change here.
  const std::optional<Slice>* find(std::string_view partition, ByteView key) const;

 private:
  struct Entry {
    model::Offset offset;
    std::optional<Slice> value;
    size_t bytes = 0;
  };

  std::unordered_map<std::string, Entry> entries_;
  model::Offset released_{0};
  model::Offset end_{0};
  size_t bytes_ = 0;
};

}  // namespace strom::server
