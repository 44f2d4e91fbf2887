// Cursor: a position between the records of each bucket, from which to read in either direction. The client
// holds it, so the server keeps no state between polls. Pure; any thread.
//     TABLE_ID.BUCKET.NEWEST_PARTITION_ID{_PARTITION_ID.BUCKET.OFFSET}[~PARTITION]      -1 is none
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/table_bucket.h"

namespace strom::http {

// Keeps a cursor within the URL limits of proxies.
inline constexpr size_t kMaxCursorBuckets = 256;
// The offset of a bucket that could not be reached yet: it starts at its end.
inline constexpr model::Offset kUnknownOffset{-1};

struct Cursor {
  model::TableId table;
  // The filters of the first request.
  std::optional<std::string> partition;
  std::optional<model::BucketId> bucket;
  model::PartitionId newest_partition{-1};  // partitions with a higher ID are read from their start
  std::map<model::TableBucket, model::Offset> next;

  std::string to_string() const;
  // kInvalidConfig.
  static Result<Cursor> parse(std::string_view text);

  friend bool operator==(const Cursor&, const Cursor&) = default;
};

}  // namespace strom::http
