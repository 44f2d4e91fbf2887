// FetchRequester: the requester's side of a fetch session, for a follower or a client. It holds the buckets
// that are wanted from one server, and names all of them or only those that have changed.
//     requester.want(table, bucket);  requester.drop(key);     // at any time
//     requester.fill(request);                                 // then send it; one request at a time
//     if (response.ok() && requester.accept(*response)) ...    // without a response, the next one is full
// Any thread, one at a time. Format: docs/formats/fetch-sessions.md.
#pragma once

#include <map>
#include <set>

#include "rpc/messages/fetch_log.h"

namespace strom::rpc {

class FetchRequester {
 public:
  // `id` is not 0, and differs from that of every other requester on the same connection.
  explicit FetchRequester(int64_t id) : id_(id) {}

  // Adds a bucket or updates it. The next request names it, unless nothing has changed and `again` is false.
  void want(model::TableId table, const FetchLogRequest::Bucket& bucket, bool again = false);
  void drop(const model::TableBucket& bucket);
  size_t size() const { return wanted_.size(); }

  // Sets the request's session and tables. The caller adds the projection, filter and schema to each table.
  void fill(FetchLogRequest& request);
  // Takes the response to the last request. False: the server does not have the session, the response must
  // be ignored, and the next request is full. A bucket with an error is named again unless it is dropped.
  [[nodiscard]] bool accept(const FetchLogResponse& response);
  // Makes the next request full. This is needed when a table's projection, filter or schema changes.
  void reset() { is_open_ = in_flight_ = false; }
  // Whether the server had the session at the last response. A full request without buckets closes it.
  bool is_open() const { return is_open_; }

 private:
  const int64_t id_;
  int64_t epoch_ = 0;  // of the last request
  bool is_open_ = false;
  bool in_flight_ = false;
  bool was_incremental_ = false;
  std::map<model::TableBucket, FetchLogRequest::Bucket> wanted_;
  // Since the last request.
  std::set<model::TableBucket> changed_;
  std::set<model::TableBucket> dropped_;
};

}  // namespace strom::rpc
