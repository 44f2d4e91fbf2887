// The coordinator's state as status messages: servers, tables and buckets, without what only tablet servers
// know. Each function makes one pass over the buckets. On the coordinator's loop.
#pragma once

#include "coordinator/coordinator.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

inline constexpr int32_t kDefaultStatusPage = 1000;
inline constexpr int32_t kMaxStatusPage = 10'000;

// Counts matches, and says which of them are on the requested page.
class StatusPage {
 public:
  template <class Request>
  static Result<StatusPage> of(const Request& request) {
    const int32_t limit = request.has_limit() ? request.limit() : kDefaultStatusPage;
    if (request.offset() >= 0 && limit >= 0 && limit <= kMaxStatusPage)
      return StatusPage(request.offset(), limit);
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid page: offset {} and limit {}; expected an offset of 0 or more and a limit from 0 to {}",
        request.offset(), limit, kMaxStatusPage);
  }
  bool takes_next() {
    const int32_t position = total_++ - offset_;
    return position >= 0 && position < limit_;
  }
  int32_t total() const { return total_; }

 private:
  StatusPage(int32_t offset, int32_t limit) : offset_(offset), limit_(limit) {}
  int32_t offset_;
  int32_t limit_;
  int32_t total_ = 0;
};

// Counts, tablet servers, and the issues of buckets. Of the servers' addresses, only `listeners` is set.
proto::GetClusterStatusResponse view_cluster(const coordinator::Coordinator& coordinator);

// kTableNotExist, kPartitionNotExists; kInvalidConfig for a page that is out of range.
Result<proto::GetTableStatusResponse> view_tables(const coordinator::Coordinator& coordinator,
                                                  const proto::GetTableStatusRequest& request);
Result<proto::GetBucketStatusResponse> view_buckets(const coordinator::Coordinator& coordinator,
                                                    const proto::GetBucketStatusRequest& request);

}  // namespace strom::server
