// PUT_KV: upsert and delete rows in buckets of one primary-key table. Records stay slices of the request's
// frame. Values: they may cross threads. Format: docs/formats/rpc.md, rpc/proto/kv.proto. Upstream
// counterpart: PutKvRequest, PutKvResponse.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "model/source_position.h"
#include "model/table_bucket.h"
#include "rpc/payload.h"

namespace strom::rpc {

// How rows meet those that are there.
inline constexpr int32_t kMergeRows = 0;      // by the table's merge engine
inline constexpr int32_t kOverwriteRows = 1;  // the last one wins, whatever the engine

struct PutKvRequest {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    Slice records;  // one KV batch, not looked at yet
    std::optional<std::string> original_partition_name;
    std::optional<int32_t> routing_bucket_count;
    std::optional<model::SourceCondition> source = std::nullopt;  // Strom's own, for ingest
  };

  int32_t acks = 0;  // as it came: any number
  model::TableId table;
  Millis timeout{};
  std::vector<int32_t> target_columns;  // of a partial update; none: whole rows
  std::vector<Bucket> buckets;
  std::optional<int32_t> agg_mode;  // kMergeRows, kOverwriteRows, or any number

  // Malformed, or a required field missing: kUnknownServerError.
  static Result<PutKvRequest> decode(const Slice& body);
  Payload encode() const;
};

struct PutKvResponse {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    std::optional<Error> error;                   // else log_end_offset
    std::optional<model::Offset> log_end_offset;  // behind the last change that was written
    std::optional<float> pressure;                // 0 to 1: how much slower the writer should be
    std::optional<std::string> original_partition_name;
  };

  std::vector<Bucket> buckets;

  static Result<PutKvResponse> decode(const Slice& body);
  Payload encode() const;
};

}  // namespace strom::rpc
