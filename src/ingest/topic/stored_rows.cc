#include "ingest/topic/stored_rows.h"

#include <cmath>

#include "client/log_scanner.h"
#include "ingest/topic/dead_letters.h"
#include "text/value_text.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

constexpr int64_t kMaxCoveredOffsets = 1 << 23;

// Nulls are left out, so a column that is added later changes no digest.
size_t row_digest(const format::RowValue& row, std::span<const model::Column> columns) {
  std::string all;
  for (size_t i = 0; i < row.fields.size(); ++i) {
    if (row.fields[i].is_null()) continue;
    const std::string value = text::value_text(row.fields[i], columns[i].type);
    fmt::format_to(std::back_inserter(all), "{}={}:{}", columns[i].name, value.size(), value);
  }
  return std::hash<std::string>()(all);
}

// A table that the user has created may hold a partition or an offset in another type. Returns -1 without
// one.
int64_t number_in(const format::RowValue& row, std::span<const model::Column> columns, size_t column) {
  if (column >= columns.size() || row.fields[column].is_null()) return -1;
  const format::Value& value = row.fields[column];
  if (const auto* number = value.get_if<int64_t>()) return *number;
  if (const auto* number = value.get_if<int32_t>()) return *number;
  return std::llround(std::strtod(text::value_text(value, columns[column].type).c_str(), nullptr));
}

}  // namespace

StoredRows::StoredRows(const std::vector<PartitionState>& partitions, const Message& first) {
  const int64_t rereading = std::ranges::count_if(partitions, &PartitionState::rereads);
  STROM_CHECK(rereading > 0, "no partition is being read again");
  for (const PartitionState& partition : partitions) {
    const int64_t from = std::ssize(ranges_) == first.partition ? first.offset : partition.next;
    ranges_.emplace_back(from, std::min(partition.reread_end, from + kMaxCoveredOffsets / rereading));
  }
}

bool StoredRows::covers(int64_t partition, int64_t offset) const {
  return partition >= 0 && partition < std::ssize(ranges_) && offset >= ranges_[partition].first &&
         offset < ranges_[partition].second;
}

bool StoredRows::has_row(const format::RowValue& row, const Columns& columns) const {
  return std::ranges::binary_search(rows_.sorted, row_digest(row, columns.schema().columns()));
}

bool StoredRows::has_letter(const Message& message) const {
  return !letters_.sorted.empty() &&
         std::ranges::binary_search(letters_.sorted, row_digest(letter_record(message), letters_.columns));
}

Task<Status> StoredRows::read_rows(Worker& worker, model::TablePath table) {
  rows_ = STROM_CO_TRY(co_await read(worker, std::move(table), {}));
  co_return Status();
}

Task<Status> StoredRows::read_letters(Worker& worker, model::TablePath table) {
  letters_ = STROM_CO_TRY(co_await read(worker, std::move(table), letter_record_columns()));
  co_return Status();
}

Task<Result<StoredRows::Digests>> StoredRows::read(Worker& worker, model::TablePath table,
                                                   std::vector<std::string> names) const {
  const client::ScanOptions options{.columns = std::move(names)};
  const auto scanner =
      co_await client::LogScanner::open(worker.connection(), std::move(table), options, worker.deadline());
  if (!scanner.ok()) co_return retried(scanner.error());
  const std::vector<model::Column>& columns = (*scanner)->columns();
  const auto position = [&](std::string_view name) {
    return static_cast<size_t>(std::ranges::find(columns, name, &model::Column::name) - columns.begin());
  };
  const size_t partition = position("_kafka_partition");
  const size_t offset = position("_kafka_offset");
  Digests found{columns, {}};
  const auto take = [&](const client::LogRows& batch) -> Status {
    for (const format::RowValue& row : STROM_TRY(batch.decode())) {
      if (covers(number_in(row, columns, partition), number_in(row, columns, offset)))
        found.sorted.push_back(row_digest(row, columns));
    }
    return {};
  };
  STROM_CO_TRY(co_await scan_to_end(worker, **scanner, take));
  std::ranges::sort(found.sorted);
  co_return found;
}

}  // namespace strom::ingest::topic
