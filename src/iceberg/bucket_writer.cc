#include "iceberg/bucket_writer.h"

#include <algorithm>
#include <numeric>

#include <arrow/api.h>
#include <boost/unordered/unordered_flat_map.hpp>

#include "base/contains.h"
#include "format/change_type.h"
#include "iceberg/column_rules.h"
#include "iceberg/row_order.h"

namespace strom::iceberg {

namespace {

using format::ChangeType;

constexpr int64_t kRowsPerUpdate = 64;  // With fewer updates, a file is laid out for inserts.
// Changed keys wait until they take this much memory, so that data files span batches.
constexpr size_t kMaxWaitingKeyBytes = size_t{16} << 20;
constexpr size_t kSoughtKeyBytes = 64;

bool removes_row(ChangeType type) { return type == ChangeType::kDelete || type == ChangeType::kUpdateBefore; }

// What a batch of changes comes to. The rows ascend.
struct NetChanges {
  std::vector<int32_t> surviving;
  std::vector<int32_t> sought;  // one change of each key that may have an earlier row
  std::vector<bool> has_row;    // for each of those
};

class ChangeWriter final : public columnar::BucketWriter {
 public:
  explicit ChangeWriter(ChangeWriterTarget target) : target_(std::move(target)), layout_(target_.layout) {
    if (target_.mode != columnar::WriteMode::kReplace) return;
    for (const auto& editor : target_.editors) editor->remove_all();
  }

  Status write(const columnar::Batch& batch) override {
    const columnar::Batch changes = STROM_TRY(with_write_defaults(batch, layout_));
    if (layout_.key.empty()) return output(false).write(changes);
    if (!output_) STROM_TRY(target_.choose_order(*changes));
    for (const auto& editor : target_.editors) STROM_TRY(editor->normalize());
    const columnar::Batch keys = STROM_TRY(columnar::conform(changes, file_schema(layout_.key)));
    NetChanges net = STROM_TRY(net_changes(*changes, *keys));
    columnar::ParquetWriter& writer =
        output(std::ranges::count(net.has_row, true) * kRowsPerUpdate >= changes->num_rows());
    if (!net.sought.empty()) {
      // The rows of a backfill have distinct keys, so they override none of its own.
      const int64_t before = target_.mode == columnar::WriteMode::kChanges ? written_rows_ : 0;
      waiting_.push_back({STROM_TRY(columnar::take(keys, net.sought)), before, std::move(net.has_row)});
      waiting_bytes_ += columnar::memory_of(*waiting_.back().keys) + (net.sought.size() * kSoughtKeyBytes);
    }
    if (!net.surviving.empty()) {
      written_rows_ += std::ssize(net.surviving);
      STROM_TRY(writer.write(STROM_TRY(in_order(changes, std::move(net.surviving)))));
    }
    return waiting_bytes_ >= kMaxWaitingKeyBytes ? delete_earlier_rows() : Status();
  }

  Status finish() override {
    for (const auto& editor : target_.editors) STROM_TRY(editor->normalize());
    STROM_TRY(delete_earlier_rows());
    STROM_TRY(close_file());
    Changes changes;
    for (const auto& editor : target_.editors) STROM_TRY(editor->finish(changes));
    target_.done(changes);
    return {};
  }

 private:
  columnar::ParquetWriter& output(bool has_updates) {
    const auto take_order = [this] {
      last_sort_key_.clear();
      return std::exchange(is_sorted_, true) && !layout_.key.empty() ? FileOrder::kSorted
                                                                     : FileOrder::kUnsorted;
    };
    if (!output_)
      output_.emplace(target_.editors.front()->writer().open_data(layout_.options.target_file_bytes,
                                                                  take_order, has_updates));
    return *output_;
  }

  Result<NetChanges> net_changes(const arrow::RecordBatch& changes,
                                 const arrow::RecordBatch& key_columns) const {
    const std::span types(changes.GetColumnByName(columnar::kChangeColumn)->data()->GetValues<ChangeType>(1),
                          static_cast<size_t>(changes.num_rows()));
    const bool is_log = target_.mode == columnar::WriteMode::kChanges;
    const bool may_have_rows = (is_log && written_rows_ > 0) || had_data_;
    NetChanges net;
    if (!is_log ||
        (target_.has_new_inserts && std::ranges::count(types, ChangeType::kInsert) == std::ssize(types))) {
      net.surviving.resize(types.size());
      std::iota(net.surviving.begin(), net.surviving.end(), 0);
      if (!is_log && may_have_rows) net.sought = net.surviving;
      net.has_row.resize(net.sought.size());
      return net;
    }
    const columnar::Keys keys = STROM_TRY(keys_of(key_columns, layout_.key));
    boost::unordered_flat_map<std::string_view, int32_t, std::hash<std::string_view>> last_changes(
        keys.size());
    for (size_t row = 0; row < keys.size(); ++row) {
      const bool is_first = last_changes.insert_or_assign(keys[row], static_cast<int32_t>(row)).second;
      // Otherwise the lake can hold a key that the server has forgotten, as in a recreated partition.
      if (!is_first || !may_have_rows || (target_.has_new_inserts && types[row] == ChangeType::kInsert))
        continue;
      net.sought.push_back(static_cast<int32_t>(row));
      net.has_row.push_back(removes_row(types[row]));
    }
    for (const auto& [key, row] : last_changes) {
      if (!removes_row(types[static_cast<size_t>(row)])) net.surviving.push_back(row);
    }
    std::ranges::sort(net.surviving);
    return net;
  }

  // Sorts these rows, and notes whether they continue those of the open file.
  Result<columnar::Batch> in_order(const columnar::Batch& changes, std::vector<int32_t> rows) {
    const std::vector<columnar::SortColumn> order = sort_columns(layout_);
    std::vector<Field> columns;
    for (const columnar::SortColumn& column : order) {
      if (std::ranges::count(columns, column.name, &Field::name) == 0)
        columns.push_back(*layout_.schema.find(column.name));
    }
    const columnar::Keys keys = STROM_TRY(
        columnar::Keys::in_order(*STROM_TRY(columnar::conform(changes, file_schema(columns))), order));
    const auto key_of = [&keys](int32_t row) { return keys[static_cast<size_t>(row)]; };
    const bool arrived_sorted = std::ranges::is_sorted(rows, {}, key_of);
    if (!arrived_sorted) std::ranges::sort(rows, {}, key_of);
    is_sorted_ = is_sorted_ && last_sort_key_ <= key_of(rows.front());
    last_sort_key_ = key_of(rows.back());
    return arrived_sorted && std::ssize(rows) == changes->num_rows() ? changes
                                                                     : columnar::take(changes, rows);
  }

  Status delete_earlier_rows() {
    if (waiting_.empty()) return {};
    if (waiting_.back().rows_before > closed_rows_) STROM_TRY(close_file());
    for (const auto& editor : target_.editors)
      STROM_TRY(editor->delete_keys(waiting_, target_.editors.size() == 1));
    waiting_.clear();
    waiting_bytes_ = 0;
    return {};
  }

  Status close_file() {
    BucketEditor& editor = *target_.editors.front();
    if (output_) editor.add(STROM_TRY(editor.writer().finish_data(*output_)));
    closed_rows_ = written_rows_;
    return {};
  }

  ChangeWriterTarget target_;
  const Layout& layout_;
  const bool had_data_ = target_.mode != columnar::WriteMode::kReplace &&
                         std::ranges::any_of(target_.editors, &BucketEditor::has_data);
  std::optional<columnar::ParquetWriter> output_;
  int64_t written_rows_ = 0;
  int64_t closed_rows_ = 0;  // The editor has these.
  bool is_sorted_ = true;    // the open file
  std::string last_sort_key_;
  std::vector<ChangedKeys> waiting_;
  size_t waiting_bytes_ = 0;
};

}  // namespace

std::unique_ptr<columnar::BucketWriter> make_bucket_writer(ChangeWriterTarget target) {
  return std::make_unique<ChangeWriter>(std::move(target));
}

}  // namespace strom::iceberg
