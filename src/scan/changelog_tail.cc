#include "scan/changelog_tail.h"

#include <numeric>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "format/change_type.h"

namespace strom::scan {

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
    // The two records of an update have the same key, and only the second counts.
    if (row + 1 == keys.size() || keys[row] != keys[row + 1])
      last_change_[keys[row]] = {batches_.size(), row};
    memory_bytes_ += keys[row].size() + kIndexBytesPerRow;
  }
  sieve_.add(*changes);
  batches_.push_back({std::move(changes), std::move(keys)});
  return {};
}

Result<std::vector<int32_t>> ChangelogTail::changed_rows(const Batch& rows) const {
  const std::optional<std::vector<int32_t>> candidates = sieve_.candidates(*rows);
  Batch probed = rows;
  if (candidates) {
    arrow::FieldVector fields;
    arrow::ArrayVector columns;
    for (int i = 0; i < rows->num_columns(); ++i) {
      if (std::ranges::count(key_columns_, rows->column_name(i)) == 0) continue;
      fields.push_back(rows->schema()->field(i));
      columns.push_back(rows->column(i));
    }
    const Batch keys = arrow::RecordBatch::Make(arrow::schema(fields), rows->num_rows(), columns);
    probed = STROM_TRY(columnar::take(keys, *candidates));
  }
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*probed, key_columns_));
  std::vector<int32_t> changed;
  for (size_t row = 0; row < keys.size(); ++row) {
    if (last_change_.contains(keys[row]))
      changed.push_back(candidates ? (*candidates)[row] : static_cast<int32_t>(row));
  }
  return changed;
}

Result<Batch> ChangelogTail::unchanged(const Batch& rows) const {
  std::vector<int32_t> changed = STROM_TRY(changed_rows(rows));
  if (changed.empty()) return rows;
  std::vector<int32_t> kept(static_cast<size_t>(rows->num_rows()) - changed.size());
  changed.push_back(static_cast<int32_t>(rows->num_rows()));
  auto out = kept.begin();
  int32_t first = 0;
  for (const int32_t end : changed) {
    std::iota(out, out + (end - first), first);
    out += end - first;
    first = end + 1;
  }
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

}  // namespace strom::scan
