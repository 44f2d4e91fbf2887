// What a LogScanner knows about a partition and its buckets, a request that it sends, and what has arrived.
// Internal to log_scanner*.cc.
#pragma once

#include "client/log_scanner.h"
#include "client/segment_download.h"
#include "rpc/fetch_requester.h"

namespace strom::client {

// The table, or one of its partitions.
struct LogScanner::Source {
  model::PhysicalTablePath path;
  std::shared_ptr<const std::string> partition;  // for the rows
  std::shared_ptr<const Placement> placement;    // null: to be asked for
  std::vector<std::unique_ptr<Bucket>> buckets;
  bool locating = false;  // locate() runs
  bool gone = false;      // the partition was dropped
  int32_t bucket_count = 0;
};

struct LogScanner::Bucket {
  Source& source;
  model::TableBucket key;
  model::Offset next;            // or kFetchFromEarliest
  model::Offset end{INT64_MAX};  // of the scan
  bool from_earliest = false;    // nothing was read yet, so the start may still move on
  Backoff backoff;
  bool fetching = false;  // it is in a Fetch, or a download runs
  bool awaited = false;   // the response to the open request must have it
  async::Instant retry_at{0};
  async::Instant failing_since = async::Instant::never();
  Error last_error = {};      // while it is failing
  bool read_through = false;  // its last fetch asked the server to read remote segments
  std::optional<SegmentDownload> download = std::nullopt;  // takes the place of fetches while it lasts
  std::optional<model::Offset> high_watermark = std::nullopt;

  bool done() const { return next >= end; }
};

// Buckets that are fetched together from one leader, one request at a time. They stay until they fail, end or
// are downloaded.
struct LogScanner::Fetch {
  model::ServerId leader;
  rpc::FetchRequester requester;  // has the same buckets
  std::map<model::TableBucket, Bucket*> buckets = {};
  bool running = false;
  uint64_t placements = 0;            // LogScanner::placements_ when its buckets' leaders were last checked
  Channel session_channel = nullptr;  // on which the server may have its session
  // Of the last request.
  bool projected = false;
  bool read_through = true;
};

// A batch that poll() has not given yet.
struct LogScanner::Arrived {
  LogRows rows;
  bool check_crc = false;
};

// For the caller of the scan.
inline Error unreadable(const model::PhysicalTablePath& path, model::BucketId bucket, model::Offset at,
                        const Error& error) {
  return in_context(error, "failed to read bucket {} of {} at offset {}", bucket, path, at);
}

}  // namespace strom::client
