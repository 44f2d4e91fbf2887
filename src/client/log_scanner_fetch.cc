// How a LogScanner sends a fetch, and what it does with the response.
#include <algorithm>
#include <utility>

#include "client/admin.h"
#include "client/log_scanner.h"
#include "client/log_scanner_source.h"
#include "format/log_batch.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Instant;
using async::Task;

namespace {

// A server ends a session with its connection anyway, so close() does not wait long for it.
constexpr async::Duration kCloseSessionsTimeout = std::chrono::milliseconds(200);

}  // namespace

rpc::FetchLogRequest LogScanner::request_for(Fetch& fetch) const {
  if (std::exchange(fetch.projected, project_) != project_ || fetch.buckets.empty()) fetch.requester.reset();
  fetch.read_through = download_failed_ || !connection_.options().file_systems;
  rpc::FetchLogRequest request{.max_bytes = options_.request_bytes,
                               .max_wait = std::chrono::duration_cast<Millis>(options_.max_wait),
                               .min_bytes = 1,
                               .read_through = fetch.read_through};
  fetch.requester.fill(request);
  if (!options_.follow) request.session = {};  // A bucket leaves such a scan before it is quiet.
  for (rpc::FetchLogRequest::Table& table : request.tables) {
    table.reader_schema = table_.schema_id;
    table.projection_enabled = fetch.projected;
    if (fetch.projected) table.projected_fields = needed_;
    table.filter_predicate = encoded_filter_;
    if (encoded_filter_) table.filter_schema = table_.schema_id;
  }
  return request;
}

Task<Result<rpc::FetchLogResponse>> LogScanner::ask(Fetch* fetch, rpc::FetchLogRequest request) {
  const Deadline deadline = connection_.attempt(scope_.until_stopped());
  Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(fetch->leader, deadline));
  if (request.session.id != 0) fetch->session_channel = channel;
  co_return co_await rpc::call_as<rpc::FetchLogResponse>(*channel, rpc::ApiKey::kFetchLog, std::move(request),
                                                         deadline);
}

Task<void> LogScanner::fetch(Fetch* fetch) {
  rpc::FetchLogRequest request = request_for(*fetch);
  std::vector<Bucket*> named;
  for (const auto& table : request.tables) {
    for (const auto& asked : table.buckets) {
      named.push_back(fetch->buckets.at({table.table, asked.partition, asked.bucket}));
      named.back()->awaited = true;
    }
  }
  const bool closes = fetch->buckets.empty();
  auto response = co_await ask(fetch, std::move(request));
  if (!response.ok()) {
    while (!fetch->buckets.empty()) settle(*fetch, *fetch->buckets.begin()->second, response.error());
  } else if (fetch->requester.accept(*response)) {  // Otherwise the next request names all buckets again.
    if (!fetch->requester.is_open()) fetch->session_channel = nullptr;
    co_await receive_all(fetch, *std::move(response));
    for (Bucket* bucket : named) {
      if (bucket->awaited && fetch->buckets.contains(bucket->key))
        settle(*fetch, *bucket, make_error(ErrorCode::kNetwork, "the response is missing the bucket"));
    }
  }
  if (closes) fetch->requester.reset();
  fetch->running = false;
  wake();
  arrived_.notify_all();
}

Task<void> LogScanner::receive_all(Fetch* fetch, rpc::FetchLogResponse response) {
  for (auto& table : response.tables) {
    for (auto& answer : table.buckets) {
      const auto found = fetch->buckets.find({table.table, answer.partition, answer.bucket});
      if (found == fetch->buckets.end()) continue;
      Bucket* bucket = found->second;
      bucket->read_through = fetch->read_through;
      const Status outcome = co_await receive(bucket, std::move(answer), fetch->projected);
      settle(*fetch, *bucket, outcome);
    }
  }
}

// Keeps the bucket in its fetch, at its new offset, or releases it.
void LogScanner::settle(Fetch& fetch, Bucket& bucket, const Status& outcome) {
  bucket.awaited = false;
  if (outcome.ok() && !bucket.download && !bucket.done()) return want(fetch, bucket);
  release(fetch, bucket);
  if (outcome.ok()) return;
  retry(bucket, outcome.error(), fetch.projected);
  if (means_stale_metadata(outcome.code())) bucket.source.placement = nullptr;
}

// The connection may outlive the scanner by far.
Task<void> LogScanner::close_sessions() {
  const Deadline deadline = Deadline::after(connection_.loop(), kCloseSessionsTimeout);
  for (const auto& one : fetches_) {
    const Channel channel = std::exchange(one->session_channel, nullptr);
    if (channel == nullptr) continue;
    while (!one->buckets.empty()) release(*one, *one->buckets.begin()->second);
    (void)co_await rpc::call_as<rpc::FetchLogResponse>(*channel, rpc::ApiKey::kFetchLog, request_for(*one),
                                                       deadline);
  }
}

Task<Status> LogScanner::receive(Bucket* bucket, rpc::FetchLogResponse::Bucket answer, bool projected) {
  if (answer.error) co_return *answer.error;
  if (answer.high_watermark) bucket->high_watermark = answer.high_watermark;
  if (answer.remote) {
    bucket->download = STROM_CO_TRY(SegmentDownload::start(*std::move(answer.remote), bucket->next));
    co_return Status();
  }
  STROM_CO_TRY(co_await accept(bucket, answer.records ? answer.records->flatten() : Slice(), projected));
  if (answer.filtered_end_offset) bucket->next = std::max(bucket->next, *answer.filtered_end_offset);
  if (bucket->next != rpc::kFetchFromEarliest || options_.follow) co_return Status();
  // A response without records does not tell where the log starts now, which may be the end of the scan.
  Admin admin(connection_);
  const Deadline deadline = connection_.attempt(scope_.until_stopped());
  const auto starts =
      STROM_CO_TRY(co_await admin.offsets(bucket->source.path, Position::earliest(), deadline));
  const auto index = static_cast<size_t>(bucket->key.bucket.value);
  if (index < starts.size()) bucket->next = starts[index];
  co_return Status();
}

// Queues the batches for poll(), as far as they are in the scan's range.
Task<Status> LogScanner::accept(Bucket* bucket, Slice records, bool projected) {
  bucket->failing_since = Instant::never();
  bucket->backoff.reset();
  totals_.bytes += records.size();
  format::LogBatchIterator batches(records.view(), format::PartialTail::kAllowed);
  while (STROM_CO_TRY(batches.next())) {
    const format::LogBatchView& batch = batches.batch();
    const model::Offset from = std::max(bucket->next, batch.base_offset());
    const model::Offset to = std::min(bucket->end, batch.base_offset() + batch.record_count());
    const Slice bytes = records.sub(batches.position(), batch.size());
    if (from < to) {
      auto rows = STROM_CO_TRY(co_await mapping(batch.schema(), projected));
      const LogRows::Range range{from, static_cast<int32_t>(to - from)};
      ready_.push_back({LogRows(bucket->key, bucket->source.partition, bytes, std::move(rows), range),
                        !projected && options_.check_crc});
      ready_bytes_ += bytes.size();
      totals_.rows += static_cast<uint64_t>(range.count);
      ++totals_.batches;
    }
    bucket->next = std::max(bucket->next, batch.next_offset());
    bucket->from_earliest = false;
  }
  co_return Status();
}

// What to do about a bucket that could not be read.
void LogScanner::retry(Bucket& bucket, const Error& error, bool projected) {
  const Instant now = connection_.loop().now();
  if (projected && error.code == ErrorCode::kInvalidColumnProjection) {
    project_ = false;  // the server cannot project a batch of another schema: read whole rows
    return;
  }
  if (error.code == ErrorCode::kLogOffsetOutOfRange && bucket.from_earliest) {
    bucket.next = rpc::kFetchFromEarliest;  // the oldest records were removed meanwhile
    return;
  }
  bucket.failing_since = std::min(bucket.failing_since, now);
  const bool damaged = error.code == ErrorCode::kCorruptRecord || error.code == ErrorCode::kCorruptMessage;
  if (damaged || !may_pass(error.code) || now - bucket.failing_since > options_.patience) {
    return fail(unreadable(bucket.source.path, bucket.key.bucket, bucket.next, error));
  }
  bucket.last_error = error;
  bucket.retry_at = now + pause_after(error.code, bucket.backoff, connection_.random());
}

std::optional<Error> LogScanner::retrying() const {
  for (const auto& source : sources_) {
    for (const auto& bucket : source->buckets) {
      if (bucket->failing_since != Instant::never() && !bucket->last_error.message.empty())
        return unreadable(source->path, bucket->key.bucket, bucket->next, bucket->last_error);
    }
  }
  return std::nullopt;
}

Task<Result<std::shared_ptr<const RowMapping>>> LogScanner::mapping(model::SchemaId schema, bool projected) {
  const auto key = std::make_pair(schema, projected);
  if (auto known = mappings_.find(key); known != mappings_.end()) co_return known->second;
  model::Schema stored = table_.schema;
  if (schema != table_.schema_id) {
    const Deadline deadline = connection_.attempt(scope_.until_stopped());
    stored = STROM_CO_TRY(co_await Admin(connection_).schema(table_.path, schema, deadline)).schema;
  }
  STROM_CO_TRY(check_readable(stored, columns_));
  if (projected) stored = STROM_CO_TRY(needed_of(stored));
  auto made = std::make_shared<RowMapping>(map_rows(stored, columns_, table_.options.log_format));
  if (options_.filter) made->filter = options_.filter->for_schema(table_.schema, stored);
  co_return mappings_[key] = std::move(made);
}

// A projected batch has the columns that were asked for, in the order of the schema.
Result<model::Schema> LogScanner::needed_of(const model::Schema& written) const {
  model::Schema::Parts parts;
  for (const model::Column& column : written.columns()) {
    const bool needed = std::ranges::any_of(needed_, [&](int32_t position) {
      return table_.schema.columns()[static_cast<size_t>(position)].id == column.id;
    });
    if (needed) parts.columns.push_back(column);
  }
  return model::Schema::make(std::move(parts));
}

}  // namespace strom::client
