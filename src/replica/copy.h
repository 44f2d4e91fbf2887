// What a follower asks its leader for, and what it gets: one bucket's part of FETCH_LOG between servers.
// Values, any thread. What both make of it: docs/decisions/0010-replication.md. Upstream counterparts:
// entity/FetchReqInfo, FetchLogResultForBucket.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "async/file_range.h"
#include "base/bytes.h"
#include "model/ids.h"
#include "model/server_life.h"
#include "replica/log_match.h"

namespace strom::replica {

class Subscription;

struct Follower {
  model::ServerId server;
  // Servers of Fluss say neither: they get their copy, but nobody relies on it.
  model::Incarnation incarnation = model::kNoIncarnation;
  std::optional<model::LeaderEpoch> epoch = std::nullopt;
};

// Where a follower goes on.
struct NextCopy {
  model::ServerId leader;
  model::LeaderEpoch epoch;
  model::Offset from;
  bool is_matching = false;  // the follower still compares its log, and needs a response even without news
};

struct CopyRequest {
  Follower follower;
  model::Offset from;
  size_t max_bytes = 0;
  size_t largest_batch = 0;  // the first batch may be larger than max_bytes, if it is no larger than this
  bool accepts_file_ranges = false;
  // Of a fetch session. It is armed, and the session's later requests count as fetches at `from`.
  std::shared_ptr<Subscription> subscription = nullptr;
};

struct CopyAnswer {
  LeaderLog leader;
  model::Offset high_watermark;
  // Whole batches from the one that contains `from` on; it may be the end, and then there are none.
  Slice records = {};
  // The leader's log has nothing at `from`.
  bool refused = false;
  std::string writers = {};       // when `from` lies before leader.start: see log::Log::writers_at_start()
  model::Offset min_retain = {};  // of a primary-key table: what is before it may go, snapshots have it
  bool is_news = false;           // the follower has not heard of this watermark yet
  size_t too_large = 0;           // see log::ReadResult
  async::FileRange range = {};    // on the leader, instead of `records`, if the request accepts one
  // The follower is in the ISR and has the whole log, and all of it is committed. Until the replica changes,
  // another request at this offset would have no effect but to show that the follower is alive.
  bool is_settled = false;
};

}  // namespace strom::replica
