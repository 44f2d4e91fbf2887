#include "server/tablet/historical_tail.h"

#include "format/log_batch.h"
#include "kv/changelog.h"
#include "model/partition.h"

namespace strom::server {

namespace {

constexpr size_t kTailEntryOverhead = 160;

// Partition names contain no separator.
std::string tail_key(std::string_view partition, ByteView key) {
  std::string joined(partition);
  joined += model::kPartitionSeparator;
  joined += as_text(key);
  return joined;
}

// The partition key is a STRING or a DATE.
Result<std::string> partition_name_of(const format::KeyEncoder& encoder, ByteView encoded) {
  const format::RowValue key = STROM_TRY(encoder.decode(encoded));
  if (const auto* days = key.fields.front().get_if<int32_t>()) return model::partition_value_of_date(*days);
  return key.fields.front().get<std::string>();
}

}  // namespace

Result<std::vector<HistoricalChange>> read_historical_changes(const kv::Table& table, ByteView batches) {
  const auto partitions = STROM_TRY(format::KeyEncoder::make(
      format::KeyEncoding::kCompacted, table.schemas().latest().row_type, table.info()->partition_keys));
  std::vector<HistoricalChange> changes;
  format::LogBatchIterator iterator(batches, format::PartialTail::kError);
  while (STROM_TRY(iterator.next())) {
    auto by_key = STROM_TRY(kv::read_changes(iterator.batch(), *table.rows(), table.keys()));
    const auto by_partition = STROM_TRY(kv::read_changes(iterator.batch(), *table.rows(), partitions));
    for (size_t i = 0; i < by_key.size(); ++i) {
      changes.push_back({STROM_TRY(partition_name_of(partitions, by_partition[i].key)),
                         std::move(by_key[i].key), by_key[i].offset, std::move(by_key[i].value)});
    }
  }
  return changes;
}

void HistoricalTail::add(std::vector<HistoricalChange> changes, model::Offset end) {
  for (HistoricalChange& change : changes) {
    if (change.offset < released_) continue;
    Entry added{.offset = change.offset, .value = std::nullopt};
    added.bytes = kTailEntryOverhead + change.partition.size() + change.key.size();
    if (change.value) {
      added.bytes += change.value->size();
      added.value = Slice::own(*std::move(change.value));
    }
    Entry& entry = entries_[tail_key(change.partition, change.key)];
    bytes_ = bytes_ - entry.bytes + added.bytes;
    entry = std::move(added);
  }
  end_ = std::max(end_, end);
}

void HistoricalTail::release(model::Offset lake_end) {
  if (lake_end <= released_) return;
  released_ = lake_end;
  end_ = std::max(end_, lake_end);
  std::erase_if(entries_, [&](const auto& entry) {
    if (entry.second.offset >= lake_end) return false;
    bytes_ -= entry.second.bytes;
    return true;
  });
}

const std::optional<Slice>* HistoricalTail::find(std::string_view partition, ByteView key) const {
  const auto found = entries_.find(tail_key(partition, key));
  return found == entries_.end() ? nullptr : &found->second.value;
}

}  // namespace strom::server
