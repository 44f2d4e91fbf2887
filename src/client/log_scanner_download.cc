// How a LogScanner reads offsets that the server has left to it to download.
#include "client/log_scanner.h"
#include "client/log_scanner_source.h"

namespace strom::client {

namespace {

// A range request costs far more latency than a fetch.
constexpr uint64_t kFetchesPerRange = 4;
// While the server may still be asked instead, a store that does not respond is given up soon.
constexpr async::Duration kOptionalDownloadTimeout = std::chrono::seconds(10);

}  // namespace

async::Task<void> LogScanner::download(Bucket* bucket) {
  if (storage_ == nullptr) storage_ = std::make_shared<RemoteStorage>(connection_);
  async::Deadline deadline = connection_.attempt(scope_.until_stopped());
  if (!bucket->read_through) deadline = deadline.earlier(connection_.loop().now() + kOptionalDownloadTimeout);
  const uint64_t range_bytes = kFetchesPerRange * static_cast<uint64_t>(std::max(options_.bucket_bytes, 0));
  auto records = co_await bucket->download->read(*storage_, range_bytes, deadline);
  Status status = records.ok() ? Status() : Status(records.error());
  if (status.ok()) status = co_await accept(bucket, *std::move(records), false);
  // After a failure the server is asked again, since the segment may have expired.
  if (!status.ok() || bucket->download->done()) bucket->download.reset();
  if (!status.ok()) {
    download_failed_ = true;
    if (bucket->read_through) retry(*bucket, status.error(), false);
  }
  bucket->fetching = false;
  --open_downloads_;
  wake();
  arrived_.notify_all();
}

}  // namespace strom::client
