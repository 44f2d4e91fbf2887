// ReadQueue: sends the reads that arrive during one request together in the next. Lives on: the gateway's
// loop.
#pragma once

#include <deque>
#include <memory>

#include "async/completion.h"
#include "async/scope.h"
#include "metastore/etcd/session.h"

namespace strom::metastore::etcd {

class ReadQueue {
 public:
  // The session must end before `scope` stops, and the scope before the queue is destroyed.
  ReadQueue(Session& session, async::TaskScope& scope) : session_(session), scope_(scope) {}

  async::Task<Result<KeyValues>> read(Read read, async::Deadline deadline);

 private:
  struct Pending {
    Read read;
    async::Deadline deadline;
    std::shared_ptr<async::Completion<Result<KeyValues>>> result;
  };

  async::Task<void> send_all();

  Session& session_;
  async::TaskScope& scope_;
  std::deque<Pending> pending_;  // includes those of the request under way
};

}  // namespace strom::metastore::etcd
