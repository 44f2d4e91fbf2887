// GET /api/v1/tables/{database}/{table}/rows: the newest records of a log, or those after a cursor.
#include <nlohmann/json.hpp>

#include "client/log_rows.h"
#include "format/log_batch.h"
#include "http/api/bucket_status.h"
#include "http/api/cursor.h"
#include "http/api/json.h"
#include "http/api/log_window.h"
#include "http/api/routes.h"
#include "rpc/yield.h"

namespace strom::http {

using async::Task;
using model::Offset;

namespace {

std::string_view change_word(format::ChangeType change) {
  switch (change) {
    case format::ChangeType::kInsert:
      return "insert";
    case format::ChangeType::kUpdateBefore:
      return "update_before";
    case format::ChangeType::kUpdateAfter:
      return "update_after";
    case format::ChangeType::kDelete:
      return "delete";
    case format::ChangeType::kAppendOnly:
      break;
  }
  return "append";
}

Result<Cursor> cursor_of(const ApiCall& call, const model::TableInfo& table) {
  if (const auto text = call.text("cursor")) {
    Cursor cursor = STROM_TRY(Cursor::parse(*text));
    if (cursor.table == table.table_id) return cursor;
    return make_error(ErrorCode::kInvalidConfig,
                      "the cursor is of table ID {}, but {} has ID {}; start again without a cursor",
                      cursor.table, table.path, table.table_id);
  }
  Cursor cursor{.table = table.table_id, .partition = call.text("partition")};
  const int32_t last_bucket = table.is_rescaled() ? INT32_MAX : table.bucket_count - 1;
  if (const auto bucket = STROM_TRY(call.integer("bucket", 0, last_bucket)))
    cursor.bucket = model::BucketId(*bucket);
  return cursor;
}

// Reads one response.
class RowReader {
 public:
  RowReader(ApiCall& call, const model::TableInfo& table, Cursor cursor, size_t limit)
      : call_(call),
        table_(table),
        cursor_(std::move(cursor)),
        tail_(call.text("cursor").has_value()),
        limit_(limit) {}

  Task<Result<Json>> read() {
    auto buckets = STROM_CO_TRY(co_await read_buckets(call_, table_.path, cursor_.partition));
    follow(std::move(buckets));
    if (table_.is_rescaled()) STROM_CO_TRY(co_await add_bucket_counts());
    LogWindow window(call_, tail_ ? LogWindow::Keep::kOldest : LogWindow::Keep::kNewest, limit_);
    STROM_CO_TRY(co_await window.read(ranges_));
    for (const BatchPart& part : window.parts()) {
      if (bytes_ >= kMaxRowsBytes) break;
      STROM_CO_TRY(co_await add_rows(part));
      co_await rpc::Yield{call_.session.loop()};
    }
    if (!tail_) std::reverse(rows_.begin(), rows_.end());
    int64_t remaining = 0;
    for (const LogRange& range : ranges_) remaining += range.to - cursor_.next.at(range.bucket);
    co_return Json{{"columns", result_columns_json(table_.schema.columns())},
                   {"rows", std::move(rows_)},
                   {"cursor", cursor_.to_string()},
                   {"remaining", std::to_string(remaining)},
                   {"missing", call_.missing}};
  }

 private:
  Task<Status> add_bucket_counts() {
    const auto partitions = STROM_CO_TRY(co_await call_.partitions(table_.path));
    std::map<std::optional<model::PartitionId>, std::optional<int32_t>> counts;
    for (const client::PartitionInfo& partition : partitions) counts[partition.id] = partition.bucket_count;
    for (LogRange& range : ranges_) range.bucket_count = counts[range.bucket.partition];
    co_return Status();
  }

  // Chooses the buckets of the next cursor, and what to read of each.
  void follow(std::vector<BucketStatus> buckets) {
    if (cursor_.bucket) {
      std::erase_if(buckets,
                    [&](const BucketStatus& one) { return bucket_key(one).bucket != cursor_.bucket; });
    }
    const size_t total = buckets.size();
    const Cursor before = cursor_;
    for (const BucketStatus& bucket : buckets) {
      cursor_.newest_partition =
          std::max(cursor_.newest_partition, bucket_key(bucket).partition.value_or(model::PartitionId(-1)));
    }
    std::erase_if(buckets, [&](const BucketStatus& bucket) {
      const model::TableBucket key = bucket_key(bucket);
      return tail_ && !before.next.contains(key) &&
             !(key.partition && *key.partition > before.newest_partition);
    });
    std::ranges::sort(buckets, {}, [](const BucketStatus& bucket) {
      const proto::PbReplicaStatus& leader = bucket.leader_status();
      return std::tuple(-leader.last_write_ms(), -leader.high_watermark(), bucket_key(bucket));
    });
    buckets.resize(std::min(buckets.size(), kMaxCursorBuckets));
    if (buckets.size() < total) {
      call_.missing.push_back(fmt::format(
          "Only {} of {} buckets are read, the most recently written; choose a partition or bucket.",
          buckets.size(), total));
    }
    cursor_.next.clear();
    for (const BucketStatus& bucket : buckets) {
      const auto known = before.next.find(bucket_key(bucket));
      add_range(bucket, known != before.next.end() ? known->second : tail_ ? Offset(0) : kUnknownOffset);
    }
    if (expired_ > 0)
      call_.missing.push_back(fmt::format("{} records expired before they were read.", expired_));
  }

  void add_range(const BucketStatus& bucket, Offset next) {
    const model::TableBucket key = bucket_key(bucket);
    cursor_.next[key] = next;
    if (!bucket.has_leader_status()) return;
    const proto::PbReplicaStatus& leader = bucket.leader_status();
    const Offset start(first_offset(leader));
    const Offset end(leader.high_watermark());
    if (next == kUnknownOffset) next = end;
    expired_ += std::max<int64_t>(start - next, 0);
    cursor_.next[key] = next = std::max(next, start);
    LogRange range{key, model::ServerId(bucket.leader()), next, end, std::nullopt};
    if (!tail_) range.from = std::max(start, end - static_cast<int64_t>(limit_));
    if (leader.has_last_write_ms()) range.last_write = model::Timestamp(leader.last_write_ms());
    if (range.from >= range.to) return;
    ranges_.push_back(range);
    partition_names_.push_back(json_if(bucket.path().has_partition_name(), bucket.path().partition_name()));
  }

  Task<Result<std::shared_ptr<const client::RowMapping>>> mapping(model::SchemaId id) {
    if (!mappings_.contains(id)) {
      model::Schema stored = table_.schema;
      if (id != table_.schema_id) stored = STROM_CO_TRY(co_await call_.schema(table_.path, id));
      STROM_CO_TRY(client::check_readable(stored, table_.schema.columns()));
      mappings_[id] = std::make_shared<client::RowMapping>(
          client::map_rows(stored, table_.schema.columns(), table_.options.log_format));
    }
    co_return mappings_[id];
  }

  // In the window's order. A batch that cannot be decoded is noted and skipped, so that a tail gets past it.
  Task<Status> add_rows(const BatchPart& part) {
    const model::TableBucket& key = ranges_[part.range].bucket;
    if (tail_) cursor_.next[key] = part.to;
    if (part.batch.empty()) co_return Status();
    const auto batch = STROM_CO_TRY(format::LogBatchView::parse(part.batch.view()));
    Result<std::vector<client::ChangedRow>> rows = std::vector<client::ChangedRow>();
    if (const Status intact = batch.check_crc(); intact.ok()) {
      const auto columns = STROM_CO_TRY(co_await mapping(batch.schema()));
      const auto count = static_cast<int32_t>(part.to - part.from);
      rows = client::LogRows(key, nullptr, part.batch, columns, {part.from, count}).decode_changes();
    } else {
      rows = intact.error();
    }
    if (!rows.ok()) {
      call_.missing.push_back(fmt::format("Skipped offsets {} to {} of bucket {}: {}.", part.from,
                                          part.to - 1, key.bucket, rows.error().message));
      co_return Status();
    }
    for (size_t done = 0; done < rows->size() && bytes_ < kMaxRowsBytes; ++done) {
      const size_t index = tail_ ? done : rows->size() - 1 - done;
      const Offset offset = part.from + static_cast<int64_t>(index);
      rows_.push_back({{"partition", partition_names_[part.range]},
                       {"bucket", key.bucket.value},
                       {"offset", std::to_string(offset.value)},
                       {"time", batch.commit_timestamp().value},
                       {"change", change_word((*rows)[index].change)},
                       {"values", cells_json((*rows)[index].row, table_.schema.columns(), bytes_)}});
      if (tail_) cursor_.next[key] = offset.next();
    }
    co_return Status();
  }

  ApiCall& call_;
  const model::TableInfo& table_;
  Cursor cursor_;
  const bool tail_;
  const size_t limit_;
  std::vector<LogRange> ranges_;
  std::vector<Json> partition_names_;  // by range
  int64_t expired_ = 0;
  std::map<model::SchemaId, std::shared_ptr<const client::RowMapping>> mappings_;
  Json rows_ = Json::array();
  size_t bytes_ = 0;
};

}  // namespace

ApiTask list_rows(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto table = STROM_CO_TRY(co_await call.table());
  Cursor cursor = STROM_CO_TRY(cursor_of(call, table));
  RowReader reader(call, table, std::move(cursor), page.limit);
  co_return co_await reader.read();
}

}  // namespace strom::http
