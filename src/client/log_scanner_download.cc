// How a LogScanner reads offsets that the server has left to it to download.
#include "client/log_scanner.h"
#include "client/log_scanner_source.h"
#include "client/range_queue.h"
#include "format/log_batch.h"

namespace strom::client {

namespace {

// A range request costs far more latency than a fetch.
constexpr uint64_t kFetchesPerRange = 4;
// While the server may still be asked instead, a store that does not respond is given up soon.
constexpr async::Duration kOptionalDownloadTimeout = std::chrono::seconds(10);
// The window of a download is this multiple of what the scan has read. All of them together have at most
// kResponsesAhead times ScanOptions::request_bytes, or one range each.
constexpr uint64_t kDownloadGrowth = 4;
constexpr uint64_t kResponsesAhead = 2;
constexpr size_t kMaxRangesAhead = 16;

}  // namespace

// A bucket keeps its place among the open downloads until its list ends, so only those hold ranges.
async::Task<void> LogScanner::download(Bucket* bucket) {
  if (storage_ == nullptr) storage_ = std::make_shared<RemoteStorage>(connection_);
  SegmentDownload& segments = *bucket->download;
  const auto response_bytes = static_cast<uint64_t>(std::max(options_.request_bytes, 1));
  const uint64_t range_bytes =
      std::max<uint64_t>(kFetchesPerRange * static_cast<uint64_t>(std::max(options_.bucket_bytes, 0)),
                         format::kMaxLogBatchHeaderSize);
  RangeQueue ranges(*storage_, scope_.stop_source());
  uint64_t downloaded = 0;
  Status status;
  while (status.ok() && !segments.done() && !bucket->done() && !failed_ && !scope_.stopping()) {
    async::Deadline deadline = connection_.attempt(scope_.until_stopped());
    if (!bucket->read_through)
      deadline = deadline.earlier(connection_.loop().now() + kOptionalDownloadTimeout);
    // The link may have been too slow for the last window, so after a failure each download starts small.
    const uint64_t streak = download_failed_ ? downloaded : totals_.bytes;
    const uint64_t window = std::max(
        range_bytes, std::min(kDownloadGrowth * streak, kResponsesAhead * response_bytes / open_downloads_));
    while (ranges.size() == 0 || (ranges.size() < kMaxRangesAhead && ranges.bytes() < window &&
                                  segments.has_range_before(bucket->end)))
      ranges.push(segments.next_range(range_bytes), deadline.at);
    RangeQueue::Read read = co_await ranges.pop();
    downloaded += read.range.length;
    std::vector<Slice> batches;
    status = read.bytes.ok() ? segments.add(read.range, Slice::own(*std::move(read.bytes)), batches)
                             : Status(read.bytes.error());
    for (Slice& records : batches) {
      const Status accepted = co_await accept(bucket, std::move(records), false);
      if (accepted.ok()) continue;
      status = accepted;
      break;
    }
    arrived_.notify_all();
    while (status.ok() && !bucket->done() && ready_bytes_ >= response_bytes && !scope_.stopping())
      co_await work_.wait(scope_.until_stopped());
  }
  co_await ranges.close();
  // After a failure the server is asked again, since the segment may have expired.
  bucket->download.reset();
  if (!status.ok() && !bucket->done()) {
    download_failed_ = true;
    if (bucket->read_through) retry(*bucket, status.error(), false);
  }
  bucket->fetching = false;
  --open_downloads_;
  wake();
  arrived_.notify_all();
}

}  // namespace strom::client
