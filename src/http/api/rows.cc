// GET /api/v1/tables/{database}/{table}/rows: one page of a log, forwards or backwards from a position.
#include "base/check.h"
#include "client/log_rows.h"
#include "format/log_batch.h"
#include "http/api/log_page.h"
#include "http/api/log_seek.h"
#include "http/api/routes.h"
#include "rpc/yield.h"

namespace strom::http {

using async::Task;
using model::Offset;

namespace {

// The first window is small, which suffices if many records match. Each further one is larger.
constexpr int64_t kFirstFilterWindow = 1000;
constexpr int64_t kWindowGrowth = 16;
constexpr int64_t kMaxWindowRecords = 1 << 20;
constexpr int64_t kMaxSelectedRecords = 16'000;  // A selector gets all rows of a window at once.
// A step backwards fetches its whole range of every bucket, so the ranges share about this many bytes.
constexpr int64_t kBackwardBytes = 16 << 20;
constexpr int64_t kMinBackwardBytesPerBucket = 512 << 10;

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

// Reads one response. A bucket's position moves only over adjacent records that were examined, so reading may
// stop anywhere without skipping or repeating one.
class RowReader {
 public:
  RowReader(ApiCall& call, const model::TableInfo& table, const RowQuery& query, LogStart start,
            RecordSink sink)
      : call_(call),
        table_(table),
        query_(query),
        sink_(std::move(sink)),
        start_(std::move(start)),
        logs_(start_.logs),
        first_window_(query.filters() ? kFirstFilterWindow : query.limit),
        scan_deadline_(call.within(kMaxScanTime)) {}

  Task<Result<Json>> read() {
    for (int64_t size = first_window_; !should_stop();
         size = std::min(size * kWindowGrowth, query_.selector ? kMaxSelectedRecords : kMaxWindowRecords)) {
      if (!STROM_CO_TRY(co_await read_window(std::min(size, query_.max_scanned - scanned_)))) break;
    }
    co_return response();
  }

 private:
  int64_t room() const { return query_.limit - records_; }
  bool is_full() const { return room() == 0 || bytes_ >= kMaxRowsBytes || scanned_ >= query_.max_scanned; }
  bool should_stop() const {
    return is_full() || (scanned_ >= first_window_ && scan_deadline_.passed(call_.session.loop()));
  }

  LogRange next_range(const BucketLog& log, int64_t window_size) const {
    LogRange range = log.all;
    if (query_.forwards()) {
      range.from = log.position;
      return range;
    }
    const int64_t bytes = std::max(kBackwardBytes / std::ssize(logs_), kMinBackwardBytesPerBucket);
    range.to = log.position;
    range.from = std::max(range.from,
                          range.to - std::min(window_size, std::max(query_.limit, bytes / log.record_bytes)));
    // Local records stay readable while remote storage fails.
    if (range.to > log.local_start) range.from = std::max(range.from, log.local_start);
    return range;
  }

  // Returns whether another window may get further.
  Task<Result<bool>> read_window(int64_t size) {
    const bool forwards = query_.forwards();
    std::vector<LogRange> ranges;
    ranges.reserve(logs_.size());
    for (const BucketLog& log : logs_) ranges.push_back(next_range(log, size));
    LogWindow window(call_, forwards ? LogWindow::Keep::kOldest : LogWindow::Keep::kNewest,
                     static_cast<size_t>(query_.filters() ? size : room()));
    STROM_CO_TRY(co_await window.read(ranges));
    const int64_t scanned_before = scanned_;
    if (query_.selector) {
      STROM_CO_TRY(co_await select(window.parts(), ranges));
      co_return scanned_ > scanned_before && !window.failed();
    }
    for (const BatchPart& part : window.parts()) {
      BucketLog& log = logs_[part.range];
      if ((forwards ? part.from : part.to) != log.position)
        continue;  // The fetch of the records between failed.
      STROM_CO_TRY(co_await examine(part, log));
      co_await rpc::Yield{call_.session.loop()};
      // The next record by time may be one of this bucket that the window did not reach.
      const bool exhausted =
          !forwards && log.position == ranges[part.range].from && log.position > log.all.from;
      if (exhausted || should_stop()) break;
    }
    co_return scanned_ > scanned_before && !window.failed();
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

  // A batch that cannot be decoded is noted and has no rows, so that a reader gets past it.
  Task<Result<std::vector<client::ChangedRow>>> decode(const BatchPart& part,
                                                       const format::LogBatchView& batch) {
    const model::TableBucket& key = logs_[part.range].all.bucket;
    Status intact = batch.check_crc();
    if (intact.ok()) {
      const auto columns = STROM_CO_TRY(co_await mapping(batch.schema()));
      const auto count = static_cast<int32_t>(part.to - part.from);
      auto rows = client::LogRows(key, nullptr, part.batch, columns, {part.from, count}).decode_changes();
      if (rows.ok()) co_return rows;
      intact = rows.error();
    }
    call_.missing.push_back(fmt::format("Skipped offsets {} to {} of bucket {}: {}.", part.from, part.to - 1,
                                        key.bucket, intact.error().message));
    co_return std::vector<client::ChangedRow>();
  }

  void advance(BucketLog& log, int64_t offsets) {
    log.position = query_.forwards() ? log.position + offsets : log.position - offsets;
    scanned_ += offsets;
    STROM_CHECK(log.position >= log.all.from && log.position <= log.all.to, "left the log of {}",
                log.all.bucket);
  }

  Task<Status> examine(const BatchPart& part, BucketLog& log) {
    if (part.batch.empty()) {
      advance(log, part.to - part.from);
      co_return Status();
    }
    const auto batch = STROM_CO_TRY(format::LogBatchView::parse(part.batch.view()));
    const auto rows = STROM_CO_TRY(co_await decode(part, batch));
    if (rows.empty()) advance(log, part.to - part.from);
    for (size_t done = 0; done < rows.size() && !is_full(); ++done) {
      const Offset offset = query_.forwards() ? log.position : log.position - 1;
      const client::ChangedRow& record = rows[static_cast<size_t>(offset - part.from)];
      advance(log, 1);
      if (query_.filter && !query_.filter->matches(record.row)) continue;
      ++records_;
      bytes_ += sink_({log.partition_name, log.all.bucket.bucket, offset, batch.commit_timestamp(),
                       change_word(record.change), record.row});
    }
    co_return Status();
  }

  // Does what read_window() and examine() do, in two passes around one call of the selector.
  Task<Status> select(const std::vector<BatchPart>& parts, const std::vector<LogRange>& ranges) {
    const bool forwards = query_.forwards();
    std::map<size_t, Offset> reached;
    std::vector<std::pair<const BatchPart*, size_t>> steps;  // each with its number of rows
    std::vector<format::RowValue> rows;
    for (const BatchPart& part : parts) {
      Offset& position = reached.try_emplace(part.range, logs_[part.range].position).first->second;
      if ((forwards ? part.from : part.to) != position) continue;
      std::vector<client::ChangedRow> decoded;
      if (!part.batch.empty()) {
        const auto batch = STROM_CO_TRY(format::LogBatchView::parse(part.batch.view()));
        decoded = STROM_CO_TRY(co_await decode(part, batch));
      }
      if (!forwards) std::ranges::reverse(decoded);
      for (client::ChangedRow& record : decoded) rows.push_back(std::move(record.row));
      steps.emplace_back(&part, decoded.size());
      position = forwards ? part.to : part.from;
      if (!forwards && position == ranges[part.range].from && position > logs_[part.range].all.from) break;
      co_await rpc::Yield{call_.session.loop()};
    }
    std::vector<Json> shown;
    if (!rows.empty())
      shown = STROM_CO_TRY(co_await query_.selector(std::move(rows), static_cast<size_t>(room())));
    const format::RowValue no_row;
    auto next = shown.begin();
    for (const auto& [part, count] : steps) {
      BucketLog& log = logs_[part->range];
      if (count == 0) advance(log, part->to - part->from);
      for (size_t done = 0; done < count; ++done, ++next) {
        if (is_full() || next == shown.end()) co_return Status();
        const Offset offset = forwards ? log.position : log.position - 1;
        advance(log, 1);
        if (next->is_null()) continue;
        ++records_;
        bytes_ +=
            sink_({log.partition_name, log.all.bucket.bucket, offset, part->time, "append", no_row, &*next});
      }
    }
    co_return Status();
  }

  Json response() {
    const bool forwards = query_.forwards();
    Cursor reached = start_.cursor;
    for (const BucketLog& log : logs_) reached.next.at(log.all.bucket) = log.position;
    int64_t earlier = 0;
    int64_t remaining = 0;
    for (const BucketLog& log : forwards ? start_.logs : logs_) earlier += log.position - log.all.from;
    for (const BucketLog& log : forwards ? logs_ : start_.logs) remaining += log.all.to - log.position;
    return {{"cursor", (forwards ? reached : start_.cursor).to_string()},
            {"before", (forwards ? start_.cursor : reached).to_string()},
            {"remaining", std::to_string(remaining)},
            {"earlier", std::to_string(earlier)},
            {"scanned", std::to_string(scanned_)},
            {"at_end", start_.is_complete() && (forwards ? remaining : earlier) == 0},
            {"omitted_buckets", start_.omitted_buckets},
            {"hides_records", start_.hides_records},
            {"missing", call_.missing}};
  }

  ApiCall& call_;
  const model::TableInfo& table_;
  const RowQuery& query_;
  const RecordSink sink_;
  const LogStart start_;
  std::vector<BucketLog> logs_;  // with the positions reached
  const int64_t first_window_;
  const async::Deadline scan_deadline_;
  std::map<model::SchemaId, std::shared_ptr<const client::RowMapping>> mappings_;
  int64_t records_ = 0;
  size_t bytes_ = 0;
  int64_t scanned_ = 0;
};

}  // namespace

Task<Result<Json>> read_log_page(ApiCall& call, const model::TableInfo& table, const RowQuery& query,
                                 RecordSink sink) {
  LogStart start = STROM_CO_TRY(co_await seek_log(call, table, query));
  RowReader reader(call, table, query, std::move(start), std::move(sink));
  co_return co_await reader.read();
}

ApiTask list_rows(ApiCall& call) {
  const auto table = STROM_CO_TRY(co_await call.table());
  const RowQuery query = STROM_CO_TRY(co_await parse_row_query(call, table));
  Json rows = Json::array();
  const RecordSink add = [&](const PageRecord& record) {
    size_t bytes = 0;
    rows.push_back({{"partition", or_null(record.partition)},
                    {"bucket", record.bucket.value},
                    {"offset", std::to_string(record.offset.value)},
                    {"time", record.time.value},
                    {"change", record.change},
                    {"values", cells_json(record.row, table.schema.columns(), bytes)}});
    return bytes;
  };
  const Json page = STROM_CO_TRY(co_await read_log_page(call, table, query, add));
  if (!query.forwards()) std::reverse(rows.begin(), rows.end());
  Json body{{"columns", result_columns_json(table.schema.columns())}, {"rows", std::move(rows)}};
  body.update(page);
  cut_long_cells(body);
  co_return body;
}

}  // namespace strom::http
