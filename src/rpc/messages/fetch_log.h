// FETCH_LOG: read batches from buckets of some tables; may wait for data. Records go out as the slices that
// they are. Values: they may cross threads. Format: docs/formats/rpc.md, rpc/proto/log.proto. Upstream
// counterpart: FetchLogRequest, FetchLogResponse.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "model/server_life.h"
#include "model/table_bucket.h"
#include "rpc/payload.h"

namespace strom::rpc {

inline constexpr int32_t kReadLocalFirst = 0;
inline constexpr int32_t kReadRemoteFirst = 1;
inline constexpr model::Offset kFetchFromEarliest{-2};

struct FetchLogRequest {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    model::Offset fetch_offset;  // or kFetchFromEarliest
    int32_t max_fetch_bytes = 0;
    std::optional<int32_t> routing_bucket_count;
    std::optional<model::LeaderEpoch> leader_epoch = std::nullopt;  // in which the follower follows
    friend bool operator==(const Bucket&, const Bucket&) = default;
  };
  struct Table {
    model::TableId table;
    bool projection_enabled = false;
    std::vector<int32_t> projected_fields;  // positions in the table's row
    std::vector<Bucket> buckets;
    std::optional<Slice> filter_predicate;  // an encoded PbPredicate
    std::optional<model::SchemaId> filter_schema;
    std::optional<model::SchemaId> reader_schema = std::nullopt;  // absent: the newest
  };
  // See docs/formats/fetch-sessions.md.
  struct Session {
    int64_t id = 0;  // 0: the request has no session
    int64_t epoch = 0;
    bool is_incremental = false;
    std::vector<model::TableBucket> forgotten = {};
  };

  model::ServerId follower = model::kNoServer;  // kNoServer: a client
  int32_t max_bytes = 0;
  std::vector<Table> tables;
  std::optional<Millis> max_wait;
  std::optional<int32_t> min_bytes;  // nothing: answer at once
  std::optional<int32_t> read_preference;
  model::Incarnation follower_incarnation = model::kNoIncarnation;
  bool read_through = false;  // the client does not download remote segments
  Session session = {};
  bool reads_kept = false;  // It may start before the offset to which a refill has truncated a log.

  // Malformed, or a required field missing: kUnknownServerError.
  static Result<FetchLogRequest> decode(const Slice& body);
  // Whether the body starts with a follower's ID, as encoders write it. For metrics, not for authorization.
  static bool names_follower(const Slice& body);
  Payload encode() const;
};

// Where segments that are no longer on the server's disk lie.
struct RemoteLogFetchInfo {
  struct Segment {
    std::string id;
    model::Offset start;
    model::Offset end;
    int32_t size = 0;
    std::optional<model::Timestamp> max_timestamp;
  };
  std::string directory;
  std::optional<std::string> partition_name;
  std::vector<Segment> segments;
  std::optional<int32_t> first_start_position;  // bytes into the first segment
};

struct FetchLogResponse {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    std::optional<Error> error;
    std::optional<model::Offset> high_watermark;
    std::optional<model::Offset> log_start_offset;
    std::optional<RemoteLogFetchInfo> remote;
    std::optional<Payload> records;
    std::optional<model::Offset> filtered_end_offset;
    std::optional<model::Offset> min_retain_offset;
    // For followers.
    std::optional<model::Offset> leader_start = std::nullopt;  // the leader's end when its epoch began
    std::optional<model::Offset> leader_end = std::nullopt;    // and now
    // The writers' state at log_start_offset, for one that has to begin there: beside kLogOffsetOutOfRange.
    std::optional<Slice> writer_snapshot = std::nullopt;
  };
  struct Table {
    model::TableId table;
    std::vector<Bucket> buckets;
  };

  std::vector<Table> tables;
  std::optional<int64_t> session_epoch = std::nullopt;  // that of the request, if the server has its session

  static Result<FetchLogResponse> decode(const Slice& body);
  Payload encode() const;
};

}  // namespace strom::rpc
