// The tablet server's side of STROM_UPDATE_WAL_TAILS. Any loop.
#pragma once

#include "model/table_bucket.h"
#include "model/wal_tail.h"
#include "rpc/channel.h"

namespace strom::server {

// See rpc/proto/wal.proto.
struct TailUpdate {
  model::TableBucket bucket;
  std::optional<model::WalSpan> attach = std::nullopt;
  std::optional<model::Offset> salvaged_from = std::nullopt;
  bool persist = false;
};

struct TailState {
  bool exists = false;
  model::WalTail tail = {};
  model::LeaderEpoch leader_epoch{-1};
  model::SchemaId schema{0};
};

// Returns the state of each bucket after its update. After an error, any of them may have taken effect.
async::Task<Result<std::vector<TailState>>> update_tails(rpc::Channel& coordinator,
                                                         std::vector<TailUpdate> updates,
                                                         async::Deadline deadline);

}  // namespace strom::server
