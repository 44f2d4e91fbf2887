#include "http/api/log_window.h"

#include <functional>
#include <tuple>

#include "async/join.h"
#include "format/log_batch.h"
#include "rpc/messages/fetch_log.h"

namespace strom::http {

using async::Deadline;
using async::Task;

namespace {

constexpr size_t kConcurrentFetches = 8;
constexpr int32_t kFetchBytes = 512 << 10;
constexpr size_t kMaxWindowBytes = 16 << 20;
// Of a request's time, this much is left for reading schemas.
constexpr async::Duration kDecodeReserve = std::chrono::milliseconds(500);

}  // namespace

Task<Status> LogWindow::read(const std::vector<LogRange>& ranges) {
  std::vector<size_t> indexes;
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (ranges[i].from < ranges[i].to) indexes.push_back(i);
  }
  if (indexes.empty()) co_return Status();
  // Once recently written buckets have filled the window, the others need no fetch.
  if (keep_ == Keep::kNewest)
    std::ranges::sort(indexes, std::greater(), [&](size_t i) { return ranges[i].last_write; });
  servers_ = STROM_CO_TRY(co_await call_.session.tablet_servers(call_.deadline));
  const Deadline deadline{async::Instant{call_.deadline.at.ns - kDecodeReserve.count()}, call_.deadline.stop};
  const auto results = co_await async::for_each(call_.session.loop(), std::move(indexes), kConcurrentFetches,
                                                [&](size_t i) { return read_range(i, ranges[i], deadline); });
  const auto failed = std::ranges::find(results, false, &Status::ok);
  failed_ = failed != results.end();
  if (failed_) {
    call_.missing.push_back(fmt::format("Failed to read {} of {} buckets: {}.",
                                        std::ranges::count(results, false, &Status::ok), results.size(),
                                        failed->error().message));
  }
  co_return Status();
}

Task<Status> LogWindow::read_range(size_t index, LogRange range, Deadline deadline) {
  model::Timestamp time = model::kNoTimestamp;
  while (range.from < range.to) {
    if (full_) {  // stop unless the rest of the range can displace a part
      const model::Timestamp edge = parts_.back().time;
      if (keep_ == Keep::kNewest && range.last_write && *range.last_write < edge) break;
      if (keep_ == Keep::kOldest &&
          std::tie(time, index, range.from) >= std::tie(edge, parts_.back().range, parts_.back().to))
        break;
    }
    const model::Offset start = range.from;
    const Slice records = STROM_CO_TRY(co_await fetch(range, deadline));
    format::LogBatchIterator batches(records.view(), format::PartialTail::kAllowed);
    Result<bool> more = batches.next();
    for (; more.ok() && *more && range.from < range.to; more = batches.next()) {
      const format::LogBatchView& batch = batches.batch();
      if (batch.next_offset() <= range.from) continue;
      time = std::max(time, batch.commit_timestamp());
      const model::Offset from = std::clamp(batch.base_offset(), range.from, range.to);
      if (from > range.from)
        parts_.push_back({index, time, range.from, from, Slice()});  // Compaction left a gap.
      range.from = std::min(range.to, batch.next_offset());
      if (from >= range.from) continue;
      // A copy, because a slice would keep the whole response alive.
      parts_.push_back(
          {index, time, from, range.from, batch.record_count() > 0 ? Slice::copy(batch.bytes()) : Slice()});
    }
    trim();
    if (!more.ok()) co_return std::move(more).error();
    if (range.from == start) break;  // a new leader's high watermark can be lower for a moment
  }
  co_return Status();
}

Task<Result<Slice>> LogWindow::fetch(LogRange range, Deadline deadline) {
  if (const auto failed = failed_servers_.find(range.leader); failed != failed_servers_.end())
    co_return failed->second;
  const auto address = servers_.find(range.leader);
  if (address == servers_.end())
    co_return make_error(ErrorCode::kLeaderNotAvailable, "tablet server {} is down", range.leader);
  auto channel = co_await call_.session.channel(address->second, deadline);
  if (!channel.ok()) co_return failed_servers_[range.leader] = channel.error();

  rpc::FetchLogRequest request{.max_bytes = kFetchBytes, .read_through = true};
  // No batch is older than the first schema, so all arrive as stored. The caller maps their columns.
  request.tables.push_back({.table = range.bucket.table, .reader_schema = model::SchemaId(1)});
  request.tables[0].buckets.push_back({.partition = range.bucket.partition,
                                       .bucket = range.bucket.bucket,
                                       .fetch_offset = range.from,
                                       .max_fetch_bytes = kFetchBytes,
                                       .routing_bucket_count = range.bucket_count});
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::FetchLogResponse>(**channel, rpc::ApiKey::kFetchLog,
                                                                            std::move(request), deadline));
  if (response.tables.empty() || response.tables[0].buckets.empty())
    co_return make_error(ErrorCode::kNetwork, "the fetch response lacks bucket {}", range.bucket);
  const auto& bucket = response.tables[0].buckets[0];
  if (bucket.error) co_return *bucket.error;
  co_return bucket.records ? bucket.records->flatten() : Slice();
}

void LogWindow::trim() {
  std::ranges::sort(parts_, [this](const BatchPart& a, const BatchPart& b) {
    const auto order = std::tie(a.time, a.range, a.from) <=> std::tie(b.time, b.range, b.from);
    return keep_ == Keep::kOldest ? order < 0 : order > 0;
  });
  auto room = static_cast<int64_t>(max_records_);
  size_t bytes = 0;
  size_t kept = 0;
  for (; kept < parts_.size() && room > 0 && bytes < kMaxWindowBytes; ++kept) {
    BatchPart& part = parts_[kept];
    bytes += sizeof(part) + part.batch.size();
    if (part.batch.empty()) continue;
    const int64_t count = std::min(room, part.to - part.from);
    if (keep_ == Keep::kOldest) part.to = part.from + count;
    if (keep_ == Keep::kNewest) part.from = part.to - count;
    room -= count;
  }
  parts_.resize(kept);
  full_ = room == 0 || bytes >= kMaxWindowBytes;
}

}  // namespace strom::http
