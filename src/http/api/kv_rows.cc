// GET /api/v1/tables/{database}/{table}/scan and /lookup: the current rows of a primary-key table.
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kv_scanner.h"
#include "client/lookuper.h"
#include "http/api/bucket_status.h"
#include "http/api/routes.h"
#include "text/value_text.h"

namespace strom::http {

using async::Task;
using format::RowValue;

namespace {

// Collects rows up to the row and size limits of a response.
class RowList {
 public:
  RowList(const ApiCall& call, std::vector<model::Column> columns, size_t limit)
      : call_(call), columns_(std::move(columns)), limit_(limit) {}

  const std::vector<model::Column>& columns() const { return columns_; }
  bool truncated() const { return truncated_; }
  size_t room() const { return limit_ - rows_.size(); }

  void add(const std::vector<RowValue>& rows) {
    for (const RowValue& row : rows) {
      truncated_ = room() == 0 || bytes_ >= kMaxRowsBytes;
      if (truncated_) return;
      rows_.push_back(cells_json(row, columns_, bytes_));
    }
  }

  Json finish() {
    return {{"columns", result_columns_json(columns_)},
            {"rows", std::move(rows_)},
            {"truncated", truncated_},
            {"missing", call_.missing}};
  }

 private:
  const ApiCall& call_;
  const std::vector<model::Column> columns_;
  const size_t limit_;
  Json rows_ = Json::array();
  size_t bytes_ = 0;
  bool truncated_ = false;
};

Result<RowValue> parse_key(const ApiCall& call, const std::vector<model::Column>& columns) {
  std::vector<std::string_view> texts;
  for (const auto& [name, value] : call.request.query) {
    if (name == "key") texts.emplace_back(value);
  }
  if (texts.size() != columns.size()) {
    std::vector<std::string_view> names;
    names.reserve(columns.size());
    for (const model::Column& column : columns) names.emplace_back(column.name);
    return make_error(ErrorCode::kInvalidConfig, "expected one key parameter for each of {}, found {}",
                      fmt::join(names, ", "), texts.size());
  }
  RowValue key;
  for (size_t i = 0; i < columns.size(); ++i) {
    auto value = text::parse_value(texts[i], columns[i].type);
    if (!value.ok()) {
      return make_error(ErrorCode::kInvalidConfig, "invalid key column {}: {}", columns[i].name,
                        value.error().message);
    }
    key.fields.push_back(*std::move(value));
  }
  return key;
}

Task<Result<std::vector<RowValue>>> look_up(ApiCall& call, client::Lookuper& lookuper, bool prefix) {
  const auto columns = prefix ? STROM_CO_TRY(lookuper.prefix_columns()) : lookuper.key_columns();
  RowValue key = STROM_CO_TRY(parse_key(call, columns));
  if (prefix) co_return co_await lookuper.prefix_lookup(std::move(key), call.deadline);
  auto row = STROM_CO_TRY(co_await lookuper.lookup(std::move(key), call.deadline));
  std::vector<RowValue> rows;
  if (row) rows.push_back(*std::move(row));
  co_return rows;
}

Task<Status> drain(client::KvScanner& scanner, RowList& list, async::Deadline deadline) {
  while (!scanner.finished() && !list.truncated()) {
    const auto batches = STROM_CO_TRY(co_await scanner.poll(deadline));
    if (batches.empty() && !scanner.finished())
      co_return make_error(ErrorCode::kRequestTimeOut, "the scan timed out");
    for (const client::KvRows& batch : batches) {
      if (!list.truncated()) list.add(STROM_CO_TRY(batch.decode()));
    }
  }
  co_return Status();
}

// Some buckets of one partition; its name is empty for a table without partitions.
Task<Status> scan_partition(ApiCall& call, const model::TableInfo& table, std::string partition,
                            std::vector<model::BucketId> buckets, RowList& list) {
  // One more row shows whether the result is truncated.
  client::KvScanOptions options{.buckets = std::move(buckets),
                                .limit = static_cast<int32_t>(list.room() + 1)};
  for (const model::Column& column : list.columns()) options.columns.push_back(column.name);
  if (table.is_partitioned())
    options.partitions =
        STROM_CO_TRY(model::ResolvedPartition::from_name(table.partition_keys, partition)).spec();
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto scanner = STROM_CO_TRY(
      co_await client::KvScanner::open(*connection, table.path, std::move(options), call.deadline));
  Status drained = make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", table.path);
  if (scanner->table().table_id == table.table_id) drained = co_await drain(*scanner, list, call.deadline);
  co_await scanner->close();
  co_return drained;
}

}  // namespace

ApiTask scan_rows(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto table = STROM_CO_TRY(co_await call.table());
  if (!table.has_primary_key()) {
    co_return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key; read its rows instead",
                         table.path);
  }
  const auto buckets = STROM_CO_TRY(co_await read_buckets(call, table.path, call.text("partition")));
  std::map<std::string, std::vector<model::BucketId>> written;
  for (const BucketStatus& bucket : buckets) {
    if (bucket.leader_status().high_watermark() > 0)
      written[bucket.path().partition_name()].push_back(bucket_key(bucket).bucket);
  }
  RowList list(call, table.schema.columns(), page.limit);
  for (auto& [partition, ids] : written) {
    const Status scanned = co_await scan_partition(call, table, partition, std::move(ids), list);
    if (scanned.code() == ErrorCode::kAuthorization) co_return scanned.error();
    if (!scanned.ok())
      call.missing.push_back(fmt::format("The scan ended early: {}.", scanned.error().message));
    if (!scanned.ok() || list.truncated()) break;
  }
  co_return list.finish();
}

ApiTask lookup_rows(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const bool prefix = STROM_CO_TRY(call.choice("prefix", {"false", "true"})) == "true";
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  client::Connection* connection = STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto lookuper = STROM_CO_TRY(co_await client::Lookuper::open(*connection, path, {}, call.deadline));
  const auto rows = co_await look_up(call, *lookuper, prefix);
  co_await lookuper->close();
  if (!rows.ok()) co_return rows.error();
  RowList list(call, lookuper->columns(), page.limit);
  list.add(*rows);
  co_return list.finish();
}

}  // namespace strom::http
