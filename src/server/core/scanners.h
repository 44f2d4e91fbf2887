// Scanners: the scans of whole buckets that clients have open on one shard. A client reads a scan in several
// requests, on any connection; between them it waits here until its last page is read, it is closed, the
// bucket is not led here any more, or it was silent for too long. Lives on: the shard of the buckets.
// Upstream counterpart: kv/scan/ScannerManager.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "async/runtime.h"
#include "base/metrics.h"
#include "kv/scan.h"
#include "model/table_bucket.h"

namespace strom::server {

struct ScannerLimits {
  async::Duration ttl = std::chrono::minutes(10);  // kv.scanner.ttl
  size_t per_bucket = 8;                           // kv.scanner.max-per-bucket
  size_t per_server = 200;                         // kv.scanner.max-per-server
  size_t page_bytes = 10 << 20;                    // kv.scanner.max-batch-size
};

// Scans that are open on all shards together. Any thread.
struct ScannerCount {
  ScannerCount() = default;
  explicit ScannerCount(const MetricScope& server)
      : shown(server.gauge("kvScannerCount", "Number of open KV scanners.")) {}
  std::atomic<size_t> open = 0;
  Gauge shown;
};

struct ScannerPage {
  std::string scanner;  // for the next request; empty: the bucket has no rows
  kv::ScanPage page;
  model::Offset log_offset;  // the changelog goes on from here
};

class Scanners {
 public:
  // All outlive it.
  Scanners(async::Runtime& runtime, size_t shard) : runtime_(runtime), shard_(shard) {}
  // To be called before the first request.
  void configure(const ScannerLimits& limits, std::shared_ptr<ScannerCount> count);

  // The shard that has the scanner; nothing when no server gave such an id.
  static std::optional<size_t> shard_of(std::string_view scanner);

  // The first page of a scan that begins, with at most `limit` rows in all pages. kTooManyScanners; errors of
  // kv::Scan.
  async::Task<Result<ScannerPage>> open(model::TableBucket bucket, std::shared_ptr<kv::Scan> scan,
                                        std::optional<int64_t> limit, size_t max_bytes);
  // The page after that of call `call` - 1. kUnknownScannerId, kScannerExpired, kInvalidScanRequest; errors
  // of kv::Scan. Each of them closes the scanner, but for a call that comes while another is served.
  async::Task<Result<ScannerPage>> next(std::string scanner, int32_t call, size_t max_bytes);
  // Nothing when it is not open.
  std::optional<model::TableId> table_of(std::string_view scanner) const;
  // Without effect when it is not open.
  async::Task<void> close(std::string scanner);
  // Closes those that have been silent for too long.
  async::Task<void> expire();

 private:
  struct Session {
    model::TableBucket bucket;
    std::shared_ptr<kv::Scan> scan;
    int64_t rows_left;
    int32_t next_call = 0;
    bool reading = false;
    async::Instant last_use{};
  };
  using Sessions = std::map<std::string, std::shared_ptr<Session>, std::less<>>;

  Status take_place(const model::TableBucket& bucket) const;
  std::string new_id();
  async::Task<Result<ScannerPage>> read(std::string scanner, std::shared_ptr<Session> session,
                                        size_t max_bytes);
  std::shared_ptr<Session> take_out(std::string_view scanner);
  void remember_expired(const std::string& scanner);
  Error unknown(const std::string& scanner) const;
  async::Instant now() const { return runtime_.loop(shard_).now(); }

  async::Runtime& runtime_;
  const size_t shard_;
  ScannerLimits limits_;
  std::shared_ptr<ScannerCount> count_ = std::make_shared<ScannerCount>();
  Sessions sessions_;
  std::map<std::string, async::Instant> expired_;  // for twice the ttl, and since when
};

}  // namespace strom::server
