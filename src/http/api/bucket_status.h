// The buckets of a table with what their leaders report, as several routes need them. Lives on: the HTTP
// loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/api/call.h"
#include "rpc/proto/status.pb.h"

namespace strom::http {

using BucketStatus = proto::PbBucketStatus;

// All buckets of the table or partition, by partition name and bucket. Those without `leader_status` are
// explained in call.missing.
async::Task<Result<std::vector<BucketStatus>>> read_buckets(ApiCall& call, model::TablePath table,
                                                            std::optional<std::string> partition);

// "ok", "under_replicated" or "leaderless".
std::string_view bucket_state(const BucketStatus& bucket);
// An object with `partition`, `bucket`, `state`, `leader`, `replicas` and `isr`.
Json placement_json(const BucketStatus& bucket);

model::TableBucket bucket_key(const BucketStatus& bucket);
// The first offset that can be read, locally or from remote storage.
int64_t first_offset(const proto::PbReplicaStatus& replica);

}  // namespace strom::http
