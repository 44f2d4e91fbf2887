// GET /api/v1/tables/{database}/{table}/scan and /lookup: the current rows of a primary-key table.
#include "client/kv_scanner.h"
#include "client/lookuper.h"
#include "client/row_tag.h"
#include "http/api/bucket_status.h"
#include "http/api/routes.h"
#include "http/api/row_query.h"
#include "rpc/yield.h"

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

  void truncate() { truncated_ = true; }

  void add(const RowValue& row) {
    if (room() == 0 || bytes_ >= kMaxRowsBytes) return truncate();
    rows_.push_back(cells_json(row, columns_, bytes_));
  }

  Json finish() {
    Json body{{"columns", result_columns_json(columns_)},
              {"rows", std::move(rows_)},
              {"truncated", truncated_},
              {"missing", call_.missing}};
    cut_long_cells(body);
    return body;
  }

 private:
  const ApiCall& call_;
  const std::vector<model::Column> columns_;
  const size_t limit_;
  Json rows_ = Json::array();
  size_t bytes_ = 0;
  bool truncated_ = false;
};

Task<Result<std::vector<RowValue>>> look_up(ApiCall& call, client::Lookuper& lookuper, bool prefix) {
  const auto columns = prefix ? STROM_CO_TRY(lookuper.prefix_columns()) : lookuper.key_columns();
  RowValue key = STROM_CO_TRY(parse_key(call.request, columns));
  if (prefix) co_return co_await lookuper.prefix_lookup(std::move(key), call.deadline);
  auto row = STROM_CO_TRY(co_await lookuper.lookup(std::move(key), call.deadline));
  std::vector<RowValue> rows;
  if (row) rows.push_back(*std::move(row));
  co_return rows;
}

// Reads the partitions of one response.
class TableScan {
 public:
  TableScan(ApiCall& call, const model::TableInfo& table, RowList& list,
            std::optional<format::Predicate> filter, int64_t max_scanned)
      : call_(call),
        table_(table),
        list_(list),
        filter_(std::move(filter)),
        max_scanned_(max_scanned),
        scan_deadline_(call.within(kMaxKvScanTime)) {}

  int64_t scanned() const { return scanned_; }

  // Reads some buckets of one partition; its name is empty for a table without partitions.
  Task<Status> read(std::string partition, std::vector<model::BucketId> buckets) {
    client::KvScanOptions options{.buckets = std::move(buckets)};
    if (filter_)
      options.page_bytes = kFilteredPageBytes;
    else
      options.limit =
          static_cast<int32_t>(list_.room() + 1);  // One more row shows whether the result is truncated.
    for (const model::Column& column : list_.columns()) options.columns.push_back(column.name);
    if (table_.is_partitioned())
      options.partitions =
          STROM_CO_TRY(model::ResolvedPartition::from_name(table_.partition_keys, partition)).spec();
    client::Connection* connection = STROM_CO_TRY(co_await call_.session.connection(call_.deadline));
    const auto scanner = STROM_CO_TRY(
        co_await client::KvScanner::open(*connection, table_.path, std::move(options), call_.deadline));
    Status drained = make_error(ErrorCode::kTableNotExist, "table {} was altered or recreated", table_.path);
    if (scanner->table().table_id == table_.table_id && scanner->columns() == list_.columns())
      drained = co_await drain(*scanner);
    co_await scanner->close();
    co_return drained;
  }

 private:
  // A scan cannot be continued, so it gets more time than a page of the log.
  static constexpr async::Duration kMaxKvScanTime = 3 * kMaxScanTime;
  static constexpr int32_t kFilteredPageBytes = 512 << 10;

  Task<Status> drain(client::KvScanner& scanner) {
    while (!scanner.finished() && !list_.truncated()) {
      const auto batches = STROM_CO_TRY(co_await scanner.poll(call_.deadline));
      if (batches.empty() && !scanner.finished())
        co_return make_error(ErrorCode::kRequestTimeOut, "the scan timed out");
      for (const client::KvRows& batch : batches) {
        if (!list_.truncated()) examine(STROM_CO_TRY(batch.decode()));
        co_await rpc::Yield{call_.session.loop()};
      }
    }
    co_return Status();
  }

  void examine(const std::vector<RowValue>& rows) {
    const bool late = filter_ && scan_deadline_.passed(call_.session.loop());
    for (const RowValue& row : rows) {
      if (late || scanned_ == max_scanned_) {
        call_.missing.push_back(fmt::format(
            "Only {} rows were searched; use SQL or `strom scan --where` to search all.", scanned_));
        return list_.truncate();
      }
      ++scanned_;
      if (!filter_ || filter_->matches(row)) list_.add(row);
      if (list_.truncated()) return;
    }
  }

  ApiCall& call_;
  const model::TableInfo& table_;
  RowList& list_;
  const std::optional<format::Predicate> filter_;
  const int64_t max_scanned_;
  const async::Deadline scan_deadline_;
  int64_t scanned_ = 0;
};

}  // namespace

ApiTask scan_rows(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto table = STROM_CO_TRY(co_await call.table());
  if (!table.has_primary_key()) {
    co_return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key; read its rows instead",
                         table.path);
  }
  auto filter = STROM_CO_TRY(parse_where(call, table));
  const int64_t max_scanned = STROM_CO_TRY(parse_max_scanned(call));
  const auto buckets = STROM_CO_TRY(co_await read_buckets(call, table.path, call.text("partition")));
  std::map<std::string, std::vector<model::BucketId>> written;
  for (const BucketStatus& bucket : buckets) {
    if (bucket.leader_status().high_watermark() > 0)
      written[bucket.path().partition_name()].push_back(bucket_key(bucket).bucket);
  }
  RowList list(call, table.schema.columns(), page.limit);
  TableScan scan(call, table, list, std::move(filter), max_scanned);
  for (auto& [partition, ids] : written) {
    const Status scanned = co_await scan.read(partition, std::move(ids));
    if (scanned.code() == ErrorCode::kAuthorization) co_return scanned.error();
    if (!scanned.ok())
      call.missing.push_back(fmt::format("The scan ended early: {}.", scanned.error().message));
    if (!scanned.ok() || list.truncated()) break;
  }
  Json body = list.finish();
  body["scanned"] = std::to_string(scan.scanned());
  co_return body;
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
  for (const RowValue& row : *rows) list.add(row);
  Json body = list.finish();
  if (!prefix && !rows->empty()) {
    // A row that another client stored with a value outside its type has no tag, but can still be read.
    const Result<std::string> tag = client::row_tag(lookuper->table(), rows->front());
    if (tag.ok()) body["etag"] = fmt::format("\"{}\"", *tag);
  }
  co_return body;
}

}  // namespace strom::http
