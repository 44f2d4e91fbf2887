#include "kv/store_loader.h"

#include <algorithm>

#include "async/wait_list.h"
#include "format/row/row_codec.h"
#include "kv/pre_write_buffer.h"

namespace strom::kv {

using async::Task;

namespace {

constexpr async::Duration kLoaderRetry = std::chrono::milliseconds(5);
constexpr async::Duration kLongestLoaderStall = std::chrono::minutes(1);

}  // namespace

StoreLayout StoreLayout::of(const Table& table) {
  StoreLayout layout{table.rows(), table.values(), std::nullopt, table.maintains_row_count()};
  if (const model::Column* column = table.id_column())
    layout.id_position = table.schemas().latest().schema->index_of(column->name);
  return layout;
}

Task<Status> StoreLoader::open(std::string directory) {
  auto work = [&] { return stores_.open(directory, model::Offset(0)); };
  store_ = STROM_CO_TRY(co_await async::run_on(runtime_.pool(), loop_, work));
  co_return Status();
}

Status StoreLoader::note_id(const StoredRow& row) {
  if (!layout_.id_position) return {};
  const format::RowValue values =
      STROM_TRY(format::decode_row(layout_.rows->format, layout_.rows->schemas->latest().row_type, row.row));
  const format::Value& id = values.fields[*layout_.id_position];
  if (const auto* number = id.get_if<int32_t>()) highest_id_ = std::max<int64_t>(highest_id_, *number);
  if (const auto* number = id.get_if<int64_t>()) highest_id_ = std::max(highest_id_, *number);
  return {};
}

Result<BufferedPut> StoreLoader::convert(std::span<const LoadedRow> rows) {
  const model::SchemaId newest = layout_.rows->schemas->latest_id();
  const ExpiryCutoff cutoff = layout_.values->cutoff(model::Timestamp(runtime_.clock().wall_ms()));
  ChangeCopier changes;
  for (const LoadedRow& loaded : rows) {
    const StoredRow row = STROM_TRY(format::KvValue::parse(loaded.value));
    if (row.schema != newest)
      return make_error(ErrorCode::kCorruptRecord, "a row has schema ID {}, expected {}", row.schema, newest);
    STROM_TRY(note_id(row));
    const std::optional<int64_t> tag = STROM_TRY(layout_.values->tag_of(row, loaded.written));
    if (tag && *tag < cutoff.value) continue;
    changes.put(loaded.key, row, tag);
    loaded_ = loaded_.next();
  }
  return std::move(changes).finish({.applied = loaded_});
}

Task<Status> StoreLoader::add(std::span<const LoadedRow> rows) {
  const BufferedPut put =
      STROM_CO_TRY(co_await async::run_on(runtime_.pool(), loop_, [this, rows] { return convert(rows); }));
  if (put.changes.empty()) co_return Status();
  const async::Deadline stalled = async::Deadline::after(loop_, kLongestLoaderStall);
  Status applied = store_->apply(put);
  while (applied.code() == ErrorCode::kStorageBackpressure && !stalled.passed(loop_)) {
    co_await async::sleep_for(loop_, kLoaderRetry);
    applied = store_->apply(put);
  }
  co_return applied;
}

Task<Result<StateMark>> StoreLoader::checkpoint(std::string directory, model::Offset offset) {
  auto work = [&] { return store_->checkpoint(directory); };
  const StateMark held = STROM_CO_TRY(co_await async::run_on(runtime_.pool(), loop_, work));
  STROM_CHECK(held.applied == loaded_, "a checkpoint has {} of {} loaded rows", held.applied, loaded_);
  co_return StateMark{.applied = offset,
                      .row_count = layout_.counts_rows ? std::optional(loaded_.value) : std::nullopt,
                      .ids = std::nullopt,
                      .widened_to = layout_.rows->schemas->widened_to()};
}

Task<void> StoreLoader::close() {
  co_await async::run_on(runtime_.pool(), loop_, [this] {
    store_.reset();
    return true;
  });
}

}  // namespace strom::kv
