// LocalLookuper: looks up one key whose buckets this process leads, with a message to each bucket's shard
// instead of a request over a socket. The shard's dispatcher and guard see an ordinary LOOKUP. Lives on: the
// connection's loop.
#pragma once

#include <functional>

#include "client/lookuper.h"

namespace strom::serve {

// The tablet server of this process, as one user reaches it.
struct LocalServer {
  model::ServerId id;
  // Takes the caller's loop and the body of a LOOKUP in one bucket. It is null if there is no such server.
  std::function<async::Task<Result<Slice>>(async::EventLoop&, model::TableBucket, Slice)> look_up = nullptr;
};

class LocalLookuper {
 public:
  // `scope` owns the requests, which may outlast their callers. The references outlive the lookuper.
  LocalLookuper(client::Connection& connection, async::TaskScope& scope, const LocalServer& server,
                const model::TableInfo& table, client::TableKeys keys);

  // Returns what client::Lookuper::match() would. That must be called instead after any error but
  // kAuthorization, since this does not retry.
  async::Task<Result<client::Matches>> match(const format::RowValue& key, async::Deadline deadline);

 private:
  client::Connection& connection_;
  async::TaskScope& scope_;
  const LocalServer& server_;
  const model::TableInfo& table_;
  const client::TableKeys keys_;
  client::StoredRows rows_;
};

}  // namespace strom::serve
