// PREFIX_LOOKUP: all rows whose keys begin with given bytes, in buckets of one primary-key table. Prefixes
// stay slices of the request's frame, values go out as the slices that they are. Values: they may cross
// threads. Format: docs/formats/rpc.md, rpc/proto/kv.proto. Upstream counterpart: PrefixLookupRequest,
// PrefixLookupResponse.
#pragma once

#include <optional>
#include <vector>

#include "base/result.h"
#include "model/table_bucket.h"
#include "rpc/payload.h"

namespace strom::rpc {

struct PrefixLookupRequest {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    std::vector<Slice> prefixes;  // encoded bucket keys: docs/formats/key.md
    std::optional<int32_t> routing_bucket_count;
  };

  model::TableId table;
  std::vector<Bucket> buckets;
  std::optional<int64_t> max_bucket_bytes = std::nullopt;  // Strom's own

  // Malformed, or a required field missing: kUnknownServerError.
  static Result<PrefixLookupRequest> decode(const Slice& body);
  Payload encode() const;
};

struct PrefixLookupResponse {
  struct Bucket {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    std::optional<Error> error;
    // For each prefix its rows in the order of their keys, as they are stored (format::KvValue).
    std::vector<std::vector<Slice>> value_lists;
    // Further lists, from a ValueListWriter. Decoding puts all lists into `value_lists`.
    Payload encoded_lists = {};
  };

  std::vector<Bucket> buckets;

  static Result<PrefixLookupResponse> decode(const Slice& body);
  Payload encode() const;
};

}  // namespace strom::rpc
