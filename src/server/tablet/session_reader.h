// SessionReader: the long poll of a request in a fetch session. It reads the buckets that the request names,
// those that have changed, and those that had more to give, and never visits the others.
// Lives on: the connection's shard. Rules: docs/decisions/0093-fetch-sessions.md.
#pragma once

#include "server/tablet/fetch_reader.h"
#include "server/tablet/fetch_session.h"

namespace strom::server {

class SessionReader {
 public:
  struct Terms {
    size_t min_bytes = 0;  // 0: the request does not wait
    async::Instant until;
    bool errors_end_wait = false;  // also those that only mean outdated metadata
    std::shared_ptr<const replica::RackReader> rack_reader = nullptr;
  };

  explicit SessionReader(Services& services, ReadBucket read = nullptr)
      : services_(services), filters_(services), reader_(services, read) {}

  // Serves the request that has joined `session`. Returns what its response must contain, ordered by
  // `part.key`: the buckets that it names, and those with records, an error or other news. `part.table` and
  // `part.bucket` mean nothing here. A bucket with an error stays in the session until it is forgotten. An
  // error of the whole request closes the session. Check is_closed() before confirming the session.
  async::Task<Result<FetchPartAnswers>> read(const rpc::RequestContext& context, FetchSession& session,
                                             const rpc::FetchLogRequest& request, Terms terms);

 private:
  class Poll;

  Services& services_;
  FetchFilters filters_;
  FetchReader reader_;
};

}  // namespace strom::server
