#include "kv/put_condition.h"

#include <algorithm>
#include <unordered_set>

#include "format/row/field_values.h"
#include "kv/put_merge.h"

namespace strom::kv {

namespace {

// Clients may encode one value in different ways, as they do with the padding of nested values.
Result<bool> is_same_value(format::RowFormat format, const model::DataType& type, format::FieldBytes first,
                           format::FieldBytes second) {
  if (first.is_null() || second.is_null()) return first.is_null() == second.is_null();
  if (as_text(first.view()) == as_text(second.view())) return true;
  const format::Value value = STROM_TRY(format::field_value(format, type, first));
  return value == STROM_TRY(format::field_value(format, type, second));
}

}  // namespace

Status PutCondition::map_columns(model::SchemaId schema) {
  const size_t count = table_->schemas().find(schema)->row_type.fields.size();
  std::ranges::sort(columns_);
  columns_.erase(std::ranges::unique(columns_).begin(), columns_.end());
  if (columns_.empty()) return {};
  if (columns_.front() < 0 || std::cmp_greater_equal(columns_.back(), count)) {
    return make_error(ErrorCode::kInvalidTargetColumn,
                      "checked column index {} (zero-based) is out of range: schema {} has {} columns",
                      columns_.front() < 0 ? columns_.front() : columns_.back(), schema, count);
  }
  Result<std::vector<int32_t>> newest = table_->newest_positions(schema, columns_);
  if (!newest.ok() || newest->size() != columns_.size()) {
    return make_error(ErrorCode::kInvalidTargetColumn,
                      "a column that the write depends on was dropped from table {}; read the rows again",
                      table_->info()->path);
  }
  columns_ = *std::move(newest);
  return {};
}

Status PutCondition::bind(std::shared_ptr<const Table> table, Slice records) {
  table_ = std::move(table);
  records_ = std::move(records);
  const auto put = STROM_TRY(format::KvBatchView::parse(records_.view()));
  // Without a sequence, a retry would be compared with the rows that the first attempt has written.
  if (put.writer().value < 0 || put.sequence().value < 0)
    return make_error(ErrorCode::kUnknownServerError, "a conditional write needs a writer ID and a sequence");
  const auto invalid = [](const Error& error) {
    return make_error(ErrorCode::kUnknownServerError, "invalid expected rows: {}", error.message);
  };
  const auto expected = parse_put(expected_.view());
  if (!expected.ok()) return invalid(expected.error());
  if (expected->schema() != put.schema() || expected->record_count() != put.record_count()) {
    return make_error(ErrorCode::kUnknownServerError,
                      "the conditional write has {} records of schema {}, but {} expected rows of schema {}",
                      put.record_count(), put.schema(), expected->record_count(), expected->schema());
  }
  auto rows = expected->records();
  if (!rows.ok()) return invalid(rows.error());
  expected_rows_ = *std::move(rows);
  schema_ = put.schema();
  return map_columns(schema_);
}

Result<bool> PutCondition::holds(size_t record, const std::optional<StoredRow>& stored) {
  STROM_CHECK(record < expected_rows_.size(), "the condition is not bound to this put");
  const format::KvRecord& expected = expected_rows_[record];
  if (expected.is_delete() || !stored) return expected.is_delete() && !stored;
  if (columns_.empty()) return true;
  const NewestRows& rows = table_->written_rows().rows();
  STROM_TRY(
      rows.split(STROM_TRY(table_->values()->mergeable({schema_, expected.row}, made_)), made_.new_fields));
  STROM_TRY(rows.split(*stored, made_.old_fields));
  for (const int32_t position : columns_) {
    const auto column = static_cast<size_t>(position);
    if (!STROM_TRY(is_same_value(rows.table().format, rows.type_of(column), made_.new_fields[column],
                                 made_.old_fields[column])))
      return false;
  }
  return true;
}

Result<std::vector<int32_t>> PutCondition::skipped_in(ByteView logged) const {
  const auto put = STROM_TRY(format::KvBatchView::parse(records_.view()));
  const auto batch = STROM_TRY(format::LogBatchView::parse(logged));
  if (batch.header().writer != put.writer() || batch.header().sequence != put.sequence())
    return make_error(ErrorCode::kCorruptRecord, "the log has another batch in its place");
  const std::vector<StateChange> changes = STROM_TRY(read_changes(batch, *table_->rows(), table_->keys()));
  std::unordered_set<std::string_view> applied(changes.size());
  for (const StateChange& change : changes) applied.insert(as_text(change.key));
  const std::vector<format::KvRecord> records = STROM_TRY(put.records());
  std::vector<int32_t> skipped;
  for (size_t i = 0; i < records.size(); ++i) {
    if (!applied.contains(as_text(records[i].key))) skipped.push_back(static_cast<int32_t>(i));
  }
  return skipped;
}

async::Task<Result<std::vector<int32_t>>> PutCondition::outcome(Changelog& changelog,
                                                                model::Offset committed) {
  STROM_CHECK(table_ != nullptr, "the condition is not bound to a put");
  if (!logged_at_) co_return std::move(skipped_);
  const auto read = co_await changelog.read(
      {.from = *logged_at_, .upper_bound = committed, .max_bytes = 1, .check_crc = true});
  // Remote storage may be back for the client's next retry.
  if (!read.ok() && read.code() != ErrorCode::kCorruptRecord && is_retriable(read.code()))
    co_return read.error();
  auto skipped = read.ok() ? skipped_in(read->records.view()) : read.error();
  if (skipped.ok()) co_return skipped;
  co_return make_error(
      ErrorCode::kUnknownServerError,
      "unknown outcome of a conditional write to {}: it was logged at offset {}, which cannot "
      "be read ({}); look the rows up before changing them again",
      table_->info()->path, *logged_at_, skipped.error().message);
}

}  // namespace strom::kv
