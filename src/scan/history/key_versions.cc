#include "scan/history/key_versions.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"
#include "columnar/keys.h"
#include "format/change_type.h"

namespace strom::scan {

using columnar::Batch;
using format::ChangeType;

namespace {

constexpr size_t kVersionSlotBytes = 96;  // of the hash table at its lowest load
constexpr size_t kVersionArrayBytes = 512;

const int8_t* change_types_of(const Batch& changes) {
  return changes->GetColumnByName(columnar::kChangeColumn)->data()->GetValues<int8_t>(1);
}

bool is_before_image(ChangeType type) {
  return type == ChangeType::kDelete || type == ChangeType::kUpdateBefore;
}

Result<Batch> without_log_position(const Batch& rows) {
  arrow::ArrayVector columns = rows->columns();
  for (const char* name : {columnar::kOffsetColumn, columnar::kTimestampColumn}) {
    const int index = rows->schema()->GetFieldIndex(name);
    if (index < 0) continue;
    auto& column = columns[static_cast<size_t>(index)];
    column = STROM_TRY(columnar::from_arrow(arrow::MakeArrayOfNull(column->type(), rows->num_rows())));
  }
  return arrow::RecordBatch::Make(rows->schema(), rows->num_rows(), std::move(columns));
}

}  // namespace

void KeyVersions::decide(std::string_view key, int32_t row, std::vector<int32_t>& kept) {
  auto found = places_.find(key);
  if (found == places_.end()) {
    found = places_.emplace(std::string(key), Place()).first;
    key_bytes_ += key.size() + kVersionSlotBytes;
  }
  found->second = Place();
  if (row == Place::kNoRow) return;
  found->second = {static_cast<uint32_t>(batches_.size()), static_cast<int32_t>(kept.size())};
  kept.push_back(row);
}

void KeyVersions::keep(Batch rows) {
  row_bytes_ += columnar::memory_of(*rows) + (kVersionArrayBytes * static_cast<size_t>(rows->num_columns()));
  batches_.push_back(std::move(rows));
}

Status KeyVersions::apply(const Batch& changes) {
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*changes, key_columns_));
  const int8_t* types = change_types_of(changes);
  std::vector<int32_t> kept;
  for (size_t row = 0; row < keys.size(); ++row) {
    if (!share_.contains(keys[row])) continue;
    const bool removes = is_before_image(static_cast<ChangeType>(types[row]));
    decide(keys[row], removes ? Place::kNoRow : static_cast<int32_t>(row), kept);
  }
  if (!kept.empty()) keep(STROM_TRY(columnar::take(changes, kept)));
  return {};
}

Status KeyVersions::undo(const Batch& changes) {
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*changes, key_columns_));
  const int8_t* types = change_types_of(changes);
  std::vector<int32_t> kept;
  for (size_t row = 0; row < keys.size(); ++row) {
    if (!share_.contains(keys[row]) || places_.find(keys[row]) != places_.end()) continue;
    const auto type = static_cast<ChangeType>(types[row]);
    if (type == ChangeType::kUpdateAfter)
      return Error{ErrorCode::kInvalidTimestamp, "a later update has no before image in the changelog"};
    decide(keys[row], is_before_image(type) ? static_cast<int32_t>(row) : Place::kNoRow, kept);
  }
  if (!kept.empty()) keep(STROM_TRY(without_log_position(STROM_TRY(columnar::take(changes, kept)))));
  return {};
}

Status KeyVersions::compact() {
  std::vector<std::vector<Place*>> live(batches_.size());
  for (auto& [key, place] : places_) {
    if (place.row != Place::kNoRow) live[place.batch].push_back(&place);
  }
  std::vector<Batch> previous = std::exchange(batches_, {});
  row_bytes_ = 0;
  for (size_t i = 0; i < previous.size(); ++i) {
    Batch rows = std::move(previous[i]);
    if (live[i].empty()) continue;
    std::ranges::sort(live[i], {}, &Place::row);
    std::vector<int32_t> kept;
    for (Place* place : live[i]) {
      kept.push_back(place->row);
      *place = {static_cast<uint32_t>(batches_.size()), static_cast<int32_t>(kept.size() - 1)};
    }
    if (std::ssize(kept) < rows->num_rows()) rows = STROM_TRY(columnar::take(rows, kept));
    keep(std::move(rows));
  }
  return {};
}

Result<Batch> KeyVersions::untouched(const Batch& rows) const {
  if (places_.empty() && share_.count == 1) return rows;
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(*rows, key_columns_));
  std::vector<int32_t> kept;
  for (size_t row = 0; row < keys.size(); ++row) {
    if (share_.contains(keys[row]) && places_.find(keys[row]) == places_.end())
      kept.push_back(static_cast<int32_t>(row));
  }
  if (kept.size() == keys.size()) return rows;
  return columnar::take(rows, kept);
}

}  // namespace strom::scan
