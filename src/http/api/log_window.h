// LogWindow: the newest or the oldest records among those of many buckets, in bounded memory. It selects by
// batch headers, so only the batches that remain have to be decoded. Lives on: the HTTP loop.
#pragma once

#include <vector>

#include "http/api/call.h"

namespace strom::http {

// The offsets [from, to) of one bucket.
struct LogRange {
  model::TableBucket bucket;
  model::ServerId leader;
  model::Offset from;
  model::Offset to;
  std::optional<model::Timestamp> last_write;          // no record is newer
  std::optional<int32_t> bucket_count = std::nullopt;  // of its partition, if the table was rescaled
};

// The offsets [from, to) of one batch.
struct BatchPart {
  size_t range = 0;       // index of its LogRange
  model::Timestamp time;  // of the commit, but never before that of an earlier batch of the bucket
  model::Offset from;
  model::Offset to;
  Slice batch;  // empty if these offsets have no records
};

class LogWindow {
 public:
  enum class Keep { kNewest, kOldest };
  LogWindow(ApiCall& call, Keep keep, size_t max_records)
      : call_(call), keep_(keep), max_records_(max_records) {}

  // Fetches from the leaders. Buckets that fail are noted in call.missing. With kOldest, the parts of each
  // range are a gap-free prefix of it. With kNewest they are a suffix, if the range was read to its end.
  async::Task<Status> read(const std::vector<LogRange>& ranges);

  // Those to keep come first: newest first for kNewest.
  const std::vector<BatchPart>& parts() const { return parts_; }
  bool failed() const { return failed_; }

 private:
  async::Task<Status> read_range(size_t index, LogRange range, async::Deadline deadline);
  async::Task<Result<Slice>> fetch(LogRange range, async::Deadline deadline);
  void trim();

  ApiCall& call_;
  const Keep keep_;
  const size_t max_records_;
  std::map<model::ServerId, async::Address> servers_;
  std::map<model::ServerId, Error> failed_servers_;
  std::vector<BatchPart> parts_;
  bool full_ = false;
  bool failed_ = false;
};

}  // namespace strom::http
