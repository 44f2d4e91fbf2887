#include "query/changelog_tail.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "format/change_type.h"

namespace strom::query {

using columnar::Batch;
using format::ChangeType;

namespace {

constexpr size_t kIndexBytesPerRow = 80;  // a slot of the hash table at its lowest load, and a key's end
constexpr size_t kBytesPerArray = 512;

}  // namespace

Status ChangelogTail::add(Batch changes) {
  if (changes->num_rows() == 0) return {};
  columnar::Keys keys = STROM_TRY(columnar::Keys::of(*changes, key_columns_));
  memory_bytes_ += columnar::memory_of(*changes) + kBytesPerArray * changes->num_columns();
  for (size_t row = 0; row < keys.size(); ++row) {
    last_change_[keys[row]] = {batches_.size(), row};
    memory_bytes_ += keys[row].size() + kIndexBytesPerRow;
  }
  batches_.push_back({std::move(changes), std::move(keys)});
  return {};
}

Result<Batch> ChangelogTail::unchanged(const Batch& rows) const {
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*rows, key_columns_));
  std::vector<int32_t> kept;
  kept.reserve(keys.size());
  for (size_t row = 0; row < keys.size(); ++row) {
    if (!last_change_.contains(keys[row])) kept.push_back(static_cast<int32_t>(row));
  }
  if (kept.size() == keys.size()) return rows;
  return columnar::take(rows, kept);
}

Result<Batch> ChangelogTail::current(size_t batch) const {
  const auto& [changes, keys] = batches_[batch];
  const auto types =
      std::static_pointer_cast<arrow::Int8Array>(changes->GetColumnByName(columnar::kChangeColumn));
  std::vector<int32_t> kept;
  for (size_t row = 0; row < keys.size(); ++row) {
    const auto type = static_cast<ChangeType>(types->Value(static_cast<int64_t>(row)));
    if (type == ChangeType::kDelete || type == ChangeType::kUpdateBefore) continue;
    const Place& last = last_change_.find(keys[row])->second;
    if (last.batch == batch && last.row == row) kept.push_back(static_cast<int32_t>(row));
  }
  return columnar::take(changes, kept);
}

}  // namespace strom::query
