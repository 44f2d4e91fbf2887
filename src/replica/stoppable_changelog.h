// StoppableChangelog: a bucket's changelog for KV recovery, which stops waiting for remote storage when the
// replica is deposed. Lives on: the bucket's shard. Fluss has no counterpart.
#pragma once

#include <memory>
#include <utility>

#include "kv/ports.h"
#include "remote/log_store.h"
#include "replica/replica.h"

namespace strom::replica {

class StoppableChangelog final : public kv::Changelog {
 public:
  // After a request to `stop`, calls that need remote storage fail with kStorage. One that is under way ends
  // in the background, where it does not delay closing the replica. `store` may be null.
  StoppableChangelog(std::shared_ptr<Replica> replica, remote::LogStore* store, async::StopSource& stop)
      : replica_(std::move(replica)), store_(store), stop_(stop) {}

  async::Task<Result<model::Offset>> start() override;
  async::Task<Result<log::ReadResult>> read(log::ReadRequest request) override;

 private:
  bool is_local(model::Offset offset) const;

  std::shared_ptr<Replica> replica_;
  remote::LogStore* store_;
  async::StopSource& stop_;
};

}  // namespace strom::replica
